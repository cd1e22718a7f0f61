import { invariant } from '../../base/errors.js'

/** Memory is taken in such pieces. A row never lies in two of them. */
const mostChunkBytes = 1024 * 1024
const leastChunks = 4
/** The length of a row stands before it. */
const lengthBytes = 4

/**
 * The rows that were written or read last, in memory outside V8's heap. A new row takes the place of the oldest one. Rows
 * never change, so none is ever out of date. A row is known by its place; 0 is none.
 */
export class RowCache {
  readonly #chunkBytes: number
  readonly #maxChunks: number
  readonly #chunks: Buffer[] = []
  /** The chunk that is being filled; they are counted without end. */
  #chunk = 0
  /** Where the next row goes. Place 0 stays free. */
  #offset = 1

  /** 0 bytes: nothing is kept. */
  constructor(maxBytes: number) {
    this.#chunkBytes = Math.min(mostChunkBytes, Math.ceil(maxBytes / leastChunks))
    this.#maxChunks = maxBytes === 0 ? 0 : Math.floor(maxBytes / this.#chunkBytes)
  }

  /** Copies the row, and answers its place; 0: it is too large to be kept. */
  add(row: Buffer): number {
    const bytes = lengthBytes + row.length
    if (bytes > this.#chunkBytes / leastChunks) return 0
    if (this.#offset + bytes > this.#chunkBytes) {
      this.#chunk++
      this.#offset = 0
    }
    const index = this.#chunk % this.#maxChunks
    this.#chunks[index] ??= Buffer.allocUnsafeSlow(this.#chunkBytes)
    const chunk = this.#chunks[index] as Buffer
    const place = this.#chunk * this.#chunkBytes + this.#offset
    chunk.writeUInt32LE(row.length, this.#offset)
    chunk.set(row, this.#offset + lengthBytes)
    this.#offset += bytes
    return place
  }

  /** Whether the row that was put there is still there. */
  has(place: number): boolean {
    return place > 0 && Math.floor(place / this.#chunkBytes) > this.#chunk - this.#maxChunks
  }

  /** The length of a row that is there. */
  lengthOf(place: number): number {
    return this.#chunkOf(place).readUInt32LE(place % this.#chunkBytes)
  }

  /** Copies a row that is there. */
  copyTo(target: Buffer, at: number, place: number): void {
    const start = (place % this.#chunkBytes) + lengthBytes
    this.#chunkOf(place).copy(target, at, start, start + this.lengthOf(place))
  }

  /** A copy of a row that is there. */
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
