import { useState } from 'preact/hooks'
import { type Bytes, shown, textOf, toBase64 } from '../base/bytes.js'
import { formatBytes, formatCount } from '../base/format.js'
import { useSurroundings } from '../base/hooks.js'
import { languageOf, tidied } from './format.js'
import { type Change, readChanges, type Version, writeKey } from './key-store.js'
import { LazyEditor } from './lazy-editor.js'
import { useChanges } from './use-changes.js'

export interface KeyHistoryProps {
  readonly name: Bytes
  readonly latest: Version
  readonly onRestored: () => void
}

/** A key's history, with a diff per change. */
export function KeyHistory({ name, latest, onRestored }: KeyHistoryProps) {
  const [chosenRevision, setChosen] = useState<string>()
  const { changes, nextBefore, isLoaded, error, loadMore } = useChanges(name, (server, before) =>
    readChanges(server, { key: toBase64(name), before }),
  )
  if (error !== undefined) return <p class="hint">{error.message}</p>
  if (!isLoaded) return null
  if (changes.length === 0 && nextBefore === undefined) {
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
              <strong>{describeChange(change)}</strong>
              <span>{`revision ${formatCount(change.revision)}`}</span>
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
          name={name}
          latest={latest}
          change={chosen}
          before={changes[index + 1]?.put}
          onRestored={onRestored}
        />
      )}
    </div>
  )
}

export function describeChange({ put }: Change): string {
  if (put === undefined) return 'Deleted'
  return put.version === '1' ? 'Created' : 'Modified'
}

/** Normalizes JSON formatting for diffs. Returns undefined for binary values. */
function comparable(version: Version | undefined): string | undefined {
  const text = version === undefined ? '' : textOf(version.value)
  return text === undefined ? undefined : (tidied(text) ?? text)
}

interface ShownChangeProps extends KeyHistoryProps {
  readonly change: Change
  readonly before: Version | undefined
}

/** One change's diff and restore button. */
function ShownChange({ name, latest, change, before, onRestored }: ShownChangeProps) {
  const { server, mayEdit, tell } = useSurroundings()
  // For a deletion, restore the previous value.
  const restored = change.put ?? before
  const after = comparable(change.put)
  const original = comparable(before)
  const isCurrent = latest.modRevision !== '0' && restored?.value === latest.value
  const restore = async (value: Bytes) => {
    try {
      const isWritten = await writeKey(server, name, value, latest)
      tell(isWritten ? 'Restored.' : 'Restore failed: the key was modified by another client.')
    } catch (error) {
      tell(`Restore failed: ${(error as Error).message}`)
    }
    onRestored()
  }
  return (
    <div class="value">
      {after === undefined || original === undefined ? (
        <p class="hint">{`Binary value (${formatBytes(restored?.value.length ?? 0)})`}</p>
      ) : (
        <LazyEditor
          label={`Diff of ${shown(name)} at revision ${change.revision}`}
          text={after}
          original={original}
          language={languageOf(after || original)}
        />
      )}
      {mayEdit && restored !== undefined && !isCurrent && (
        <div class="actions">
          <button type="button" class="main" onClick={() => restore(restored.value)}>
            {change.put === undefined ? 'Restore key' : 'Restore this value'}
          </button>
        </div>
      )}
    </div>
  )
}
