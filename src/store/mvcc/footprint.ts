import type { Engine } from '../engine/engine.js'
import { type KeyIndex, versionCost } from './key-index/key-index.js'

/** A record's header and padding, and its slot in a half-full leaf. */
const keyOverheadBytes = 84
const pastVersionBytes = 40
const tombstoneBytes = 16
/** Heap use of a key's entry in its lease's set, and of a lease with its expiry. */
const attachmentBytes = 40
const leaseBytes = 400
/** Heap use of a row in the memory engine, without its value. */
const rowHeapBytes = 200

/** Estimated memory, in bytes, that grows with the data. */
export interface Footprint {
  readonly totalBytes: number
  /** The part that compacting the current revision would free. */
  readonly historyBytes: number
  /** The part on the JavaScript heap. */
  readonly heapBytes: number
  /** The part in the key index. */
  readonly indexBytes: number
  /** Previous versions and deletions since the compacted revision. */
  readonly historyChanges: number
}

/** A lease without keys. */
export const footprintOfLease: Footprint = {
  totalBytes: leaseBytes,
  historyBytes: 0,
  heapBytes: leaseBytes,
  indexBytes: 0,
  historyChanges: 0,
}

/**
 * Takes O(log n). Deletions at the compacted revision do not count, although they stay until the
 * next compaction: while writes are rejected, there may be no later revision to compact.
 */
export function footprintOf(
  index: KeyIndex,
  compactedRevision: number,
  leaseCount: number,
  engine: Engine['kind'],
): Footprint {
  const { past, tombstones, liveCount } = index
  const versions = past.endAt(Number.POSITIVE_INFINITY) - past.endAt(compactedRevision)
  const deletions = tombstones.first + tombstones.size - tombstones.endAt(compactedRevision)
  const deletedKeyBytes = Math.ceil(index.keyBytes.deleted / Math.max(tombstones.size, 1))
  const historyChanges = versions + deletions
  const indexHistory =
    versions * pastVersionBytes + deletions * (tombstoneBytes + keyOverheadBytes + deletedKeyBytes)
  const indexBytes = liveCount * keyOverheadBytes + index.keyBytes.live + indexHistory
  const leases = leaseCount * leaseBytes + index.attached.size * attachmentBytes
  if (engine !== 'memory') {
    const totalBytes = indexBytes + leases
    return { totalBytes, historyBytes: indexHistory, heapBytes: leases, indexBytes, historyChanges }
  }
  // The quota's overhead per version is close to that of a row in memory.
  const replacedBytes = past.replacedBytes - past.replacedBytesAt(compactedRevision)
  const rowHistory = replacedBytes + deletions * versionCost(deletedKeyBytes, 0)
  return {
    totalBytes: indexBytes + leases + index.liveBytes + rowHistory,
    historyBytes: indexHistory + rowHistory,
    heapBytes: leases + (liveCount + historyChanges) * rowHeapBytes,
    indexBytes,
    historyChanges,
  }
}
