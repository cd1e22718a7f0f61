/** More than a thread has memory for at one time. */
const maxSlots = 2 ** 24
/** V8 would allocate larger integers on the heap. A record is late by one generation at most. */
const maxIds = 2 ** 30

/**
 * Finds short-lived items by ID, where a `Map` would lengthen GC pauses (see `LinkedSet`). An ID is a
 * reused array index plus a generation, so a late record never reaches the slot's next item.
 */
export class IdTable<Item extends { readonly id: number }> {
  readonly #slots: (Item | undefined)[] = []

  get(id: number): Item | undefined {
    const item = this.#slots[slotOf(id)]
    return item?.id === id ? item : undefined
  }

  add(item: Item): void {
    this.#slots[slotOf(item.id)] = item
  }

  delete(item: Item): void {
    this.#slots[slotOf(item.id)] = undefined
  }

  items(): Item[] {
    return this.#slots.filter((item) => item !== undefined)
  }
}

/** Issues the IDs for a pair of tables, one on each thread. */
export class IdSource {
  readonly #free: number[] = []
  #usedSlots = 0

  take(): number {
    return this.#free.pop() ?? this.#usedSlots++
  }

  release(id: number): void {
    this.#free.push((id + maxSlots) % maxIds)
  }
}

function slotOf(id: number): number {
  return id & (maxSlots - 1)
}
