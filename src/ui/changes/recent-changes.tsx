import { useState } from 'preact/hooks'
import { shown } from '../base/bytes.js'
import { formatCount } from '../base/format.js'
import { linkToKey } from '../base/route.js'
import { describeChange } from '../keys/key-history.js'
import { useChanges } from '../keys/use-changes.js'
import { readVisibleChanges } from './visible-changes.js'

/** Recent changes across all keys. */
export function RecentChanges() {
  const [isDeleted, setIsDeleted] = useState(false)
  const { changes, nextBefore, isLoaded, error, loadMore } = useChanges(
    isDeleted ? 'deleted' : 'all',
    (server, before) => readVisibleChanges(server, { deletions_only: isDeleted, before }),
  )
  return (
    <>
      <header class="title">
        <h1>Changes</h1>
        <fieldset class="choice" aria-label="Filter changes">
          <button type="button" aria-pressed={!isDeleted} onClick={() => setIsDeleted(false)}>
            All
          </button>
          <button type="button" aria-pressed={isDeleted} onClick={() => setIsDeleted(true)}>
            Deleted keys
          </button>
        </fieldset>
      </header>
      {error !== undefined && <p class="hint">{error.message}</p>}
      {isLoaded && changes.length === 0 && (
        <p class="hint">No changes since the last compaction.</p>
      )}
      {changes.length > 0 && (
        <ol class="card changes">
          {changes.map((change) => (
            <li key={`${change.revision} ${change.key}`}>
              <a href={linkToKey(change.key, 'history')}>
                <span class={change.put === undefined ? 'tag bad' : 'tag'}>
                  {describeChange(change)}
                </span>
                <span class="mono">{shown(change.key)}</span>
                <span class="quiet">{formatCount(change.revision)}</span>
              </a>
              {change.endsTruncatedRevision && (
                <p class="hint">
                  Revision {formatCount(change.revision)} changed more keys than are listed here.
                </p>
              )}
            </li>
          ))}
        </ol>
      )}
      {nextBefore !== undefined && (
        <button type="button" class="more" onClick={loadMore}>
          Load older changes
        </button>
      )}
    </>
  )
}
