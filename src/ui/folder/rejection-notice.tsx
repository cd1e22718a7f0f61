// Says what is rejected, and which change is at fault. All text in a report or a record is untrusted.

import { escapeControls, excerpt, shellWord } from '../../base/encoding/quoting.js'
import { type ChangeSummary, diagnose, type Rejected } from '../../settings/fleet/index.js'
import { shown, textOf } from '../base/bytes.js'
import { formatCount } from '../base/format.js'
import { useLoaded, useSurroundings } from '../base/hooks.js'
import { linkToRevision } from '../base/route.js'
import { pastOf } from './live-survey.js'

/** The folder of the reports lists all instances, and a revision's page all its keys. */
const maxNames = 3

export interface RejectionNoticeProps {
  readonly rejected: Rejected
  /** That of the survey. */
  readonly revision: number
  readonly onUndo: (revision: string) => void
}

export function RejectionNotice({ rejected, revision, onUndo }: RejectionNoticeProps) {
  const { server, mayEdit } = useSurroundings()
  const { rejection, instances, siblings, halt, record, folder } = rejected
  const { value: diagnosis, error } = useLoaded(
    () => diagnose({ ...rejected, folder: textOf(folder) ?? folder }, revision, pastOf(server)),
    [server],
    JSON.stringify([
      halt,
      record?.trial?.id,
      siblings.map(({ report }) => report.running?.revision),
    ]),
  )
  const hosts = instances.map(({ report }) => report.host)
  const { culprit, suspects = [], heldUp = [] } = diagnosis ?? {}
  return (
    <p class="rejection" role="alert">
      {halt !== undefined && <strong>{'The rollout has halted. '}</strong>}
      <bdi>{hosts.length > 0 ? listOf(hosts) : 'The trial'}</bdi>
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
    </p>
  )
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
      <bdi class="mono">{listOf([...keys, ...hidden].map((each) => excerpt(each)))}</bdi>)
    </span>
  ))
}

function listOf(names: readonly string[]): string {
  const first = escapeControls(names.slice(0, maxNames).join(', '))
  return names.length > maxNames
    ? `${first} and ${formatCount(names.length - maxNames)} more`
    : first
}
