import { maxSchemaBytes } from '../../domain/rules/rule-limits.js'
import type { SchemaMemory } from '../../domain/rules/schema-checker.js'
import type { Footprint } from '../mvcc/index.js'

const mebibyte = 1024 * 1024
/** The runtime, the engine's buffers, the log's tail and requests in flight. */
const processBytes = 192 * mebibyte
/** Two threads that check thousands of keys. On a small member, part of it is in `processBytes`. */
const leastSchemaBytes = 64 * mebibyte
/** The key index can address 32 GiB. */
const maxIndexBytes = 30 * 1024 * mebibyte
/** About 20 MB of key index. Less history is not worth a warning, unless memory is short. */
const leastHistoryChanges = 500_000
/** Kubernetes compacts every five minutes, and auto-compaction at least hourly. */
const compactionOverdueMs = 2 * 3_600_000

export interface MemoryLimits {
  /** The memory available to the process. */
  readonly availableBytes: number
  readonly heapBytes: number
  readonly rowCacheBytes: number
}

/**
 * The footprint at which new data is rejected. It is half of what is left for data, because a
 * member holds two copies while it installs a snapshot, and deleting keys takes memory too.
 */
export function budgetOf(footprint: Footprint, limits: MemoryLimits): number {
  const { heapBytes } = limits
  const forData = dataBytesOf(limits)
  const totalWhen = (partBytes: number, maxBytes: number) =>
    partBytes === 0 ? Number.POSITIVE_INFINITY : (footprint.totalBytes / partBytes) * maxBytes
  const byHeap = totalWhen(footprint.heapBytes, heapBytes * 0.4)
  return Math.floor(Math.min(forData / 2, byHeap, totalWhen(footprint.indexBytes, maxIndexBytes)))
}

/**
 * Schema checks borrow the half that {@link budgetOf} leaves for a second copy of the data, and
 * return it when the member installs a snapshot. So a member without schemas loses nothing.
 */
export function schemaMemoryOf(limits: MemoryLimits): SchemaMemory {
  const share = Math.min(dataBytesOf(limits) / 2, limits.availableBytes / 4, maxSchemaBytes)
  return { totalBytes: Math.max(share, leastSchemaBytes), maxHeapBytes: limits.heapBytes }
}

function dataBytesOf({ availableBytes, rowCacheBytes }: MemoryLimits): number {
  return Math.max(availableBytes - processBytes - rowCacheBytes, availableBytes / 4)
}

/**
 * Whether history is most of the footprint and nothing keeps it in check. `uncompactedMs` is the
 * time since the last compaction: Infinity if there was none, and 0 with auto-compaction.
 */
export function needsCompaction(
  { totalBytes, historyBytes, historyChanges }: Footprint,
  budgetBytes: number,
  uncompactedMs: number,
): boolean {
  if (historyBytes <= totalBytes / 2) return false
  if (historyBytes >= budgetBytes / 2) return true
  return historyChanges >= leastHistoryChanges && uncompactedMs >= compactionOverdueMs
}
