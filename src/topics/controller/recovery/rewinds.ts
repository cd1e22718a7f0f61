import type { CancelSignal } from '../../../base/async/cancel-signal.js'
import type { PartitionCopy } from '../../../wire/index.js'
import type { ReplicaCopy } from '../../partitions/index.js'
import { headerOf, isGap } from '../../partitions/records/record-batch.js'
import type { NamedEnd } from '../metadata/lineage.js'
import type { SavedCopies } from './sources.js'

/**
 * Finds the partitions that have acknowledged appends after an old disk rewound them. The backup's copy of such a
 * partition may be longer, but is no longer the one that clients have read and extended.
 * @param vouched the best copy of each partition that a quorum vouches for
 */
export async function findRewound(
  saved: SavedCopies,
  vouched: readonly PartitionCopy[],
): Promise<Set<bigint>> {
  const isLater = ({ groupId, lastMs }: PartitionCopy) =>
    lastMs > (saved.spans.get(groupId)?.lastMs ?? lastMs)
  const later = new Map(
    vouched
      .filter(isLater)
      .filter(isCommitted)
      .map((copy) => [copy.groupId, copy]),
  )
  const rewound = new Set<bigint>()
  if (later.size === 0) return rewound
  // A later date can also come from a wrong clock, so the backup must have another batch in place of the last.
  await saved.source(async ({ groupId, offset, batches }) => {
    const copy = later.get(groupId)
    if (copy === undefined) return
    let start = offset
    for (const batch of batches) {
      const { count, dateMs } = headerOf(batch)
      const isInPlace = start < copy.endOffset && copy.endOffset <= start + count
      if (isInPlace && !isGap(batch) && Math.floor(dateMs) !== copy.lastMs) rewound.add(groupId)
      start += count
    }
  })
  return rewound
}

/** Whether a copy has other records than the named backup, as after an old disk has rewound one of the two. */
export async function contradicts(
  copy: Pick<ReplicaCopy, 'batches' | 'committedOffset'>,
  { endOffset, lastMs }: NamedEnd,
  signal: CancelSignal,
): Promise<boolean> {
  for await (const { baseOffset, data } of copy.batches(signal)) {
    const { count, dateMs } = headerOf(data)
    if (baseOffset + count < endOffset) continue
    if (baseOffset >= endOffset || isGap(data)) return false
    // An earlier append that never committed was merely overwritten, and its replica is still a witness.
    const ownMs = Math.floor(dateMs)
    return ownMs > lastMs || (ownMs < lastMs && copy.committedOffset >= endOffset)
  }
  return false
}

/** A stored commit index lags, but a sole voter commits whatever it stores. */
function isCommitted({ committedOffset, endOffset, voterSets }: PartitionCopy): boolean {
  return committedOffset === endOffset || voterSets.every(({ voters }) => voters.length === 1)
}
