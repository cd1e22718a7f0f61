import type { ByteShare } from './byte-budget.js'

/**
 * Memory for data that a request scans but does not return. The reader's share is charged only for
 * the peak, so one request must use one instance for all its scans.
 */
export class Scratch implements ByteShare {
  readonly #reader: { readonly share?: ByteShare | undefined }
  #usedBytes = 0
  #chargedBytes = 0

  constructor(reader: { readonly share?: ByteShare | undefined }) {
    this.#reader = reader
  }

  take(bytes: number): void {
    this.#usedBytes += bytes
    if (this.#usedBytes <= this.#chargedBytes) return
    this.#reader.share?.take(this.#usedBytes - this.#chargedBytes)
    this.#chargedBytes = this.#usedBytes
  }

  /** Frees all but `bytes` for reuse. */
  shrinkTo(bytes: number): void {
    this.#usedBytes = bytes
  }

  /** Frees everything. `bytes` of it are now in the response, and cannot be reused. */
  handOver(bytes: number): void {
    this.#usedBytes = 0
    this.#chargedBytes -= bytes
  }
}
