import type { RecordPosition } from './partition-writer.js'

interface Delivery extends RecordPosition {
  /** How often the partition had been rewound. */
  readonly rewinds: number
}

/** What a consumer without automatic commits has yielded, and so what it may commit. */
export class Deliveries {
  /** A record does not name its topic, so only its identity tells where it came from. */
  readonly #records = new WeakMap<object, Delivery>()
  readonly #rewinds = new Map<number, number>()
  /** By partition, the offset after everything that was yielded or skipped. */
  readonly nextOffsets: Map<number, number> = new Map()

  add(record: RecordPosition): void {
    const { partition, offset } = record
    this.#records.set(record, { partition, offset, rewinds: this.#rewindsOf(partition) })
  }

  /** New records will reuse the offsets of those yielded so far, which then commit nothing. */
  rewind(partition: number): void {
    this.#rewinds.set(partition, this.#rewindsOf(partition) + 1)
  }

  /** @throws TypeError unless all of `records` were added */
  offsetsAfter(records: readonly unknown[]): [partition: number, offset: number][] {
    return records.flatMap((record) => {
      const delivery = this.#records.get(record as object)
      if (delivery === undefined) {
        throw new TypeError(
          'commit() requires records that this consumer yielded: pass the same objects, not copies',
        )
      }
      const { partition, offset, rewinds } = delivery
      return rewinds === this.#rewindsOf(partition) ? [[partition, offset + 1]] : []
    })
  }

  #rewindsOf(partition: number): number {
    return this.#rewinds.get(partition) ?? 0
  }
}
