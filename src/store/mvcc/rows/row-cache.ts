import { invariant } from '../../../base/errors/errors.js'
import type { KeyRecords } from '../key-index/key-records.js'
import { Slabs } from '../slabs.js'

/** Allocation unit. A row never spans chunks. */
const mostChunkBytes = 1024 * 1024
const leastChunks = 4
/** Each row follows its length and its record, which is 0 once the row is dead. */
const headerBytes = 8
const recordOffset = 4
/**
 * A chunk is reused once this share of it is dead. That bounds the cache at 4/3 of its live rows,
 * and the bytes moved at three for each byte added. No row is larger, so any row then fits.
 */
const reusableShare = 1 / 4
/** Trimming stops at this multiple of the live rows, which updates alone do not reach. */
const trimmedRatio = 1.5

interface Chunk {
  /** Never repeats, so the positions in an evicted or rewritten chunk stay invalid. */
  readonly sequence: number
  bytes: Buffer
  usedBytes: number
  liveBytes: number
}

/**
 * An off-heap cache of the current rows of recently written or read keys. It grows only while it
 * has no dead rows to overwrite, and evicts the oldest chunk at its limit.
 *
 * A key's record holds the position of its row; 0 means none. {@link add} and {@link trim} can move
 * or evict other rows, so check a position with {@link has} after them.
 */
export class RowCache {
  /** The position of the row that was superseded last. It stays readable until its chunk is reused. */
  lastDropped = 0
  readonly #records: KeyRecords
  readonly #chunkBytes: number
  readonly #maxChunks: number
  /** By sequence number, oldest first. */
  readonly #chunks = new Map<number, Chunk>()
  readonly #slabs = new Slabs()
  #filling: Chunk | undefined
  /** The chunk of the last lookup. A range looks up each row three times, and often its neighbors. */
  #found: Chunk | undefined
  #sequence = 0
  #liveBytes = 0

  /** A `maxBytes` of 0 disables the cache. */
  constructor(maxBytes: number, records: KeyRecords) {
    this.#records = records
    this.#chunkBytes = Math.min(mostChunkBytes, Math.ceil(maxBytes / leastChunks))
    this.#maxChunks = maxBytes === 0 ? 0 : Math.floor(maxBytes / this.#chunkBytes)
    records.onRowDropped = (place) => this.#drop(place)
  }

  /** Allocated memory. */
  get sizeBytes(): number {
    return this.#chunks.size * this.#chunkBytes + this.#slabs.wastedBytes
  }

  /** Releases chunks that deletions have left sparse. One call moves about a chunk of rows. */
  trim(): void {
    if (!this.#isSparse) return
    let movedBytes = 0
    for (const chunk of this.#chunks.values()) {
      if (!this.#isSparse || movedBytes >= this.#chunkBytes) break
      if (chunk === this.#filling || chunk.liveBytes * trimmedRatio > this.#chunkBytes) continue
      movedBytes += chunk.liveBytes
      this.#release(chunk)
    }
    const chunks = [...this.#chunks.values()]
    this.#slabs.compact(
      chunks.map(({ bytes }) => bytes),
      (at, copy) => {
        ;(chunks[at] as Chunk).bytes = copy
      },
    )
  }

  /** Caches a copy of the record's current row, unless it is too large. */
  add(record: number, row: Buffer): void {
    const size = headerBytes + row.length
    if (size > this.#chunkBytes * reusableShare) return
    let chunk = this.#filling
    if (chunk === undefined || chunk.usedBytes + size > this.#chunkBytes) chunk = this.#nextChunk()
    const { bytes, usedBytes } = chunk
    bytes.writeUInt32LE(row.length, usedBytes)
    bytes.writeUInt32LE(record, usedBytes + recordOffset)
    bytes.set(row, usedBytes + headerBytes)
    this.#append(chunk, record, size)
  }

  /** Whether the row at this position is still cached. */
  has(place: number): boolean {
    return this.#find(place) !== undefined
  }

  /** The row must be cached. */
  lengthOf(place: number): number {
    const chunk = this.#chunkOf(place)
    return chunk.bytes.readUInt32LE(this.#offsetIn(chunk, place))
  }

  /** The row must be cached. */
  copyTo(target: Buffer, at: number, place: number): void {
    const chunk = this.#chunkOf(place)
    const offset = this.#offsetIn(chunk, place)
    const start = offset + headerBytes
    chunk.bytes.copy(target, at, start, start + chunk.bytes.readUInt32LE(offset))
  }

  /** Returns a copy of the row, which must be cached. */
  get(place: number): Buffer {
    const row = Buffer.allocUnsafe(this.lengthOf(place))
    this.copyTo(row, 0, place)
    return row
  }

  get #isSparse(): boolean {
    return (this.#chunks.size - 1) * this.#chunkBytes > this.#liveBytes * trimmedRatio
  }

  /** Assigns the chunk's next `size` bytes to the record. */
  #append(chunk: Chunk, record: number, size: number): void {
    this.#records.setCachedRow(record, chunk.sequence * this.#chunkBytes + chunk.usedBytes)
    chunk.usedBytes += size
    chunk.liveBytes += size
    this.#liveBytes += size
  }

  #drop(place: number): void {
    const chunk = this.#find(place)
    if (chunk === undefined) return
    const offset = this.#offsetIn(chunk, place)
    const size = headerBytes + chunk.bytes.readUInt32LE(offset)
    chunk.bytes.writeUInt32LE(0, offset + recordOffset)
    this.lastDropped = place
    chunk.liveBytes -= size
    this.#liveBytes -= size
  }

  #nextChunk(): Chunk {
    let oldest: Chunk | undefined
    let emptiest: Chunk | undefined
    for (const chunk of this.#chunks.values()) {
      oldest ??= chunk
      if (emptiest === undefined || chunk.liveBytes < emptiest.liveBytes) emptiest = chunk
    }
    if (emptiest !== undefined && emptiest.liveBytes <= this.#chunkBytes * (1 - reusableShare)) {
      return this.#rewrite(emptiest)
    }
    if (oldest === undefined || this.#chunks.size < this.#maxChunks) {
      return this.#startChunk(this.#slabs.take(this.#chunkBytes, this.sizeBytes))
    }
    this.#remove(oldest)
    return this.#startChunk(oldest.bytes)
  }

  #startChunk(bytes: Buffer): Chunk {
    const chunk = { sequence: ++this.#sequence, bytes, usedBytes: 0, liveBytes: 0 }
    this.#chunks.set(chunk.sequence, chunk)
    this.#filling = chunk
    return chunk
  }

  /** Starts a chunk in the memory of `old`, with its live rows moved to the front. */
  #rewrite(old: Chunk): Chunk {
    this.#remove(old)
    const { bytes } = old
    const chunk = this.#startChunk(bytes)
    for (let at = 0; at < old.usedBytes && chunk.liveBytes < old.liveBytes;) {
      const size = headerBytes + bytes.readUInt32LE(at)
      const record = bytes.readUInt32LE(at + recordOffset)
      if (record !== 0) {
        bytes.copyWithin(chunk.usedBytes, at, at + size)
        this.#append(chunk, record, size)
      }
      at += size
    }
    return chunk
  }

  /** Moves the live rows to other chunks and gives up the memory. */
  #release(chunk: Chunk): void {
    this.#remove(chunk)
    const { bytes, usedBytes, liveBytes } = chunk
    for (let at = 0; liveBytes > 0 && at < usedBytes;) {
      const end = at + headerBytes + bytes.readUInt32LE(at)
      const record = bytes.readUInt32LE(at + recordOffset)
      if (record !== 0) this.add(record, bytes.subarray(at + headerBytes, end))
      at = end
    }
    this.#slabs.release(bytes)
  }

  #remove(chunk: Chunk): void {
    this.#chunks.delete(chunk.sequence)
    this.#found = undefined
    this.#liveBytes -= chunk.liveBytes
  }

  #find(place: number): Chunk | undefined {
    if (place === 0) return undefined
    const sequence = Math.floor(place / this.#chunkBytes)
    if (this.#found?.sequence !== sequence) this.#found = this.#chunks.get(sequence)
    return this.#found
  }

  #chunkOf(place: number): Chunk {
    const chunk = this.#find(place)
    invariant(chunk !== undefined, 'the row must be in the cache')
    return chunk
  }

  #offsetIn({ sequence }: Chunk, place: number): number {
    return place - sequence * this.#chunkBytes
  }
}
