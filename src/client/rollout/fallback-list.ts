import { CancelSource } from '../../base/async/cancel-signal.js'
import type { PrefixSnapshot } from '../config/prefix-snapshot.js'
import type { Fallbacks, Rollout } from './rollout.js'
import { stateOf } from './state/instance-report.js'
import { isInDoubt, newestAndOldest } from './state/rollout-machine.js'
import type { RolloutRecord } from './state/rollout-record.js'

const maxFallbacks = 4

export interface FallbackOptions<Values> {
  readonly rollout: Rollout
  isSame(a: Values, b: Values): boolean
  sourceOf(values: Values): PrefixSnapshot
  /** Returns undefined if the snapshot is unusable. */
  fallbackOf(snapshot: PrefixSnapshot): Values | undefined | Promise<Values | undefined>
  /** Caches what has worked last, and what to return to if that fails after all. */
  keep(newest: PrefixSnapshot, earlier: PrefixSnapshot | undefined): void
}

/** The values that have worked on this instance or in its fleet, in the order in which to try them. */
export class FallbackList<Values> {
  readonly #options: FallbackOptions<Values>
  #list: Values[] = []
  /** The newest that have stayed healthy for a minute, or finished a job. */
  #good: Values | undefined
  /** The oldest that this process began with. */
  #inherited: Values | undefined
  /** Watches the record while there is a choice. */
  #watch: CancelSource | undefined
  #record: RolloutRecord | undefined
  #hasLost = false

  constructor(options: FallbackOptions<Values>) {
    this.#options = options
  }

  /** Whether further values have worked in the fleet, but cannot be read. */
  get hasLost(): boolean {
    return this.#hasLost
  }

  async adopt({ snapshots, good, lostRevision }: Fallbacks): Promise<void> {
    const { fallbackOf } = this.#options
    const usable = new Map<PrefixSnapshot, Values | undefined>()
    for (const each of snapshots) usable.set(each, await fallbackOf(each))
    this.#list = [...usable.values()].flatMap((each) => each ?? [])
    this.#good = good && (usable.has(good) ? usable.get(good) : await fallbackOf(good))
    this.#inherited = this.#list.at(-1)
    this.#hasLost = lostRevision !== undefined
  }

  isGood(values: Values): boolean {
    return this.#good !== undefined && this.#options.isSame(values, this.#good)
  }

  otherThan(values: Values): Values[] {
    return this.#list.filter((each) => !this.#options.isSame(each, values))
  }

  /** A program has started with these values. */
  started(values: Values): void {
    if (this.#watch !== undefined || this.otherThan(values).length < 2) return
    this.#watch = new CancelSource()
    this.#options.rollout.watch((record) => {
      this.#record = record
    }, this.#watch)
  }

  /**
   * A program is ready with these values.
   * @param spare what to return to if the list is empty, so that they are on trial like any others
   */
  add(values: Values, spare?: Values): void {
    if (spare && this.#list.length === 0) this.#list = [spare]
    const earlier = this.isGood(values) ? [] : this.otherThan(values)
    this.#list = newestAndOldest([values, ...earlier], maxFallbacks)
  }

  /** These values have worked, so the earlier ones are no longer needed. */
  settle(values: Values): void {
    this.#good = values
    this.#list = [values]
    this.stopWatching()
  }

  /** Returns the best of the others. Those that have failed on another instance come last. */
  remove(values: Values): Values | undefined {
    const rankOf = (each: Values): number => Number(this.#isInDoubt(each))
    this.#list = this.otherThan(values).sort((a, b) => rankOf(a) - rankOf(b))
    return this.#list[0]
  }

  writeCache(): void {
    const { keep, isSame, sourceOf } = this.#options
    const [newest, ...older] = this.#list
    if (newest === undefined) return
    // The last in the list need not be the oldest, because those in doubt are moved there.
    const oldest = this.#list.reduce((a, b) =>
      sourceOf(a).revision < sourceOf(b).revision ? a : b,
    )
    // One failure may be an accident, so the values that it began with stay in the cache until others are proven.
    const choices = [older.find((each) => this.isGood(each)), oldest, this.#good ?? this.#inherited]
    const earlier = this.isGood(newest)
      ? undefined
      : choices.find((each) => each && !isSame(each, newest))
    keep(sourceOf(newest), earlier && sourceOf(earlier))
  }

  stopWatching(): void {
    this.#watch?.abort(undefined)
    this.#watch = undefined
    this.#record = undefined
  }

  #isInDoubt(values: Values): boolean {
    if (this.#record === undefined || this.isGood(values)) return false
    return isInDoubt(this.#record, stateOf(this.#options.sourceOf(values)))
  }
}
