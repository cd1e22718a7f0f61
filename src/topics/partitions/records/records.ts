import { Mutex } from '../../../base/async/mutex.js'
import { emptyBuffer } from '../../../base/encoding/bytes.js'
import { invariant, MetastoreError } from '../../../base/errors/errors.js'
import { ByteReader, ByteWriter } from '../../../consensus/wal/format.js'
import { Producers } from './producers.js'
import {
  type AppendOrigin,
  decodeExpiry,
  decodeRemoval,
  headerOf,
  type Removal,
} from './record-batch.js'
import {
  type AgeLimit,
  BatchReader,
  endOffsetOf,
  LimitedReader,
  OldBatchReader,
  type ReadLimits,
  type RecordBatch,
  type RecordReader,
  type RecordStore,
  readBatches,
} from './record-store.js'

/** Approximate memory overhead of a Raft log entry. */
const entryOverheadBytes = 256

export interface ReadRecords {
  readonly records: readonly Buffer[]
  readonly nextOffset: number
  /** The offset of the next record to be appended. */
  readonly endOffset: number
  /** The offset of the oldest retained record. */
  readonly firstOffset: number
}

/** Records that a leader sends directly because they were compacted from its log. */
export interface RecordTransfer {
  /** The offset of the first record. */
  readonly offset: number
  /** The offset after the last record. */
  readonly endOffset: number
  /** See {@link Records.summary}. */
  readonly summary: Buffer
}

/**
 * A partition's committed records. Offsets are zero-based, contiguous and independent of Raft
 * indexes. New records stay in memory until {@link flush} moves them to the store.
 */
export class Records {
  readonly #store: RecordStore
  #producers = new Producers()
  #new: RecordBatch[] = []
  #newBytes = 0
  /**
   * Duplicate and rejected appends add no records, but stay in the Raft log until the next
   * checkpoint.
   */
  #ignoredBytes = 0
  #firstOffset = 0
  #endOffset: number
  /** The size of all batches since the first offset. */
  #sizeBytes = 0
  /** The size of removed batches whose space may not have been reclaimed. */
  #removedBytes = 0
  /** Cached timestamp of the oldest batch. */
  #keptSinceMs: number | undefined
  /** Serializes store mutations. */
  readonly #changes = new Mutex()
  /** The active transfer, which supersedes earlier ones. */
  #transfer: RecordTransfer | undefined
  /** The state of the store before the transfer. */
  #stateBefore: Buffer = emptyBuffer
  #closed = false

  /** `state` comes from {@link flush}, and is undefined for a new partition. */
  constructor(store: RecordStore, state?: Buffer) {
    this.#store = store
    if (state !== undefined) {
      const reader = new ByteReader(state)
      store.reset(reader.bytes(reader.uint32()))
      this.#takeSummary(reader.bytes(reader.remaining))
    }
    this.#endOffset = store.endOffset
  }

  /** The state needed to reopen the store. */
  get state(): Buffer {
    return this.#stateWith(this.summary)
  }

  /** Replicated state other than records, derived from the log. */
  get summary(): Buffer {
    return encodeSummary(this.#firstOffset, this.#sizeBytes, this.#producers)
  }

  /** The offset of the oldest retained record. */
  get firstOffset(): number {
    return this.#firstOffset
  }

  get sizeBytes(): number {
    return this.#sizeBytes
  }

  /** The offset of the next record to be appended. */
  get endOffset(): number {
    return this.#endOffset
  }

  /** The offset after the last record that has been moved to the store. */
  get flushedOffset(): number {
    return this.#new[0]?.baseOffset ?? this.#endOffset
  }

  /** The size of removed records not yet reclaimed by {@link flush} and {@link reclaimBefore}. */
  get removedBytes(): number {
    return this.#removedBytes
  }

  /** Memory used by unflushed records. */
  get newBytes(): number {
    return this.#newBytes + this.#ignoredBytes
  }

  get producers(): Pick<Producers, 'count' | 'has' | 'expiryAt'> {
    return this.#producers
  }

  /** See {@link Producers.offsetOf}. */
  offsetOf(origin: AppendOrigin): number | undefined {
    return this.#producers.offsetOf(origin)
  }

  /**
   * Applies a committed entry. Returns its base offset (the original one for a duplicate), or the
   * rejection error.
   */
  add(data: Buffer): number | MetastoreError {
    const removal = decodeRemoval(data)
    if (removal !== undefined) {
      const expiry = decodeExpiry(data)
      if (expiry === undefined) return this.#remove(removal)
      this.#producers.expire(expiry)
      return this.#firstOffset
    }
    const header = headerOf(data)
    const baseOffset = this.#producers.add(header, this.#endOffset)
    if (baseOffset !== this.#endOffset) {
      const isEarlier = typeof baseOffset !== 'number' || baseOffset < this.#endOffset
      invariant(isEarlier, 'a duplicate append refers to an existing offset')
      this.#ignoredBytes += data.length + entryOverheadBytes
      return baseOffset
    }
    const last = this.#new.at(-1)
    const isNext = last === undefined || endOffsetOf(last) === baseOffset
    invariant(isNext, 'unflushed batches have contiguous offsets')
    this.#endOffset += header.count
    this.#new.push({ baseOffset, data })
    this.#sizeBytes += data.length
    this.#newBytes += data.length + entryOverheadBytes
    return baseOffset
  }

  /** @throws MetastoreError `offset-out-of-range`, `data-corrupt` */
  async read(offset: number, limits: ReadLimits): Promise<ReadRecords> {
    this.#checkOffset(offset)
    const reader = new LimitedReader(offset, limits)
    try {
      await this.#read(reader, this.#endOffset)
    } finally {
      // The records may have been removed during the read.
      this.#checkOffset(offset)
    }
    const { records, nextOffset } = reader
    invariant(nextOffset - records.length >= offset, 'a read returns no record before its offset')
    return { records, nextOffset, endOffset: this.#endOffset, firstOffset: this.#firstOffset }
  }

  /** Feeds whole batches to `reader` until it is full or has seen the last one. */
  readInto(reader: RecordReader): Promise<void> {
    return this.#read(reader, this.#endOffset)
  }

  /** Returns the records to remove, if any. */
  async findOld(
    age: AgeLimit | undefined,
    maxBytes: number | undefined,
  ): Promise<Removal | undefined> {
    const from = this.#firstOffset
    const { keptFromMs = 0, expiredOffset = 0 } = age ?? {}
    const excessBytes = maxBytes === undefined ? 0 : this.#sizeBytes - maxBytes
    const areYoung = this.#keptSinceMs !== undefined && this.#keptSinceMs >= keptFromMs
    if (areYoung && expiredOffset <= from && excessBytes <= 0) return undefined
    const reader = new OldBatchReader(from, { ...age, keptFromMs, expiredOffset }, excessBytes)
    await this.#read(reader, this.#endOffset)
    if (from === this.#firstOffset && reader.nextOffset === from) {
      this.#keptSinceMs = reader.keptSinceMs
    }
    const { nextOffset: to, bytes } = reader
    const fits = from !== this.#firstOffset || bytes <= this.#sizeBytes
    invariant(fits, 'a removal frees no more bytes than the partition has')
    return to > from ? { from, to, bytes } : undefined
  }

  /** Yields the batches from `offset` to `endOffset` in chunks. */
  async *batches(offset: number, endOffset: number, maxBytes: number): AsyncGenerator<Buffer[]> {
    for (let next = offset; next < endOffset;) {
      const reader = new BatchReader(next, maxBytes)
      await this.#read(reader, endOffset)
      next = reader.nextOffset
      yield reader.batches
    }
  }

  /**
   * Moves all new records to the store. `capture` is called at the cutoff point; records added
   * later stay in memory. Once the records are durable, resolves with its result and the state to
   * persist. After that, {@link reclaimBefore} may be called with `firstOffset`.
   */
  flush<T>(
    capture: () => T,
  ): Promise<{ readonly captured: T; readonly state: Buffer; readonly firstOffset: number }> {
    return this.#change(async () => {
      const captured = capture()
      this.#ignoredBytes = 0
      const { summary, firstOffset, endOffset } = this
      invariant(firstOffset <= endOffset, 'the first offset is not past the end offset')
      await this.#moveToStore()
      invariant(this.#store.endOffset === endOffset, 'a flush stores the records up to its cutoff')
      return { captured, state: this.#stateWith(summary), firstOffset }
    })
  }

  /** Reclaims space before `firstOffset`, which recovery must no longer need. */
  reclaimBefore(firstOffset: number): Promise<void> {
    invariant(firstOffset <= this.#firstOffset, 'only removed records are reclaimed')
    return this.#change(() => this.#store.removeBefore(firstOffset))
  }

  /**
   * Prepares to receive records from the leader, aborting any active transfer. They may start
   * beyond the local end offset if the records in between were removed.
   * @throws MetastoreError `leader-changed` if this replica is ahead of the transfer;
   * `data-corrupt` if the summary refers to offsets beyond the transfer
   */
  beginTransfer(transfer: RecordTransfer): Promise<void> {
    return this.#change(async () => {
      checkSummary(transfer)
      await this.#moveToStore()
      const { endOffset, state } = this.#store
      if (transfer.offset < endOffset) throw new MetastoreError('leader-changed')
      this.#transfer = transfer
      this.#stateBefore = state
      if (transfer.offset > endOffset) this.#store.skipTo(transfer.offset)
    })
  }

  /**
   * Stages batches until {@link completeTransfer}.
   * @throws MetastoreError `leader-changed` if the transfer is no longer active
   */
  addTransferred(transfer: RecordTransfer, batches: readonly Buffer[]): Promise<void> {
    return this.#change(async () => {
      // The same records may have arrived through Raft in the meantime.
      if (this.#transfer !== transfer || this.#new.length > 0)
        throw new MetastoreError('leader-changed')
      let baseOffset = this.#store.endOffset
      await this.#store.append(
        batches.map((data) => {
          const batch = { baseOffset, data }
          baseOffset = endOffsetOf(batch)
          return batch
        }),
      )
    })
  }

  /** Whether the transfer is still active and all its records have arrived. */
  hasTransferred(transfer: RecordTransfer): boolean {
    const isUnderWay = this.#transfer === transfer && this.#new.length === 0
    return isUnderWay && this.#store.endOffset === transfer.endOffset
  }

  /** Commits the transfer. The caller then persists {@link state}. */
  completeTransfer(): void {
    const transfer = this.#transfer
    const hasArrived = transfer !== undefined && this.hasTransferred(transfer)
    invariant(hasArrived, 'a transfer completes only once all its records have arrived')
    this.#takeSummary(transfer.summary)
    this.#transfer = undefined
    this.#endOffset = this.#store.endOffset
  }

  /** No-op if the transfer is no longer active. */
  async abandonTransfer(transfer: RecordTransfer): Promise<void> {
    if (this.#closed) return
    await this.#change(async () => {
      if (this.#transfer !== transfer) return
      this.#endTransfer()
      // Frees the space of the staged records now, because they may be what filled the disk.
      await this.#store.append([])
    })
  }

  /** Waits for pending mutations and rejects new ones. Idempotent. */
  async close(): Promise<void> {
    this.#closed = true
    await this.#changes.idle
  }

  async #read(reader: RecordReader, endOffset: number): Promise<void> {
    while (!reader.isFull && reader.nextOffset < endOffset) {
      const before = reader.nextOffset
      const firstNew = this.flushedOffset
      if (reader.nextOffset >= firstNew) readBatches(this.#new, reader, endOffset)
      else await this.#store.read(reader, Math.min(firstNew, endOffset))
      if (reader.nextOffset === before && !reader.isFull) {
        throw new MetastoreError(
          'offset-out-of-range',
          `the record at offset ${before} was removed`,
        )
      }
    }
  }

  /** @throws MetastoreError `offset-out-of-range` */
  #checkOffset(offset: number): void {
    if (offset >= 0 && offset < this.#firstOffset) {
      const message = `the partition starts at offset ${this.#firstOffset}: earlier records were removed`
      throw new MetastoreError('offset-out-of-range', message)
    }
    if (Number.isSafeInteger(offset) && offset >= 0 && offset <= this.#endOffset) return
    throw new MetastoreError('offset-out-of-range')
  }

  /** No-op if another removal was applied first. */
  #remove({ from, to, bytes }: Removal): number {
    if (from === this.#firstOffset && from <= to && to <= this.#endOffset) {
      this.#firstOffset = to
      this.#sizeBytes -= bytes
      this.#removedBytes += bytes
      this.#keptSinceMs = undefined
    }
    return this.#firstOffset
  }

  async #moveToStore(): Promise<void> {
    this.#endTransfer()
    const removedBytes = this.#removedBytes
    this.#skipRemoved()
    const batches = this.#new.slice()
    // An attempt that ran out of space may have stored the first ones.
    const unstored = batches.filter(({ baseOffset }) => baseOffset >= this.#store.endOffset)
    try {
      if (unstored.length > 0) await this.#store.append(unstored)
    } catch (error) {
      this.#removedBytes += removedBytes
      throw error
    }
    for (const { data } of batches) this.#newBytes -= data.length + entryOverheadBytes
    this.#new = this.#new.slice(batches.length)
    const isAccounted = this.#new.length === 0 ? this.#newBytes === 0 : this.#newBytes > 0
    invariant(isAccounted, 'the unflushed size matches the unflushed batches')
    const isAdjacent = this.#store.endOffset === this.flushedOffset
    invariant(isAdjacent, 'the unflushed records start where the stored ones end')
  }

  /** Drops removed unflushed batches, and skips the store ahead if it is empty. */
  #skipRemoved(): void {
    this.#removedBytes = 0
    const kept = this.#new.findIndex((batch) => endOffsetOf(batch) > this.#firstOffset)
    const removed = this.#new.splice(0, kept < 0 ? this.#new.length : kept)
    for (const { data } of removed) this.#newBytes -= data.length + entryOverheadBytes
    const isAllRemoved = this.#firstOffset > 0 && this.#store.endOffset <= this.#firstOffset
    if (isAllRemoved) this.#store.skipTo(this.#new[0]?.baseOffset ?? this.#endOffset)
  }

  #endTransfer(): void {
    if (this.#transfer !== undefined) this.#store.reset(this.#stateBefore)
    this.#transfer = undefined
  }

  #stateWith(summary: Buffer): Buffer {
    const { state } = this.#store
    const writer = new ByteWriter()
    writer.uint32(state.length)
    writer.bytes(state)
    writer.bytes(summary)
    return Buffer.from(writer.view())
  }

  #takeSummary(summary: Buffer): void {
    const { firstOffset, sizeBytes, producers } = decodeSummary(summary)
    this.#firstOffset = firstOffset
    this.#sizeBytes = sizeBytes
    this.#producers = producers
    this.#keptSinceMs = undefined
  }

  #change<T>(change: () => Promise<T>): Promise<T> {
    return this.#changes.run(() => {
      if (this.#closed) throw new MetastoreError('server-stopped')
      return change()
    })
  }
}

export function encodeSummary(
  firstOffset: number,
  sizeBytes: number,
  producers: Producers,
): Buffer {
  const writer = new ByteWriter()
  writer.uint53(firstOffset)
  writer.uint53(sizeBytes)
  writer.bytes(producers.encode())
  return Buffer.from(writer.view())
}

export function producersIn(summary: Buffer): Producers {
  return decodeSummary(summary).producers
}

function decodeSummary(summary: Buffer) {
  const reader = new ByteReader(summary)
  const firstOffset = reader.uint53()
  const sizeBytes = reader.uint53()
  return { firstOffset, sizeBytes, producers: Producers.decode(reader.bytes(reader.remaining)) }
}

/** A summary comes from a peer or a backup, so it is validated before assertions rely on it. */
function checkSummary({ summary, endOffset }: RecordTransfer): void {
  const { firstOffset, producers } = decodeSummary(summary)
  if (firstOffset <= endOffset && producers.areBefore(endOffset)) return
  const message = `a partition's summary refers to records after its end offset ${endOffset}`
  throw new MetastoreError('data-corrupt', message)
}
