import { type Bytes, shown, textOf, toBase64 } from '../base/bytes.js'
import { formatBytes, formatCount } from '../base/format.js'
import { useLoaded, useSurroundings } from '../base/hooks.js'
import { useQueryParameter } from '../base/route.js'
import { CallError, type Server } from '../base/server.js'
import { SecretsBar, useSecrets } from '../diff/secrets.js'
import { TextDiff } from '../diff/text-diff.js'
import { Authorship } from '../history/authorship.js'
import { describeNoMatch, FilterFields, useChangeFilter } from '../history/change-filter.js'
import { folderOf, useRollback } from '../history/use-rollback.js'
import { tidied } from './format.js'
import { type Change, readChanges, readKey, type Version } from './key-store.js'
import { type LoadedChanges, useChanges } from './use-changes.js'

export interface KeyHistoryProps {
  readonly name: Bytes
  readonly latest: Version
  readonly onRolledBack: () => void
}

/** A key's history, with a diff per change. */
export function KeyHistory({ name, latest, onRolledBack }: KeyHistoryProps) {
  const filter = useChangeFilter()
  const rollback = useRollback()
  const request = { ...filter.request, key: toBase64(name) }
  const loaded = useChanges(JSON.stringify(request), (server, before) =>
    readChanges(server, { ...request, before }),
  )
  return (
    <>
      <FilterFields filter={filter} />
      <ChangeList
        name={name}
        latest={latest}
        loaded={loaded}
        isFiltered={filter.isActive}
        onUndo={rollback.openUndo}
        onRollBackFolder={(revision) => rollback.open(folderOf([name]), revision)}
        onRestore={(target) => rollback.openRestore({ key: name, target, onWritten: onRolledBack })}
      />
      {rollback.dialog}
    </>
  )
}

interface ActionProps extends Omit<KeyHistoryProps, 'onRolledBack'> {
  readonly onUndo: (revision: string) => void
  readonly onRollBackFolder: (revision: string) => void
  readonly onRestore: (target: Version) => void
}

interface ChangeListProps extends ActionProps {
  readonly loaded: LoadedChanges
  readonly isFiltered: boolean
}

function ChangeList({ loaded, isFiltered, ...props }: ChangeListProps) {
  const [chosenRevision, setChosen] = useQueryParameter('revision')
  const { changes, nextBefore, isLoaded, error, loadMore } = loaded
  const found = changes.findIndex(({ revision }) => revision === chosenRevision)
  // Another change must not stand in for the one that a link names.
  const isUnlisted = isLoaded && !isFiltered && chosenRevision !== '' && found < 0
  const unlisted = useUnlistedChange(props.name, isUnlisted ? chosenRevision : undefined)
  if (error !== undefined) return <p class="hint">{error.message}</p>
  if (!isLoaded) return null
  if (changes.length === 0 && nextBefore === undefined) {
    if (isFiltered) return <p class="hint">{describeNoMatch(nextBefore)}</p>
    return <p class="hint">No history for this key. It may have been compacted.</p>
  }
  const index = Math.max(0, found)
  const chosen = isUnlisted ? unlisted.change : changes[index]
  const item = (change: Change) => (
    <li key={change.revision} ref={change.revision === chosenRevision ? reveal : null}>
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
  )
  return (
    <div class="history">
      <ol aria-label="Key history">
        {changes.map(item)}
        {nextBefore !== undefined && (
          <li>
            <button type="button" onClick={loadMore}>
              Load older changes
            </button>
          </li>
        )}
        {unlisted.change !== undefined && item(unlisted.change)}
      </ol>
      {chosen === undefined ? (
        <p class="hint">{isUnlisted ? unlisted.problem : describeNoMatch(nextBefore)}</p>
      ) : (
        <ShownChange
          {...props}
          change={chosen}
          previous={isFiltered || isUnlisted ? undefined : changes[index + 1]}
        />
      )}
    </div>
  )
}

function reveal(item: HTMLElement | null): void {
  item?.scrollIntoView({ block: 'nearest' })
}

/** Reads a key's change in a revision that is older than the loaded ones. */
function useUnlistedChange(
  key: Bytes,
  revision: string | undefined,
): { change?: Change | undefined; problem?: string | undefined } {
  const { server } = useSurroundings()
  const { value, error } = useLoaded(async () => {
    if (revision === undefined) return undefined
    if (!/^[1-9]\d{0,14}$/.test(revision)) return { revision, change: undefined }
    const bounds = { since_revision: Number(revision) - 1, until_revision: revision }
    const { changes } = await readChanges(server, { key: toBase64(key), ...bounds })
    return { revision, change: changes[0] }
  }, [server, key, revision])
  if (value === undefined || value.revision !== revision) return { problem: error?.message }
  if (value.change !== undefined) return { change: value.change }
  return { problem: 'The linked revision did not change this key, or has been compacted.' }
}

export function describeChange({ put }: Change): string {
  if (put === undefined) return 'Deleted'
  return put.version === '1' ? 'Created' : 'Modified'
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
  const { name, latest, change, previous, onUndo, onRollBackFolder, onRestore } = props
  const { server, mayEdit } = useSurroundings()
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
  const after = textOf(secrets.after ?? '')
  const original = textOf(secrets.before ?? '')
  const isCurrent = latest.modRevision !== '0' && target?.value === latest.value
  const canRollBack = target !== undefined && !isCurrent
  const isRewrite =
    change.put !== undefined && before?.version !== '0' && before?.value === change.put.value
  return (
    <div class="value">
      <SecretsBar secrets={secrets} />
      {isRewrite && <p class="quiet diff-note">This revision wrote the same value again.</p>}
      {after === undefined || original === undefined ? (
        <p class="hint">{`Binary value (${formatBytes(target?.value.length ?? 0)})`}</p>
      ) : (
        <TextDiff
          label={`Diff of ${shown(name)} at revision ${change.revision}`}
          before={original}
          after={after}
          format={(text) => tidied(text) ?? text}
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
          {canRollBack && (
            <button type="button" class="main" onClick={() => onRestore(target)}>
              {change.put === undefined ? 'Re-create key…' : 'Roll back to this value…'}
            </button>
          )}
        </div>
      )}
    </div>
  )
}
