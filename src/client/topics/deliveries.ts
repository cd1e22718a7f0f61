import type { RecordPosition } from './partition-writer.js'
import type { Position } from './position.js'

interface Delivery {
  readonly partition: number
  /** What committing the record stores. */
  readonly next: Position
  /** How often the partition had been rewound. */
  readonly rewinds: number
}

/** What a named consumer has yielded, and so what it may commit. */
export class Deliveries {
  /** A record does not name its topic, so only its identity tells where it came from. */
  readonly #records = new WeakMap<object, Delivery>()
  /** By partition, where each rewind went. */
  readonly #rewinds = new Map<number, readonly Position[]>()
  /** By partition, the position after everything that was yielded or skipped. */
  readonly nextPositions: Map<number, Position> = new Map()

  add(record: RecordPosition, next: Position): void {
    const { partition } = record
    this.#records.set(record, { partition, next, rewinds: this.#rewindsOf(partition).length })
  }

  /** The records from `to` on are read again, so those yielded so far commit only up to there. */
  rewind(partition: number, to: Position): void {
    this.#rewinds.set(partition, [...this.#rewindsOf(partition), to])
    this.nextPositions.set(partition, to)
  }

  /** @throws TypeError unless all of `records` were added */
  positionsAfter(records: readonly unknown[]): [partition: number, next: Position][] {
    return records.map((record) => {
      const delivery = this.#records.get(record as object)
      if (delivery === undefined) {
        throw new TypeError(
          'commit() requires records that this consumer yielded: pass the same objects, not copies',
        )
      }
      const { partition, next, rewinds } = delivery
      const limits = this.#rewindsOf(partition).slice(rewinds)
      return [partition, limits.reduce((low, to) => (to.offset < low.offset ? to : low), next)]
    })
  }

  #rewindsOf(partition: number): readonly Position[] {
    return this.#rewinds.get(partition) ?? []
  }
}
