// Finds the puts with which an import adopted edits, so that a feed does not show them as new values.

import { MetastoreError } from '../../../base/errors/errors.js'
import type { FeedRevision, RemoteStore } from '../../../client/index.js'
import { type Event, EventType, RevisionKind } from '../../../wire/index.js'

/**
 * Returns the puts that kept their value. An adoption has a revision of its own, so the first real
 * change ends the search. So does a failed read, which must not stop the feed.
 */
export async function findRewrites(
  store: RemoteStore,
  { info, events }: FeedRevision,
  signal: AbortSignal,
): Promise<Set<Event>> {
  const rewrites = new Set<Event>()
  if (info.kind !== RevisionKind.IMPORT) return rewrites
  try {
    for (const event of events) {
      const { key, value, version } = event.kv
      if (event.type !== EventType.PUT || version === 1) break
      const { kvs } = await store.range({ key, revision: info.revision - 1 }, { signal })
      if (!kvs[0]?.value.equals(value)) break
      rewrites.add(event)
    }
  } catch (error) {
    if (!(error instanceof MetastoreError) && !signal.aborted) throw error
  }
  return rewrites
}
