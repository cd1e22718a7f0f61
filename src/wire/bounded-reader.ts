import { Reader } from './reader.js'

export interface ReadBounds {
  /** Maximum number of nested messages, across all levels. */
  readonly maxMessages: number
  /**
   * Maximum number of bytes, string, enum and int32 values, the scalar types that requests can
   * repeat.
   */
  readonly maxValues: number
  exceeded(): Error
}

/**
 * A reader for untrusted input that limits the number of elements. An empty element takes two bytes
 * on the wire and about a hundred in memory, so a size limit alone does not bound the cost.
 */
export class BoundedReader extends Reader {
  readonly #bounds: ReadBounds
  #messages = 0
  #values = 0

  constructor(bytes: Uint8Array, bounds: ReadBounds) {
    super(bytes)
    this.#bounds = bounds
  }

  override enter(): number {
    if (++this.#messages > this.#bounds.maxMessages) throw this.#bounds.exceeded()
    return super.enter()
  }

  override bytes(): Buffer {
    this.#countValue()
    return super.bytes()
  }

  override string(): string {
    this.#countValue()
    return super.string()
  }

  override int32(): number {
    this.#countValue()
    return super.int32()
  }

  #countValue(): void {
    if (++this.#values > this.#bounds.maxValues) throw this.#bounds.exceeded()
  }
}
