import { useState } from 'preact/hooks'
import { type Bytes, shown, textOf, toBase64 } from '../base/bytes.js'
import { formatBytes, formatCount } from '../base/format.js'
import { useLoaded, useSurroundings } from '../base/hooks.js'
import { useOneWrite } from '../base/repeats.js'
import { CallError, type Server } from '../base/server.js'
import { SecretsBar, useSecrets } from '../diff/secrets.js'
import { Authorship } from '../history/authorship.js'
import { describeNoMatch, FilterFields, useChangeFilter } from '../history/change-filter.js'
import { type Reason, ReasonField } from '../history/reason.js'
import { folderOf, useRollback } from '../history/use-rollback.js'
import { languageOf, tidied } from './format.js'
import { type Change, readChanges, readKey, type Version, writeKey } from './key-store.js'
import { LazyEditor } from './lazy-editor.js'
import { type LoadedChanges, useChanges } from './use-changes.js'

export interface KeyHistoryProps {
  readonly name: Bytes
  readonly latest: Version
  readonly reason: Reason
  readonly onRolledBack: () => void
}

/** A key's history, with a diff per change. */
export function KeyHistory(props: KeyHistoryProps) {
  const filter = useChangeFilter()
  const rollback = useRollback()
  const request = { ...filter.request, key: toBase64(props.name) }
  const loaded = useChanges(JSON.stringify(request), (server, before) =>
    readChanges(server, { ...request, before }),
  )
  return (
    <>
      <FilterFields filter={filter} />
      <ChangeList
        {...props}
        loaded={loaded}
        isFiltered={filter.isActive}
        onUndo={rollback.openUndo}
        onRollBackFolder={(revision) => rollback.open(folderOf([props.name]), revision)}
      />
      {rollback.dialog}
    </>
  )
}

interface ActionProps extends KeyHistoryProps {
  readonly onUndo: (revision: string) => void
  readonly onRollBackFolder: (revision: string) => void
}

interface ChangeListProps extends ActionProps {
  readonly loaded: LoadedChanges
  readonly isFiltered: boolean
}

function ChangeList({ loaded, isFiltered, ...props }: ChangeListProps) {
  const [chosenRevision, setChosen] = useState<string>()
  const { changes, nextBefore, isLoaded, error, loadMore } = loaded
  if (error !== undefined) return <p class="hint">{error.message}</p>
  if (!isLoaded) return null
  if (changes.length === 0 && nextBefore === undefined) {
    if (isFiltered) return <p class="hint">{describeNoMatch(nextBefore)}</p>
    return <p class="hint">No history for this key. It may have been compacted.</p>
  }
  const index = Math.max(
    0,
    changes.findIndex(({ revision }) => revision === chosenRevision),
  )
  const chosen = changes[index]
  return (
    <div class="history">
      <ol aria-label="Key history">
        {changes.map((change) => (
          <li key={change.revision}>
            <button
              type="button"
              aria-pressed={change === chosen}
              onClick={() => setChosen(change.revision)}
            >
              <strong>{`${describeChange(change)} · revision ${formatCount(change.revision)}`}</strong>
              <span class="authorship">
                <Authorship info={change.info} />
              </span>
            </button>
          </li>
        ))}
        {nextBefore !== undefined && (
          <li>
            <button type="button" onClick={loadMore}>
              Load older changes
            </button>
          </li>
        )}
      </ol>
      {chosen !== undefined && (
        <ShownChange
          {...props}
          change={chosen}
          previous={isFiltered ? undefined : changes[index + 1]}
        />
      )}
      {chosen === undefined && <p class="hint">{describeNoMatch(nextBefore)}</p>}
    </div>
  )
}

export function describeChange({ put }: Change): string {
  if (put === undefined) return 'Deleted'
  return put.version === '1' ? 'Created' : 'Modified'
}

/** Normalizes JSON formatting for diffs. Returns undefined for binary values. */
function comparable(value: Bytes = ''): string | undefined {
  const text = textOf(value)
  return text === undefined ? undefined : (tidied(text) ?? text)
}

interface ShownChangeProps extends ActionProps {
  readonly change: Change
  /** The change just before it, if the list has it. */
  readonly previous: Change | undefined
}

/** Returns the version that a change replaced, unless it has been compacted. */
async function readReplaced(server: Server, change: Change): Promise<Version | undefined> {
  try {
    return await readKey(server, change.key, Number(change.revision) - 1)
  } catch (error) {
    if (error instanceof CallError && error.isOutOfRange) return undefined
    throw error
  }
}

/** One change's diff, with the buttons that undo it or return to it. */
function ShownChange(props: ShownChangeProps) {
  const { name, latest, reason, change, previous, onRolledBack, onUndo, onRollBackFolder } = props
  const { server, mayEdit, tell } = useSurroundings()
  const writeOnce = useOneWrite(latest.modRevision)
  const { revision } = change
  const isListed = previous !== undefined || change.put?.version === '1'
  const { value: fetched, error } = useLoaded(
    async () => (isListed ? undefined : { revision, version: await readReplaced(server, change) }),
    [server, revision, isListed],
  )
  const before = isListed ? previous?.put : fetched?.version
  const secrets = useSecrets(name, { before: before?.value, after: change.put?.value }, revision)
  if (!isListed && fetched?.revision !== revision) return <p class="hint">{error?.message}</p>
  // For a deletion, roll back to the previous value.
  const target = change.put ?? before
  const after = comparable(secrets.after)
  const original = comparable(secrets.before)
  const isCurrent = latest.modRevision !== '0' && target?.value === latest.value
  const canRollBack = target !== undefined && !isCurrent
  const rollBack = async ({ value, lease }: Version) => {
    try {
      const isWritten = await writeKey(reason.server, name, value, latest, lease)
      if (isWritten) reason.set('')
      tell(isWritten ? 'Rolled back.' : 'Rollback failed: the key was modified by another client.')
    } catch (error) {
      tell(`Rollback failed: ${(error as Error).message}`)
      return false
    } finally {
      onRolledBack()
    }
    return true
  }
  return (
    <div class="value">
      <SecretsBar secrets={secrets} />
      {after === undefined || original === undefined ? (
        <p class="hint">{`Binary value (${formatBytes(target?.value.length ?? 0)})`}</p>
      ) : (
        <LazyEditor
          label={`Diff of ${shown(name)} at revision ${change.revision}`}
          text={after}
          original={original}
          language={languageOf(after || original)}
        />
      )}
      {mayEdit && (
        <div class="actions">
          <button type="button" onClick={() => onUndo(revision)}>
            Undo this change…
          </button>
          <button type="button" onClick={() => onRollBackFolder(revision)}>
            Roll back folder to this point…
          </button>
          {canRollBack && <ReasonField reason={reason} />}
          {canRollBack && (
            <button type="button" class="main" onClick={() => writeOnce(() => rollBack(target))}>
              {change.put === undefined ? 'Re-create key' : 'Roll back to this value'}
            </button>
          )}
        </div>
      )}
    </div>
  )
}
