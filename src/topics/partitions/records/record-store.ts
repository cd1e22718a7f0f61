import { firstIndex } from '../../../base/collections/collections.js'
import { invariant } from '../../../base/errors/errors.js'
import { countRecords, headerOf, isGap, visitRecords } from './record-batch.js'
import { stepToleranceMs } from './record-span.js'

/** The records of one log entry and their offsets. */
export interface RecordBatch {
  /** The offset of the first record. */
  readonly baseOffset: number
  /** See `record-batch.ts`. */
  readonly data: Buffer
}

/** Long-term storage for a partition's records. Mutations must be serialized. */
export interface RecordStore {
  /** The offset after the last record. */
  readonly endOffset: number
  /** A token with which {@link RecordStore.reset} restores exactly the current records. */
  readonly state: Buffer
  /** Adds contiguous batches at `endOffset`, and resolves when they are durable. */
  append(batches: readonly RecordBatch[]): Promise<void>
  /** Rolls back to an earlier state, discarding later appends. */
  reset(state: Buffer): void
  /** Sets the next record's offset, leaving a gap. */
  skipTo(offset: number): void
  /** Reclaims space before `offset` where possible. */
  removeBefore(offset: number): Promise<void>
  /** Feeds batches to `reader` until it is full or reaches `endOffset`. */
  read(reader: RecordReader, endOffset: number): Promise<void>
}

/** Record storage for a member without a data directory. */
export class MemoryRecordStore implements RecordStore {
  readonly #batches: RecordBatch[] = []
  #endOffset = 0

  get endOffset(): number {
    return this.#endOffset
  }

  get state(): Buffer {
    const state = Buffer.alloc(8)
    state.writeDoubleLE(this.#endOffset)
    return state
  }

  async append(batches: readonly RecordBatch[]): Promise<void> {
    assertContiguous(batches, this.#endOffset)
    for (const batch of batches) this.#batches.push(batch)
    const last = batches.at(-1)
    if (last !== undefined) this.#endOffset = endOffsetOf(last)
  }

  reset(state: Buffer): void {
    this.#endOffset = state.readDoubleLE()
    this.#batches.splice(findBatch(this.#batches, this.#endOffset))
  }

  skipTo(offset: number): void {
    invariant(offset >= this.#endOffset, 'a record store skips only forward')
    this.#endOffset = offset
  }

  async removeBefore(offset: number): Promise<void> {
    this.#batches.splice(0, findBatch(this.#batches, offset))
  }

  async read(reader: RecordReader, endOffset: number): Promise<void> {
    readBatches(this.#batches, reader, endOffset)
  }
}

export function endOffsetOf({ baseOffset, data }: RecordBatch): number {
  return baseOffset + countRecords(data)
}

/** The precondition of {@link RecordStore.append}. */
export function assertContiguous(batches: readonly RecordBatch[], endOffset: number): void {
  let next = endOffset
  for (const batch of batches) {
    invariant(batch.baseOffset === next, 'stored batches have contiguous offsets')
    next = endOffsetOf(batch)
  }
}

/** Reads from in-memory batches, stopping at the first missing record. */
export function readBatches(
  batches: readonly RecordBatch[],
  reader: RecordReader,
  endOffset: number,
): void {
  for (let at = findBatch(batches, reader.nextOffset); at < batches.length; at++) {
    const batch = batches[at] as RecordBatch
    const { isFull, nextOffset } = reader
    if (isFull || nextOffset >= endOffset || nextOffset < batch.baseOffset) return
    reader.add(batch)
  }
}

/** Returns the index of the batch that contains `offset`, or the array length. */
function findBatch(batches: readonly RecordBatch[], offset: number): number {
  return firstIndex(batches.length, (at) => endOffsetOf(batches[at] as RecordBatch) > offset)
}

/** Limits for a read. The first record is returned regardless of its size. */
export interface ReadLimits {
  /** Defaults to 10,000. */
  readonly maxRecords?: number | undefined
  /** Defaults to 1 MiB. */
  readonly maxBytes?: number | undefined
}

/** Accumulates the result of a read, one batch at a time. */
export interface RecordReader {
  readonly nextOffset: number
  readonly isFull: boolean
  /** The batch must contain the record at `nextOffset`. */
  add(batch: RecordBatch): void
}

/** Collects records until a limit is reached. */
export class LimitedReader implements RecordReader {
  readonly records: Buffer[] = []
  nextOffset: number
  isFull = false
  readonly #maxRecords: number
  #bytesLeft: number

  constructor(offset: number, { maxRecords = 10_000, maxBytes = 1024 * 1024 }: ReadLimits) {
    this.nextOffset = offset
    this.#maxRecords = Math.max(1, maxRecords)
    this.#bytesLeft = maxBytes
  }

  add({ baseOffset, data }: RecordBatch): void {
    const skipped = this.nextOffset - baseOffset
    invariant(skipped >= 0 && skipped <= countRecords(data), 'a read has contiguous offsets')
    if (isGap(data)) {
      // The records of one read are consecutive, and end at `nextOffset`.
      this.isFull = this.records.length > 0
      if (!this.isFull) this.nextOffset = baseOffset + countRecords(data)
      return
    }
    visitRecords(data, skipped, (record) => {
      this.#bytesLeft -= record.length
      this.isFull = this.records.length > 0 && this.#bytesLeft < 0
      if (this.isFull) return false
      this.records.push(record)
      this.nextOffset++
      this.isFull = this.records.length >= this.#maxRecords
      return !this.isFull
    })
  }
}

/** Retention limits. If none is set, all records are kept. */
export interface Retention {
  /** Older records are removed. */
  readonly maxAgeMs?: number | undefined
  /** The oldest records are removed while the partition exceeds this size. */
  readonly maxBytes?: number | undefined
}

/** A batch has expired if it is dated before `keptFromMs`, or ends by `expiredOffset`. */
export interface AgeLimit {
  readonly keptFromMs: number
  readonly expiredOffset: number
  /** From here on, timestamps may be too old, so only `expiredOffset` counts. */
  readonly undatedOffset?: number | undefined
  /** Reports a batch that is dated well before its predecessor, which may be removed before the next pass. */
  readonly onStepBack?: ((offset: number) => void) | undefined
}

/** Finds the batches that exceed the retention limits. */
export class OldBatchReader implements RecordReader {
  nextOffset: number
  isFull = false
  bytes = 0
  /** Timestamp of the oldest retained batch. */
  keptSinceMs: number | undefined
  readonly #age: AgeLimit
  readonly #excessBytes: number
  #undatedOffset: number
  #lastMs = 0

  /** Batches that have not expired are removed only to free `excessBytes`. */
  constructor(offset: number, age: AgeLimit, excessBytes: number) {
    this.nextOffset = offset
    this.#age = age
    this.#excessBytes = excessBytes
    this.#undatedOffset = age.undatedOffset ?? Number.POSITIVE_INFINITY
  }

  add(batch: RecordBatch): void {
    const { dateMs } = headerOf(batch.data)
    const bytes = this.bytes + batch.data.length
    const { keptFromMs, expiredOffset, onStepBack } = this.#age
    if (dateMs < this.#lastMs - stepToleranceMs) {
      this.#undatedOffset = Math.min(this.#undatedOffset, batch.baseOffset)
      onStepBack?.(batch.baseOffset)
    }
    this.#lastMs = dateMs
    const mayBeYoung = dateMs >= keptFromMs || batch.baseOffset >= this.#undatedOffset
    const isYoung = mayBeYoung && endOffsetOf(batch) > expiredOffset
    this.isFull = isYoung && bytes > this.#excessBytes
    if (this.isFull) {
      this.keptSinceMs = dateMs
      return
    }
    this.bytes = bytes
    this.nextOffset = endOffsetOf(batch)
  }
}

/** Collects whole batches for another replica. Batch boundaries are the same on all replicas. */
export class BatchReader implements RecordReader {
  readonly batches: Buffer[] = []
  nextOffset: number
  #bytesLeft: number

  constructor(offset: number, maxBytes: number) {
    this.nextOffset = offset
    this.#bytesLeft = maxBytes
  }

  get isFull(): boolean {
    return this.#bytesLeft <= 0
  }

  add(batch: RecordBatch): void {
    invariant(batch.baseOffset <= this.nextOffset, 'a copy of batches skips no offset')
    this.batches.push(batch.data)
    this.#bytesLeft -= batch.data.length
    this.nextOffset = endOffsetOf(batch)
  }
}
