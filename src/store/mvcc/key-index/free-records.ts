/**
 * The heads of the free lists of records: one list per record size and segment, so that the lists
 * of an empty segment can be dropped without walking them.
 */
export class FreeRecords {
  /** By size in units, then by segment. */
  readonly #heads = new Map<number, Map<number, number>>()

  /** Returns the head of any list for this size, or 0 if there is none. */
  any(units: number): number {
    return this.#heads.get(units)?.values().next().value ?? 0
  }

  /** Makes `record` the head of a list, or empties the list if it is 0. Returns the previous head. */
  replace(units: number, segment: number, record: number): number {
    const heads = this.#heads.get(units) ?? new Map<number, number>()
    const previous = heads.get(segment) ?? 0
    if (record === 0) heads.delete(segment)
    else heads.set(segment, record)
    if (heads.size === 0) this.#heads.delete(units)
    else this.#heads.set(units, heads)
    return previous
  }

  dropSegment(segment: number): void {
    for (const units of this.#heads.keys()) this.replace(units, segment, 0)
  }
}
