import { KeyRecords } from './key-records.js'

/**
 * The index's root node. Keys of leaf n < separator n <= keys of leaf n + 1. Separators are
 * contiguous copies, for CPU cache locality.
 */
export class Separators {
  readonly #copies = new KeyRecords()
  /** Their records, in order. */
  readonly #records: number[] = []

  /** The leaf that the key belongs in. */
  leafOf(key: Uint8Array): number {
    this.#copies.seek(key)
    let low = 0
    let high = this.#records.length
    while (low < high) {
      const middle = (low + high) >>> 1
      if (this.#copies.compare(this.#records[middle] as number) >= 0) low = middle + 1
      else high = middle
    }
    return low
  }

  /** The length of the common prefix of all possible keys of the leaf. */
  sharedBytes(leafAt: number): number {
    if (leafAt === 0 || leafAt === this.#records.length) return 0
    const records = this.#records
    return this.#copies.sharedBytes(records[leafAt - 1] as number, records[leafAt] as number)
  }

  /** Registers a new leaf after `leafAt` that starts with the key of `record`. */
  addAfter(leafAt: number, records: KeyRecords, record: number): void {
    this.#records.splice(leafAt, 0, this.#copies.copy(records, record))
  }

  /** Call after merging the next leaf into `leafAt`. */
  removeAfter(leafAt: number): void {
    for (const record of this.#records.splice(leafAt, 1)) this.#copies.remove(record)
  }
}
