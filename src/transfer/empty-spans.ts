// Spares a bulk load one read per key: neighboring keys are all absent if the range around them is empty.

import type { TransactionLimits } from './import-plan.js'
import type { ByteString, StoredEntry } from './stored-entry.js'
import type { KeyRead } from './transfer-store.js'

export interface KeyRange {
  readonly key: ByteString
  /** Empty for a single key. */
  readonly rangeEnd: ByteString
}

/** Reads the first key of each range in one transaction. Returns undefined if that is rejected. */
export type FirstKeys = (ranges: readonly KeyRange[]) => Promise<readonly StoredEntry[] | undefined>

interface Span extends KeyRange {
  readonly reads: readonly KeyRead[]
}

/** Fewer reads take only a few requests, and are not worth a denial in the audit log. */
const minReads = 1000
const readsPerSpan = 128

/** Leaves out reads that are sure to find nothing. The others keep their order. */
export async function withoutEmptySpans<Read extends KeyRead>(
  reads: readonly Read[],
  firstKeys: FirstKeys,
  limits: TransactionLimits,
): Promise<readonly Read[]> {
  if (reads.length <= minReads) return reads
  const empty = new Set<KeyRead>()
  for (const spans of rangeBatches(spansOf(reads), limits)) {
    const found = await firstKeys(spans.map(({ key, rangeEnd }) => ({ key, rangeEnd })))
    // A user may be allowed to read the keys, but not what lies between them.
    if (found === undefined) break
    for (const span of spans) {
      if (found.some(({ key }) => key >= span.key && key < span.rangeEnd)) continue
      for (const read of span.reads) empty.add(read)
    }
  }
  return reads.filter((read) => !empty.has(read))
}

/** Splits ranges into transactions. */
export function* rangeBatches<Range extends KeyRange>(
  ranges: Iterable<Range>,
  { maxOperations, maxBytes }: TransactionLimits,
): Generator<Range[]> {
  let batch: Range[] = []
  let bytes = 0
  for (const range of ranges) {
    batch.push(range)
    bytes += range.key.length + range.rangeEnd.length
    if (batch.length < maxOperations && bytes < maxBytes / 4) continue
    yield batch
    batch = []
    bytes = 0
  }
  if (batch.length > 0) yield batch
}

function* spansOf(all: readonly KeyRead[]): Generator<Span> {
  const sorted = all.toSorted((left, right) => (left.key < right.key ? -1 : 1))
  for (let at = 0; at < sorted.length; at += readsPerSpan) {
    const reads = sorted.slice(at, at + readsPerSpan)
    const ends = reads.map(({ key, rangeEnd }) => rangeEnd || `${key}\0`).sort()
    yield { key: reads[0]?.key ?? '', rangeEnd: ends.at(-1) ?? '', reads }
  }
}
