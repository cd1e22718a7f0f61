import type { Linked } from '../../base/collections/collections.js'
import type { HeapItem } from '../../base/collections/min-heap.js'
import type { ByteString } from '../../base/encoding/bytes.js'
import type { KeySet } from '../mvcc/key-set.js'
import type { TurnBudget } from './event-batch.js'
import { IntervalIndex } from './interval-index.js'
import { rangeOf, type Watcher } from './watcher.js'

/** Lookups that cost about as much as visiting a watcher. */
const lookupsPerVisit = 8
/** Lookups between yields: about a millisecond of work. */
const lookupsPerTurn = 2048

/**
 * The watchers of one stream that need the same revision next. They advance together: only those
 * with events in a chunk are visited.
 */
export class Cohort implements HeapItem, Linked {
  /** The members' next revision. Their own `nextRevision` is set only when they are visited. */
  rank = 0
  place = -1
  linkedBefore: Linked | undefined
  linkedAfter: Linked | undefined
  readonly members = new Set<Watcher>()
  /** Members to visit for the next chunk, whatever their keys. */
  newcomers: Set<Watcher> | undefined
  /** The number of moves between cohorts when the last member moved here. */
  joinedAt = 0
  /** Has the keys of every member. Weak, so that stalled streams do not each retain a large set. */
  #within: WeakRef<KeySet> | undefined
  /** The member that last failed {@link isWithin}. */
  #outsider: Watcher | undefined

  add(watcher: Watcher): void {
    this.members.add(watcher)
    if (this.#within?.deref()?.covers(rangeOf(watcher)) === false) this.#within = undefined
  }

  /** Whether `keys`, which must not change, has the keys of every member. Cheap if repeated. */
  isWithin(keys: KeySet): boolean {
    if (this.#within?.deref() === keys) return true
    const outsider = this.#outsider
    if (outsider && this.members.has(outsider) && !keys.covers(rangeOf(outsider))) return false
    for (const watcher of this.members) {
      if (keys.covers(rangeOf(watcher))) continue
      this.#outsider = watcher
      return false
    }
    if (this.members.size > 1) this.#within = new WeakRef(keys)
    return true
  }
}

/** What is known about the watchers of one chunk's keys. */
interface Search {
  /** The lookups that a search is expected to take. */
  cost: number
  /** The cost of visiting all members instead, in lookups, since the last search. */
  forgone: number
  /** The number of moves between cohorts when `found` was collected. */
  at: number
  found: Map<Cohort, Watcher[]>
}

/** Tracks each watcher's cohort, and finds the members that have events in a chunk. */
export class Cohorts {
  readonly #cohorts = new Map<Watcher, Cohort>()
  readonly #index = new IntervalIndex<Watcher>()
  readonly #searches = new WeakMap<readonly ByteString[], Search>()
  #moves = 0

  /** The number of watchers. */
  get size(): number {
    return this.#cohorts.size
  }

  get watchers(): Iterable<Watcher> {
    return this.#cohorts.keys()
  }

  add(watcher: Watcher, cohort: Cohort): void {
    this.#index.add(watcher)
    this.#cohorts.set(watcher, cohort)
    cohort.add(watcher)
    cohort.newcomers ??= new Set()
    cohort.newcomers.add(watcher)
  }

  /** Returns the cohort that the watcher left. */
  delete(watcher: Watcher): Cohort | undefined {
    const left = this.#leave(watcher)
    this.#cohorts.delete(watcher)
    this.#index.delete(watcher)
    return left
  }

  move(watcher: Watcher, cohort: Cohort): void {
    this.#leave(watcher)
    this.#cohorts.set(watcher, cohort)
    cohort.add(watcher)
    cohort.joinedAt = ++this.#moves
  }

  /**
   * Returns the members to visit for a chunk with these keys. One search serves all cohorts, and is
   * made once it is cheaper than visiting every member. The caller must move or delete each watcher
   * before it continues.
   */
  async candidates(
    cohort: Cohort,
    keys: readonly ByteString[],
    budget: TurnBudget,
  ): Promise<Iterable<Watcher>> {
    const search = this.#searches.get(keys) ?? {
      cost: keys.length,
      forgone: 0,
      at: -1,
      found: new Map(),
    }
    this.#searches.set(keys, search)
    if (search.at < cohort.joinedAt) {
      search.forgone += cohort.members.size * lookupsPerVisit
      if (search.forgone >= search.cost) await this.#search(search, keys, budget)
    }
    if (search.at < cohort.joinedAt) return cohort.members
    return remaining(cohort, search.found.get(cohort) ?? [])
  }

  async #search(search: Search, keys: readonly ByteString[], budget: TurnBudget): Promise<void> {
    const groups = new Set<ReadonlySet<Watcher>>()
    let lookups = 0
    let matches = 0
    for (const key of keys) {
      const matched = this.#index.groupsOf(key)
      // Among many overlapping ranges, a search costs more than it saves.
      matches += matched.length
      if (matches > lookupsPerVisit * search.forgone) {
        search.cost = matches
        return
      }
      for (const { members } of matched) groups.add(members)
      if (++lookups % lookupsPerTurn === 0) await budget.nextTurn()
    }
    search.cost = keys.length
    for (const { size } of groups) search.cost += size
    if (search.forgone < search.cost) return
    const found = new Map<Cohort, Watcher[]>()
    for (const members of groups) {
      for (const watcher of members) {
        const cohort = this.#cohorts.get(watcher) as Cohort
        const known = found.get(cohort)
        if (known === undefined) found.set(cohort, [watcher])
        else known.push(watcher)
        if (++lookups % lookupsPerTurn === 0) await budget.nextTurn()
      }
    }
    for (const watchers of found.values()) watchers.reverse()
    Object.assign(search, { found, forgone: 0, at: this.#moves })
  }

  #leave(watcher: Watcher): Cohort | undefined {
    const cohort = this.#cohorts.get(watcher)
    cohort?.members.delete(watcher)
    cohort?.newcomers?.delete(watcher)
    return cohort
  }
}

/** Consumes `found` from its end, so that an interrupted step can be continued. */
function* remaining(cohort: Cohort, found: Watcher[]): Iterable<Watcher> {
  yield* cohort.newcomers ?? []
  for (let watcher = found.at(-1); watcher !== undefined; watcher = found.at(-1)) {
    if (cohort.members.has(watcher)) yield watcher
    found.pop()
  }
}
