import { EntryQueue } from './entry-queue.js'

/** One double followed by two words. */
const unitsPerTombstone = 2
const mainUnit = 0
const subWord = 2
const recordWord = 3

/** Key deletions in revision order, kept until they are compacted. */
export class Tombstones {
  readonly #queue = new EntryQueue(unitsPerTombstone)
  /** The oldest unswept tombstone. */
  #unswept = 1

  add(record: number, main: number, sub: number): void {
    const tombstone = this.#queue.add()
    this.#queue.setNumber(tombstone, mainUnit, main)
    this.#queue.setWord(tombstone, subWord, sub)
    this.#queue.setWord(tombstone, recordWord, record)
  }

  get size(): number {
    return this.#queue.end - this.#queue.first
  }

  /** The number of the oldest tombstone. */
  get first(): number {
    return this.#queue.first
  }

  /**
   * Visits tombstones from number `from` up to `revision`. If `visit` returns false, stops and
   * returns that tombstone's number.
   */
  visitFrom(
    from: number,
    revision: number,
    visit: (record: number, main: number, sub: number) => boolean,
  ): number | undefined {
    const { end } = this.#queue
    for (let next = from; next < end && this.#main(next) <= revision; next++) {
      let shouldContinue = true
      this.#visit(next, (record, main, sub) => {
        shouldContinue = visit(record, main, sub)
      })
      if (!shouldContinue) return next
    }
    return undefined
  }

  /** The number of the first deletion after `revision`. */
  endAt(revision: number): number {
    let low = this.#queue.first
    let high = this.#queue.end
    while (low < high) {
      const middle = Math.floor((low + high) / 2)
      if (this.#main(middle) <= revision) low = middle + 1
      else high = middle
    }
    return low
  }

  /** Whether the key of `record` was deleted at revision `main`. */
  has(record: number, main: number): boolean {
    const { first, end } = this.#queue
    for (let next = first; next < end && this.#main(next) <= main; next++) {
      if (this.#queue.word(next, recordWord) === record && this.#main(next) === main) return true
    }
    return false
  }

  /** Visits up to `limit` unswept tombstones older than `revision`, oldest first. */
  sweep(
    revision: number,
    limit: number,
    visit: (record: number, main: number, sub: number) => void,
  ): void {
    for (let count = 0; count < limit && this.canSweep(revision); count++) {
      this.#visit(this.#unswept++, visit)
    }
  }

  canSweep(revision: number): boolean {
    return this.#unswept < this.#queue.end && this.#main(this.#unswept) < revision
  }

  /** Visits and discards up to `limit` swept tombstones older than `revision`. */
  forget(
    revision: number,
    limit: number,
    visit: (record: number, main: number, sub: number) => void,
  ): void {
    for (let count = 0; count < limit && this.canForget(revision); count++) {
      this.#visit(this.#queue.first, visit)
      this.#queue.shift()
    }
  }

  canForget(revision: number): boolean {
    const { first } = this.#queue
    return first < this.#unswept && this.#main(first) < revision
  }

  #visit(tombstone: number, visit: (record: number, main: number, sub: number) => void): void {
    const queue = this.#queue
    visit(queue.word(tombstone, recordWord), this.#main(tombstone), queue.word(tombstone, subWord))
  }

  #main(tombstone: number): number {
    return this.#queue.number(tombstone, mainUnit)
  }
}
