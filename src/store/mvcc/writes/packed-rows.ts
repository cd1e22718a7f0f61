import { emptyBuffer } from '../../../base/encoding/bytes.js'
import { Slabs } from '../slabs.js'

const blockBytes = 256 * 1024

/**
 * Holds the rows of one very large write in {@link Slabs}. They all live until it is committed, and
 * as small buffers they would grow malloc's heap for good.
 */
export class PackedRows {
  readonly #slabs = new Slabs()
  #block: Buffer = emptyBuffer
  #usedBytes = 0

  copy(row: Buffer): Buffer {
    if (this.#usedBytes + row.length > this.#block.length) {
      this.#block = this.#slabs.take(Math.max(blockBytes, row.length), Number.POSITIVE_INFINITY)
      this.#usedBytes = 0
    }
    const start = this.#usedBytes
    this.#block.set(row, start)
    this.#usedBytes += row.length
    return this.#block.subarray(start, this.#usedBytes)
  }
}
