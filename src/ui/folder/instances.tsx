// Shows instance reports. All text in a report is untrusted.

import { escapeControls } from '../../base/encoding/quoting.js'
import {
  type Instance,
  type InstanceState,
  type InstanceSurvey,
  rejectionsOf,
} from '../../settings/fleet/index.js'
import { formatCount } from '../base/format.js'
import { useRollback } from '../history/use-rollback.js'
import type { Followers } from './followers.js'
import { RejectionNotice } from './rejection-notice.js'
import { RolloutLine } from './rollout-line.js'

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

/** Counts the instances by state, and shows their rollouts and what they reject. */
export function InstanceSummary({ followers, survey }: InstanceSummaryProps) {
  const { dialog, openUndo } = useRollback()
  const merged = mergedOf([...followers.surveys, ...(survey ? [survey] : [])])
  const isShown = merged.instances.length > 0 || rejectionsOf(merged).length > 0
  return (
    <>
      {(survey !== undefined || isShown) && <States survey={merged} onUndo={openUndo} />}
      {followers.gap !== undefined && (
        <p class="quiet">{`Some instances may not be shown: ${followers.gap}.`}</p>
      )}
      {dialog}
    </>
  )
}

/** A later survey replaces what an earlier one says about the same key. */
function mergedOf(surveys: readonly InstanceSurvey[]): InstanceSurvey {
  const distinct = <Item extends { readonly key: string }>(items: readonly Item[]) => [
    ...new Map(items.map((item) => [item.key, item])).values(),
  ]
  return {
    revision: Math.max(0, ...surveys.map(({ revision }) => revision)),
    instances: distinct(surveys.flatMap(({ instances }) => instances)),
    fleets: distinct(surveys.flatMap(({ fleets }) => fleets)),
    skipped: [],
    departed: [],
  }
}

interface StatesProps {
  readonly survey: InstanceSurvey
  readonly onUndo: (revision: string) => void
}

function States({ survey, onUndo }: StatesProps) {
  const { instances, fleets, revision } = survey
  const having = (state: string) => instances.filter((instance) => instance.state === state)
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
      {rejectionsOf(survey).map((rejected) => (
        <RejectionNotice
          key={JSON.stringify([rejected.folder, rejected.prefixes, rejected.rejection])}
          rejected={rejected}
          revision={revision}
          onUndo={onUndo}
        />
      ))}
      {fleets.map((fleet) => (
        <RolloutLine key={fleet.key} fleet={fleet} />
      ))}
    </section>
  )
}
