import type { RecordPosition } from './partition-writer.js'

/** An offset, and the checksum of the record before it if that is known. */
interface NextOffset {
  readonly offset: number
  readonly checksum: number | undefined
}

interface Delivery extends RecordPosition, Pick<NextOffset, 'checksum'> {
  /** How often the partition had been rewound. */
  readonly rewinds: number
}

/** What a consumer without automatic commits has yielded, and so what it may commit. */
export class Deliveries {
  /** A record does not name its topic, so only its identity tells where it came from. */
  readonly #records = new WeakMap<object, Delivery>()
  readonly #rewinds = new Map<number, number>()
  /** By partition, the offset after everything that was yielded or skipped. */
  readonly nextOffsets: Map<number, NextOffset> = new Map()

  add(record: RecordPosition, checksum: number | undefined): void {
    const { partition, offset } = record
    this.#records.set(record, { partition, offset, checksum, rewinds: this.#rewindsOf(partition) })
  }

  /** New records will reuse the offsets of those yielded so far, which then commit nothing. */
  rewind(partition: number): void {
    this.#rewinds.set(partition, this.#rewindsOf(partition) + 1)
  }

  /** @throws TypeError unless all of `records` were added */
  offsetsAfter(records: readonly unknown[]): [partition: number, next: NextOffset][] {
    return records.flatMap((record) => {
      const delivery = this.#records.get(record as object)
      if (delivery === undefined) {
        throw new TypeError(
          'commit() requires records that this consumer yielded: pass the same objects, not copies',
        )
      }
      const { partition, offset, checksum, rewinds } = delivery
      return rewinds === this.#rewindsOf(partition)
        ? [[partition, { offset: offset + 1, checksum }]]
        : []
    })
  }

  #rewindsOf(partition: number): number {
    return this.#rewinds.get(partition) ?? 0
  }
}
