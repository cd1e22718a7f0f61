import type { KeyValue } from '../../wire/index.js'

/** How many runs of the mirror's revisions, and how many revisions of other clients, are remembered. */
const defaultCapacity = 100_000

/** Tells the revisions at which a mirror wrote the destination's keys from those of other clients. */
export class OwnWrites {
  readonly #capacity: number
  /** The mirror's consecutive revisions after `#condensed`, in order. */
  #runs: { readonly first: number; last: number }[] = []
  /** Up to this revision, a key that still exists is the mirror's unless `#foreign` has its revision. */
  #condensed = 0
  #foreign = new Set<number>()

  constructor(capacity = defaultCapacity) {
    this.#capacity = capacity
  }

  get latest(): number {
    return this.#runs.at(-1)?.last ?? this.#condensed
  }

  /** Each write of another client starts a run, even if it is outside the mirrored range. */
  get needsCondensing(): boolean {
    return this.#runs.length >= this.#capacity
  }

  /** Counts every write up to `revision` as the mirror's. Call before its first write. */
  adopt(revision: number): void {
    this.#condensed = revision
  }

  add(revision: number): void {
    const run = this.#runs.at(-1)
    if (run !== undefined && revision <= run.last + 1) run.last = revision
    else this.#runs.push({ first: revision, last: revision })
  }

  /** @param revision The mod revision of a key that the destination has in the mirrored range. */
  has(revision: number): boolean {
    if (revision <= this.#condensed) return !this.#foreign.has(revision)
    let low = 0
    let high = this.#runs.length
    while (low < high) {
      const middle = (low + high) >> 1
      if ((this.#runs[middle]?.last ?? 0) < revision) low = middle + 1
      else high = middle
    }
    return (this.#runs[low]?.first ?? Number.POSITIVE_INFINITY) <= revision
  }

  /**
   * Replaces the runs with the other clients' revisions among `keys`, which are all keys in the range.
   * If those are too many, it changes nothing and returns one of their keys.
   */
  async condense(keys: AsyncIterable<KeyValue>): Promise<Buffer | undefined> {
    const foreign = new Set<number>()
    for await (const { key, modRevision } of keys) {
      if (!this.has(modRevision)) foreign.add(modRevision)
      if (foreign.size > this.#capacity) return key
    }
    this.#condensed = this.latest
    this.#foreign = foreign
    this.#runs = []
    return undefined
  }
}
