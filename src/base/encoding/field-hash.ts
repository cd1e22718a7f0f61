import { createHash } from 'node:crypto'
import type { ByteString } from './byte-string.js'

/** Stands in for the length of an absent field. */
const absent = 0xffff_ffff

/**
 * A SHA-256 of fields, each preceded by its length (4 bytes, big-endian). Digests decide the outcome
 * of log entries, so the layout must never change.
 */
export class FieldHash {
  readonly #hash = createHash('sha256')
  readonly #word = Buffer.alloc(4)

  addCount(count: number): this {
    this.#word.writeUInt32BE(count)
    this.#hash.update(this.#word)
    return this
  }

  add(field: ByteString | undefined): this {
    this.addCount(field?.length ?? absent)
    if (field !== undefined) this.#hash.update(field, 'latin1')
    return this
  }

  digest(): Buffer {
    return this.#hash.digest()
  }
}
