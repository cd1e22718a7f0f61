import { emptyBuffer } from '../../../base/encoding/bytes.js'
import { KeyValue } from '../../../wire/index.js'

/** Takes the place of a previous value that was not loaded. It must never be sent. */
export const withheldValue = KeyValue.fromEncoded(emptyBuffer)

/**
 * Bounds the previous values in the events of one revision. A revision is delivered whole, and a
 * small deletion can remove more than the member's memory holds.
 */
export class PreviousValues {
  readonly #maxBytes: number
  #bytes = 0

  constructor(maxBytes = Number.POSITIVE_INFINITY) {
    this.#maxBytes = maxBytes
  }

  /** The last value may overshoot, so that one of any size passes. */
  load(read: () => KeyValue | undefined): KeyValue | undefined {
    if (this.#bytes > this.#maxBytes) return withheldValue
    const previous = read()
    this.#bytes += previous?.encoded.length ?? 0
    return previous
  }
}
