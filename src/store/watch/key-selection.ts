import { KeySet } from '../mvcc/key-set.js'
import { sortInTurns } from '../mvcc/reads/sort.js'
import { runSteps } from '../mvcc/steps.js'
import type { Cohorts } from './cohort.js'
import type { TurnBudget } from './event-batch.js'
import { compareKeys } from './interval-index.js'
import type { Step } from './unsynced-queue.js'
import { rangeOf } from './watcher.js'

/** About a millisecond of merging, which any replay can afford. */
const rangesPerTurn = 1024
/** Bytes that cost as much to read as one more event. */
const bytesPerEvent = 4096

/**
 * Chooses the keys to read for a step. They include those of other watchers that can share the
 * read, but not of paused streams, so that a stalled client slows nobody down.
 *
 * Merging the ranges of many watchers costs more than a read, so it is amortized: each event read
 * pays for one range. Both the merging per event and the unwanted events per watcher stay constant.
 */
export class KeySelection {
  readonly #cohorts: Cohorts
  #keys: KeySet | undefined
  /** Events read since the last merge. */
  #credit = 0

  constructor(cohorts: Cohorts) {
    this.#cohorts = cohorts
  }

  /** Returns keys that include those of the cohort's current members, or undefined for all. */
  async keysFor({ backlog, cohort }: Step, budget: TurnBudget): Promise<KeySet | undefined> {
    const isLive = backlog.lane === 'live'
    const [first] = cohort.members
    // Streams that flow control paused briefly resume one by one, and share a read of all keys.
    if (isLive && !first?.mergesRevisions) return undefined
    // Live watchers usually need just one short read, so they do not merge in advance.
    if (this.#cohorts.size > (isLive ? 0 : rangesPerTurn) + this.#credit) {
      return this.#keys !== undefined && cohort.isWithin(this.#keys) ? this.#keys : undefined
    }
    this.#credit = 0
    this.#keys = await this.#merge(() => budget.nextTurn())
    return this.#keys
  }

  /** Call after each read. */
  countRead(events: number, bytes: number): void {
    this.#credit += events + bytes / bytesPerEvent
  }

  /** Call when no watchers are left. */
  clear(): void {
    this.#keys = undefined
    this.#credit = 0
  }

  async #merge(pause: () => Promise<void>): Promise<KeySet> {
    const ranges = [...this.#cohorts.watchers].filter(({ stream }) => !stream.paused).map(rangeOf)
    // In sorted order, adding a range moves no other.
    const sorting = sortInTurns(
      ranges,
      (left, right) => compareKeys(left.start, right.start),
      pause,
    )
    const keys = new KeySet()
    let count = 0
    for (const range of await runSteps(sorting)) {
      keys.add(range)
      if (++count % rangesPerTurn === 0) await pause()
    }
    return keys
  }
}
