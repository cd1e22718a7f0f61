import { Slabs } from '../../../base/encoding/slabs.js'
import { invariant } from '../../../base/errors/errors.js'

/** Allocation unit. A row never spans chunks. */
const mostChunkBytes = 1024 * 1024
const leastChunks = 4
/** Size of each row's length prefix. */
const lengthBytes = 4

/**
 * An off-heap FIFO cache of recently written or read rows. Rows are immutable, so entries never go
 * stale. A row is identified by its position; 0 means none.
 */
export class RowCache {
  readonly #chunkBytes: number
  readonly #maxChunks: number
  readonly #chunks: (Buffer | undefined)[] = []
  readonly #slabs = new Slabs()
  /** Sequence number of the current chunk. It never wraps. */
  #chunk = 0
  /** Sequence number of the oldest chunk that is still cached. */
  #oldest = 0
  /** Write offset in the current chunk. Position 0 is reserved. */
  #offset = 1

  /** A `maxBytes` of 0 disables the cache. */
  constructor(maxBytes: number) {
    this.#chunkBytes = Math.min(mostChunkBytes, Math.ceil(maxBytes / leastChunks))
    this.#maxChunks = maxBytes === 0 ? 0 : Math.floor(maxBytes / this.#chunkBytes)
  }

  /** Allocated memory. */
  get sizeBytes(): number {
    return this.#chunks.reduce((sum, chunk) => sum + (chunk?.length ?? 0), this.#slabs.wastedBytes)
  }

  /** Releases the oldest chunks until at most `bytes` remain besides the current chunk. */
  trim(bytes: number): void {
    for (; (this.#chunk - this.#oldest) * this.#chunkBytes > bytes; this.#oldest++) {
      const index = this.#oldest % this.#maxChunks
      const chunk = this.#chunks[index]
      if (chunk !== undefined) this.#slabs.release(chunk)
      this.#chunks[index] = undefined
    }
    this.#slabs.compact(this.#chunks, (index, copy) => {
      this.#chunks[index] = copy
    })
  }

  /** Copies the row and returns its position, or 0 if it is too large to cache. */
  add(row: Buffer): number {
    const bytes = lengthBytes + row.length
    if (bytes > this.#chunkBytes / leastChunks) return 0
    if (this.#offset + bytes > this.#chunkBytes) {
      this.#chunk++
      this.#offset = 0
      this.#oldest = Math.max(this.#oldest, this.#chunk - this.#maxChunks + 1)
    }
    const index = this.#chunk % this.#maxChunks
    this.#chunks[index] ??= this.#slabs.take(this.#chunkBytes, this.sizeBytes)
    const chunk = this.#chunks[index] as Buffer
    const place = this.#chunk * this.#chunkBytes + this.#offset
    chunk.writeUInt32LE(row.length, this.#offset)
    chunk.set(row, this.#offset + lengthBytes)
    this.#offset += bytes
    return place
  }

  /** Whether the row at this position is still cached. */
  has(place: number): boolean {
    return place > 0 && place >= this.#oldest * this.#chunkBytes
  }

  /** The row must be cached. */
  lengthOf(place: number): number {
    return this.#chunkOf(place).readUInt32LE(place % this.#chunkBytes)
  }

  /** The row must be cached. */
  copyTo(target: Buffer, at: number, place: number): void {
    const start = (place % this.#chunkBytes) + lengthBytes
    this.#chunkOf(place).copy(target, at, start, start + this.lengthOf(place))
  }

  /** Returns a copy of the row, which must be cached. */
  get(place: number): Buffer {
    const row = Buffer.allocUnsafe(this.lengthOf(place))
    this.copyTo(row, 0, place)
    return row
  }

  #chunkOf(place: number): Buffer {
    const chunk = this.#chunks[Math.floor(place / this.#chunkBytes) % this.#maxChunks]
    invariant(chunk !== undefined, 'the row must be in the cache')
    return chunk
  }
}
