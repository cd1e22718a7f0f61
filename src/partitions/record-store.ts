import { countRecords, headerOf, visitRecords } from './record-batch.js'

/** The records of one log entry, and their place in the partition. */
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
  /** What {@link RecordStore.reset} needs to find the present records again, and no later ones. */
  readonly state: Buffer
  /** Adds batches, and resolves when they are durable. */
  append(batches: readonly RecordBatch[]): Promise<void>
  /** Goes back to an earlier state. What was appended since then is gone. */
  reset(state: Buffer): void
  /** The next record gets this offset. There are none between the last one and that. */
  skipTo(offset: number): void
  /** Reclaims space before `offset` where possible. */
  removeBefore(offset: number): Promise<void>
  /** Gives `reader` batch after batch until it is full, or has all up to `endOffset`. */
  read(reader: RecordReader, endOffset: number): Promise<void>
}

/** The records of a member without a data directory. */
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
    for (const batch of batches) this.#batches.push(batch)
    const last = batches.at(-1)
    if (last !== undefined) this.#endOffset = endOffsetOf(last)
  }

  reset(state: Buffer): void {
    this.#endOffset = state.readDoubleLE()
    this.#batches.splice(findBatch(this.#batches, this.#endOffset))
  }

  skipTo(offset: number): void {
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

/** Reads from batches in memory, up to the first record that is not there. */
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

/** The position of the batch with `offset`, or the end. */
function findBatch(batches: readonly RecordBatch[], offset: number): number {
  let low = 0
  let high = batches.length
  while (low < high) {
    const middle = (low + high) >>> 1
    if (endOffsetOf(batches[middle] as RecordBatch) > offset) high = middle
    else low = middle + 1
  }
  return low
}

/** How much a read returns at most. The first record is returned however large it is. */
export interface ReadLimits {
  /** Default 10,000. */
  readonly maxRecords?: number | undefined
  /** Default 1 MiB. */
  readonly maxBytes?: number | undefined
}

/** Collects what a read returns, from batch after batch. */
export interface RecordReader {
  readonly nextOffset: number
  readonly isFull: boolean
  /** The batch has the record at `nextOffset`. */
  add(batch: RecordBatch): void
}

/** Collects records, up to limits. */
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
    visitRecords(data, this.nextOffset - baseOffset, (record) => {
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

/** How much of a partition is kept. Without a limit everything is. */
export interface Retention {
  /** Older records are removed. */
  readonly maxAgeMs?: number | undefined
  /** The oldest records are removed as long as there are more bytes. */
  readonly maxBytes?: number | undefined
}

/** Finds the oldest batches that are to be removed. */
export class OldBatchReader implements RecordReader {
  nextOffset: number
  isFull = false
  bytes = 0
  /** Timestamp of the oldest retained batch. */
  keptSinceMs: number | undefined
  readonly #keptFromMs: number
  readonly #excessBytes: number

  /** Batches from `keptFromMs` onward are removed only to free `excessBytes`. */
  constructor(offset: number, keptFromMs: number, excessBytes: number) {
    this.nextOffset = offset
    this.#keptFromMs = keptFromMs
    this.#excessBytes = excessBytes
  }

  add(batch: RecordBatch): void {
    const { dateMs } = headerOf(batch.data)
    const bytes = this.bytes + batch.data.length
    this.isFull = dateMs >= this.#keptFromMs && bytes > this.#excessBytes
    if (this.isFull) {
      this.keptSinceMs = dateMs
      return
    }
    this.bytes = bytes
    this.nextOffset = endOffsetOf(batch)
  }
}

/** Collects whole batches for another replica. The offset to begin at is the base of a batch on every replica. */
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
    this.batches.push(batch.data)
    this.#bytesLeft -= batch.data.length
    this.nextOffset = endOffsetOf(batch)
  }
}
