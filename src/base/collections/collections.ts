import { invariant } from '../errors/errors.js'

/** Intrusive list pointers, managed by {@link LinkedSet}. */
export interface Linked {
  linkedBefore: Linked | undefined
  linkedAfter: Linked | undefined
}

/**
 * An insertion-ordered set for items with high churn. An item can belong to only one such set at a
 * time.
 * A built-in `Set` would lengthen GC pauses: V8 rehashes it after many changes and links each old
 * table to the next, so one surviving table retains all later tables and their items. Here, a
 * deleted item holds no references.
 */
export class LinkedSet<Item extends Linked> {
  /** Sentinel node of the circular list. */
  readonly #ends: Linked = { linkedBefore: undefined, linkedAfter: undefined }
  #size = 0

  constructor() {
    this.#ends.linkedBefore = this.#ends
    this.#ends.linkedAfter = this.#ends
  }

  get size(): number {
    return this.#size
  }

  /** The oldest item. */
  get first(): Item | undefined {
    return this.#size === 0 ? undefined : (this.#ends.linkedAfter as Item)
  }

  /** Whether the item is in any LinkedSet, not necessarily this one. */
  has(item: Item): boolean {
    return item.linkedAfter !== undefined
  }

  add(item: Item): void {
    invariant(!this.has(item), 'item is already in a set')
    const last = this.#ends.linkedBefore as Linked
    item.linkedBefore = last
    item.linkedAfter = this.#ends
    last.linkedAfter = item
    this.#ends.linkedBefore = item
    this.#size += 1
  }

  /** Returns whether the item was in the set. */
  delete(item: Item): boolean {
    const { linkedBefore: before, linkedAfter: after } = item
    if (before === undefined || after === undefined) return false
    before.linkedAfter = after
    after.linkedBefore = before
    item.linkedBefore = undefined
    item.linkedAfter = undefined
    this.#size -= 1
    return true
  }

  /** Iterates over a copy, so the loop may add and delete items. */
  [Symbol.iterator](): Iterator<Item> {
    const items: Item[] = []
    let item = this.#ends.linkedAfter as Linked
    while (item !== this.#ends) {
      items.push(item as Item)
      item = item.linkedAfter as Linked
    }
    return items.values()
  }
}

/**
 * Binary search for the first index in [0, `size`) for which the monotonic predicate `holds`
 * is true. Returns `size` if there is none.
 */
export function firstIndex(size: number, holds: (index: number) => boolean): number {
  let low = 0
  let high = size
  while (low < high) {
    const middle = (low + high) >>> 1
    if (holds(middle)) high = middle
    else low = middle + 1
  }
  return low
}
