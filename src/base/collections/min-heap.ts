export interface HeapItem {
  /** Lower ranks come first. Only the heap modifies this while the item is queued. */
  rank: number
  /** Index in the heap, or -1 if not queued. */
  place: number
}

/** A binary min-heap that supports removing any item. */
export class MinHeap<Item extends HeapItem> {
  #heap: Item[] = []

  get size(): number {
    return this.#heap.length
  }

  /** Returns the item of lowest rank, or undefined if the heap is empty. */
  first(): Item | undefined {
    return this.#heap[0]
  }

  /** `item` must not be queued. */
  add(item: Item, rank: number): void {
    item.rank = rank
    item.place = this.#heap.length
    this.#heap.push(item)
    this.#rise(item)
  }

  /** `item` must be queued, and `rank` must not be below its current one. */
  raise(item: Item, rank: number): void {
    item.rank = rank
    this.#sink(item)
  }

  /** No-op if the item is not queued. */
  remove(item: Item): void {
    const { place } = item
    if (place < 0) return
    item.place = -1
    const last = this.#heap.pop()
    if (last === undefined || last === item) return
    this.#put(last, place)
    this.#rise(last)
    this.#sink(last)
  }

  /** Replaces all items in linear time. Their `rank` must be set. */
  rebuild(items: Iterable<Item>): void {
    this.clear()
    for (const item of items) {
      item.place = this.#heap.length
      this.#heap.push(item)
    }
    for (let place = (this.#heap.length >>> 1) - 1; place >= 0; place--) this.#sink(this.#at(place))
  }

  clear(): void {
    for (const item of this.#heap) item.place = -1
    this.#heap = []
  }

  #rise(item: Item): void {
    let { place } = item
    while (place > 0) {
      const parentPlace = (place - 1) >>> 1
      const parent = this.#at(parentPlace)
      if (parent.rank <= item.rank) break
      this.#put(parent, place)
      place = parentPlace
    }
    this.#put(item, place)
  }

  #sink(item: Item): void {
    let { place } = item
    for (;;) {
      const leftPlace = 2 * place + 1
      if (leftPlace >= this.#heap.length) break
      const rightPlace = leftPlace + 1
      const isRight =
        rightPlace < this.#heap.length && this.#at(rightPlace).rank < this.#at(leftPlace).rank
      const child = this.#at(isRight ? rightPlace : leftPlace)
      if (child.rank >= item.rank) break
      const childPlace = child.place
      this.#put(child, place)
      place = childPlace
    }
    this.#put(item, place)
  }

  #put(item: Item, place: number): void {
    this.#heap[place] = item
    item.place = place
  }

  #at(place: number): Item {
    return this.#heap[place] as Item
  }
}
