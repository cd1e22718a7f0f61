import { type HasTopic, topicKeysOf } from '../domain/keys/client-keys.js'
import type { StoredEntry } from './stored-entry.js'
import type { TransferStore } from './transfer-store.js'

/**
 * Looks up the topics of any consumer offsets among the entries. A topic that the user may not read
 * counts as existing: a consumer ignores another topic's offsets, but can skip records without its own.
 */
export async function readTopics(
  store: Pick<TransferStore, 'read' | 'kindOf'>,
  entries: readonly (Pick<StoredEntry, 'key' | 'value'> | undefined)[],
): Promise<HasTopic> {
  const topicIds = new Map<string, number | undefined>()
  const denied = new Set<string>()
  // One request each, because a denied key fails its whole transaction.
  for (const key of new Set(entries.flatMap(topicKeysOf))) {
    try {
      topicIds.set(key, (await store.read([{ key }])).entries[0]?.createRevision)
    } catch (error) {
      if (store.kindOf(error) !== 'denied') throw error
      denied.add(key)
    }
  }
  return (key, topicId) => denied.has(key) || topicIds.get(key) === topicId
}
