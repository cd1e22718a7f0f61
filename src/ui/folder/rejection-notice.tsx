// Says what is rejected, and which change is at fault. All text in a report or a record is untrusted.

import { escapeControls, excerpt, shellWord } from '../../base/encoding/quoting.js'
import { nameOfGoneInstance, nameOfInstance } from '../../domain/problems/instance-names.js'
import { type ChangeSummary, diagnose, type Rejected } from '../../settings/fleet/index.js'
import { shown, textOf } from '../base/bytes.js'
import { formatCount } from '../base/format.js'
import { useLoaded, useSurroundings } from '../base/hooks.js'
import { linkToRevision } from '../base/route.js'
import { More } from '../lists/more.js'
import { pastOf } from './live-survey.js'

const maxNames = 3

export interface RejectionNoticeProps {
  readonly rejected: Rejected
  /** That of the survey. */
  readonly revision: number
  readonly onUndo: (revision: string) => void
}

export function RejectionNotice({ rejected, revision, onUndo }: RejectionNoticeProps) {
  const { server, mayEdit } = useSurroundings()
  const { rejection, siblings, halt, record, folder } = rejected
  const { value: diagnosis, error } = useLoaded(
    () => diagnose({ ...rejected, folder: textOf(folder) ?? folder }, revision, pastOf(server)),
    [server],
    JSON.stringify([
      halt,
      record?.trial?.id,
      siblings.map(({ report }) => report.running?.revision),
    ]),
  )
  const { culprit, suspects = [], heldUp = [] } = diagnosis ?? {}
  return (
    <div class="rejection" role="alert">
      {halt !== undefined && <strong>{'The rollout has halted. '}</strong>}
      <Names label="Instances that reject" names={rejectersOf(rejected)} />
      {halt === undefined ? ' rejected ' : ' failed with '}
      {rejection.key === undefined ? (
        'the settings'
      ) : (
        <bdi class="mono">{excerpt(rejection.key)}</bdi>
      )}
      {': '}
      <bdi>{escapeControls(rejection.reason)}</bdi>{' '}
      {culprit?.kind === 'revision' ? (
        <>
          <a
            href={linkToRevision(culprit.revision)}
          >{`View revision ${formatCount(culprit.revision)}`}</a>{' '}
          {mayEdit && (
            <button type="button" class="link" onClick={() => onUndo(String(culprit.revision))}>
              {`Undo revision ${formatCount(culprit.revision)}…`}
            </button>
          )}
        </>
      ) : (
        <Changes label="Possibly bad changes" changes={suspects} />
      )}
      <Changes label="Held up too" changes={heldUp} />
      {error !== undefined && `Cannot find the bad change: ${error.message}.`}
      {halt !== undefined && (
        <>
          <br />
          {'If the settings are not at fault, run '}
          <bdi class="mono">{`metastore instances ${shellWord(shown(folder))} --retry`}</bdi>
        </>
      )}
    </div>
  )
}

function rejectersOf({ instances, folder, halt, record }: Rejected): string[] {
  if (instances.length > 0) return instances.map(nameOfInstance)
  const stage = halt && record?.trial?.stage
  const name = stage?.name === 'halted' ? stage.failure.instance : undefined
  return [name === undefined ? 'The trial' : nameOfGoneInstance(shown(folder) + name)]
}

interface ChangesProps {
  readonly label: string
  readonly changes: readonly ChangeSummary[]
}

function Changes({ label, changes }: ChangesProps) {
  return changes.map(({ revision, keys, hidden }, at) => (
    <span key={revision}>
      {at === 0 && <br />}
      {at === 0 ? `${label}: ` : ', '}
      <a href={linkToRevision(revision)}>{`revision ${formatCount(revision)}`}</a>
      {' ('}
      <span class="mono">
        <Names
          label={`Keys of revision ${formatCount(revision)}`}
          names={[...keys, ...hidden].map((each) => excerpt(each))}
        />
      </span>
      )
    </span>
  ))
}

function Names({ label, names }: { readonly label: string; readonly names: readonly string[] }) {
  const first = names.slice(0, maxNames)
  const render = (text: string) => <bdi>{escapeControls(text)}</bdi>
  return (
    <More
      label={label}
      first={first}
      count={names.length}
      loadAll={async () => names}
      render={render}
    >
      {render(first.join(', '))}
    </More>
  )
}
