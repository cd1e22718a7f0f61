// Finds the partitions that lack archived records, although no recovery or accepted loss has given those up.

import type { CancelSignal } from '../../base/async/cancel-signal.js'
import type { RecordCursor } from '../format/index.js'
import type { FedPage, FedPartition, RecordFeed } from './record-feed.js'

/** With pages of about 1 MiB, this bounds the memory for reads. */
export const parallelReads = 8

/** @param after is the cursor from which the page was read */
export function showsRewind(page: FedPage, after: RecordCursor | undefined): boolean {
  return page.isRestart && page.epoch === after?.epoch && page.term === after.term
}

/** Skips the partitions that cannot be read. */
export async function findRewound(
  feed: RecordFeed,
  partitions: readonly FedPartition[],
  cursors: ReadonlyMap<bigint, RecordCursor>,
  signal: CancelSignal,
): Promise<FedPartition | undefined> {
  const isRewound = async ({ groupId }: FedPartition) => {
    const cursor = cursors.get(groupId)
    try {
      for await (const page of feed.pages(groupId, cursor, signal)) return showsRewind(page, cursor)
    } catch (error) {
      if (signal.aborted) throw error
    }
    return false
  }
  const left = partitions.filter(({ groupId, isOffline }) => !isOffline && cursors.has(groupId))
  while (left.length > 0) {
    const some = left.splice(0, parallelReads)
    const at = (await Promise.all(some.map(isRewound))).indexOf(true)
    if (at >= 0) return some[at]
  }
  return undefined
}
