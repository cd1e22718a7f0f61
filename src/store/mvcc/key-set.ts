import { type ByteString, toByteString } from '../../base/encoding/bytes.js'

/** The keys in [start, end). Unbounded if `end` is undefined. */
export interface KeyRange {
  readonly start: ByteString
  readonly end: ByteString | undefined
}

/**
 * Reads the range of a request as etcd does: an empty `range_end` means one key, and a single zero byte means all
 * keys from `key` on.
 */
export function keysOf(key: Uint8Array, rangeEnd: Uint8Array): KeyRange {
  const start = toByteString(key)
  if (rangeEnd.length === 0) return singleKey(start)
  const isOpen = rangeEnd.length === 1 && rangeEnd[0] === 0
  return { start, end: isOpen ? undefined : toByteString(rangeEnd) }
}

export function singleKey(key: ByteString): KeyRange {
  return { start: key, end: `${key}\x00` }
}

/** A set of key ranges. Adjacent ranges are merged: [a, b) and [b, c) become [a, c). */
export class KeySet {
  /** Sorted, disjoint and non-adjacent. */
  #ranges: KeyRange[] = []

  constructor(ranges: readonly KeyRange[] = []) {
    for (const range of ranges) this.add(range)
  }

  get ranges(): readonly KeyRange[] {
    return this.#ranges
  }

  /** A reversed range is empty. */
  add({ start, end }: KeyRange): void {
    if (!isBefore(start, end)) return
    const ranges = this.#ranges
    const below = this.#countUpTo(start)
    const before = ranges[below - 1]
    const joinsBefore = before !== undefined && reaches(before, start)
    const from = joinsBefore ? below - 1 : below
    const to = end === undefined ? ranges.length : this.#countUpTo(end)
    const last = ranges[to - 1]
    ranges.splice(from, to - from, {
      start: joinsBefore ? before.start : start,
      end: last !== undefined && reaches(last, end) ? last.end : end,
    })
  }

  /** Moves all keys of `other` into this set. To save time, only the ranges of the smaller set are copied. */
  takeAll(other: KeySet): void {
    const isOtherLarger = other.#ranges.length > this.#ranges.length
    const fewer = isOtherLarger ? this.#ranges : other.#ranges
    if (isOtherLarger) this.#ranges = other.#ranges
    other.#ranges = []
    for (const range of fewer) this.add(range)
  }

  has(key: ByteString): boolean {
    const range = this.#ranges[this.#countUpTo(key) - 1]
    return range !== undefined && isBefore(key, range.end)
  }

  /**
   * Whether every key in the range is in the set. As in etcd, an empty range is covered if its
   * start is.
   */
  covers({ start, end }: KeyRange): boolean {
    const range = this.#ranges[this.#countUpTo(start) - 1]
    if (range === undefined) return false
    return isBefore(start, range.end) && reaches(range, end)
  }

  /** Whether any key of the range is in the set. */
  overlaps({ start, end }: KeyRange): boolean {
    if (!isBefore(start, end)) return false
    const next = this.#ranges[this.#countUpTo(start)]
    return this.has(start) || (next !== undefined && isBefore(next.start, end))
  }

  /** The keys that are in both sets, in order. */
  *intersect(other: KeySet): Generator<KeyRange, void> {
    for (const { start, end } of this.#ranges) {
      for (let at = Math.max(other.#countUpTo(start) - 1, 0); ; at++) {
        const range = other.#ranges[at]
        if (range === undefined || !isBefore(range.start, end)) break
        const shared = {
          start: isBefore(start, range.start) ? range.start : start,
          end: reaches(range, end) ? end : range.end,
        }
        if (isBefore(shared.start, shared.end)) yield shared
      }
    }
  }

  /** The number of ranges that begin at or before `start`. */
  #countUpTo(start: ByteString): number {
    let low = 0
    let high = this.#ranges.length
    while (low < high) {
      const middle = (low + high) >>> 1
      if ((this.#ranges[middle] as KeyRange).start <= start) low = middle + 1
      else high = middle
    }
    return low
  }
}

/** Whether the range extends at least to `place`. Undefined means the end of the keyspace. */
function reaches({ end }: KeyRange, place: ByteString | undefined): boolean {
  return end === undefined || (place !== undefined && place <= end)
}

function isBefore(key: ByteString, end: ByteString | undefined): boolean {
  return end === undefined || key < end
}
