import { type Bytes, shown } from '../base/bytes.js'
import { formatCount } from '../base/format.js'
import { useSurroundings } from '../base/hooks.js'
import { linkToChange } from '../base/route.js'
import { Authorship } from '../history/authorship.js'
import { folderOf, useRollback } from '../history/use-rollback.js'
import { describeChange } from '../keys/key-history.js'
import type { Change } from '../keys/key-store.js'
import { readRevisionKeys } from './visible-changes.js'

export interface RevisionListProps {
  readonly changes: readonly Change[]
  /** The folder to roll back, or empty for that of the revision's keys. */
  readonly folder: Bytes
}

/** Changes grouped by revision, each with its actions. */
export function RevisionList({ changes, folder }: RevisionListProps) {
  const { server } = useSurroundings()
  const rollback = useRollback()
  const openRollback = (revision: string, listed: readonly Change[]) => {
    if (folder !== '') return rollback.open(folder, revision)
    // The list omits the end of a large revision, and whatever a filter hides.
    const ofAllKeys = readRevisionKeys(server, revision).then((keys) =>
      folderOf([...listed.map(({ key }) => key), ...keys]),
    )
    return rollback.open(ofAllKeys, revision)
  }
  return (
    <>
      {changes.length > 0 && (
        <div class="card changes">
          {[...byRevision(changes)].map(([revision, group]) => (
            <Revision
              key={revision}
              revision={revision}
              changes={group}
              onUndo={() => rollback.openUndo(revision)}
              onRollBack={() => openRollback(revision, group)}
            />
          ))}
        </div>
      )}
      {rollback.dialog}
    </>
  )
}

function byRevision(changes: readonly Change[]): Map<string, Change[]> {
  const groups = new Map<string, Change[]>()
  for (const change of changes) {
    const group = groups.get(change.revision)
    if (group === undefined) groups.set(change.revision, [change])
    else group.push(change)
  }
  return groups
}

interface RevisionProps {
  readonly revision: string
  readonly changes: readonly Change[]
  readonly onUndo: () => void
  readonly onRollBack: () => void
}

function Revision({ revision, changes, onUndo, onRollBack }: RevisionProps) {
  const { mayEdit } = useSurroundings()
  const title = `Revision ${formatCount(revision)}`
  return (
    // biome-ignore lint/a11y/useSemanticElements: a fieldset is for form controls
    <div role="group" aria-label={title}>
      <header>
        <p class="authorship">
          <span>{title}</span>
          <Authorship info={changes[0]?.info} />
        </p>
        {mayEdit && (
          <div class="revision-actions">
            <button type="button" class="link" onClick={onUndo}>
              Undo this change…
            </button>
            <button type="button" class="link" onClick={onRollBack}>
              Roll back to this point…
            </button>
          </div>
        )}
      </header>
      <ol>
        {changes.map((change) => (
          <li key={change.key}>
            <a href={linkToChange(change.key, revision)}>
              <span class={change.put === undefined ? 'tag bad' : 'tag'}>
                {describeChange(change)}
              </span>
              <span class="mono">{shown(change.key)}</span>
            </a>
          </li>
        ))}
      </ol>
      {changes.some((change) => change.endsTruncatedRevision) && (
        <p class="hint">{`${title} changed more keys than are listed here.`}</p>
      )}
    </div>
  )
}
