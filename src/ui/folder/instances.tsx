// Shows instance reports. All text in a report is untrusted.

import { escapeControls, excerpt } from '../../base/encoding/quoting.js'
import type { Rejection } from '../../base/instances/instance-report.js'
import type { InstanceState } from '../../base/instances/instance-state.js'
import type { Instance, InstanceSurvey } from '../../base/instances/survey.js'
import { formatCount } from '../base/format.js'
import { useSurroundings } from '../base/hooks.js'
import { linkToRevision } from '../base/route.js'
import { useRollback } from '../history/use-rollback.js'
import type { Followers } from './followers.js'

/** The folder of the reports lists all of them. */
const maxNames = 3

const tags: Readonly<Record<InstanceState, string>> = {
  current: 'tag strong',
  behind: 'tag',
  rejecting: 'tag bad',
  unknown: 'tag',
}

/** Takes the place of a report's value. */
export function InstanceLine({ instance: { report, state } }: { readonly instance: Instance }) {
  const running = report.running && ` · revision ${formatCount(report.running.revision)}`
  return (
    <>
      <span class={tags[state]}>{state}</span>
      <span class="clipped">
        <bdi>{escapeControls(report.host)}</bdi>
        <span class="quiet">{` · pid ${report.pid}${running ?? ''}`}</span>
      </span>
    </>
  )
}

export interface InstanceSummaryProps {
  readonly followers: Followers
  /** The instances that report in the open folder. */
  readonly survey?: InstanceSurvey | undefined
}

/** Counts the instances by state, and says what they reject. */
export function InstanceSummary({ followers, survey }: InstanceSummaryProps) {
  const { dialog, openUndo } = useRollback()
  const all = [...followers.instances, ...(survey?.instances ?? [])]
  const instances = [...new Map(all.map((instance) => [instance.key, instance])).values()]
  return (
    <>
      {(survey !== undefined || instances.length > 0) && (
        <States instances={instances} onUndo={openUndo} />
      )}
      {followers.gap !== undefined && (
        <p class="quiet">{`Some instances may not be shown: ${followers.gap}.`}</p>
      )}
      {dialog}
    </>
  )
}

interface StatesProps {
  readonly instances: readonly Instance[]
  readonly onUndo: (revision: string) => void
}

function States({ instances, onUndo }: StatesProps) {
  const having = (state: string) => instances.filter((instance) => instance.state === state)
  const rejections = new Map<string, { rejection: Rejection; hosts: string[] }>()
  for (const { report } of having('rejecting')) {
    const { rejected: rejection, host } = report
    if (rejection === undefined) continue
    const id = JSON.stringify([rejection.cause, rejection.key, rejection.reason])
    const group = rejections.get(id) ?? { rejection, hosts: [] }
    group.hosts.push(host)
    rejections.set(id, group)
  }
  return (
    <section class="instances" aria-label="Instances">
      <div class="instance-counts">
        <h2>Instances</h2>
        {instances.length === 0 && <span class="tag">none</span>}
        {Object.entries(tags).map(([state, tag]) => {
          const { length } = having(state)
          return (
            length > 0 && <span key={state} class={tag}>{`${formatCount(length)} ${state}`}</span>
          )
        })}
      </div>
      {instances.some(({ unreadable }) => unreadable.length > 0) && (
        <p class="quiet">Prefixes that you may not read are not checked.</p>
      )}
      {[...rejections].map(([id, group]) => (
        <Rejected key={id} {...group} onUndo={onUndo} />
      ))}
    </section>
  )
}

interface RejectedProps {
  readonly rejection: Rejection
  readonly hosts: readonly string[]
  readonly onUndo: (revision: string) => void
}

function Rejected({ rejection: { key, reason, cause }, hosts, onUndo }: RejectedProps) {
  const { mayEdit } = useSurroundings()
  const others = hosts.length - maxNames
  return (
    <p class="rejection" role="alert">
      <bdi>{escapeControls(hosts.slice(0, maxNames).join(', '))}</bdi>
      {others > 0 && ` and ${formatCount(others)} more`}
      {' rejected '}
      {key === undefined ? 'the settings' : <bdi class="mono">{excerpt(key)}</bdi>}
      {': '}
      <bdi>{escapeControls(reason)}</bdi>{' '}
      {cause !== undefined && (
        <a href={linkToRevision(cause)}>{`View revision ${formatCount(cause)}`}</a>
      )}{' '}
      {cause !== undefined && mayEdit && (
        <button type="button" class="link" onClick={() => onUndo(String(cause))}>
          {`Undo revision ${formatCount(cause)}…`}
        </button>
      )}
    </p>
  )
}
