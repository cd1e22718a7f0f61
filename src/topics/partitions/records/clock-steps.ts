import { Mutex } from '../../../base/async/mutex.js'
import { clockToleranceMs } from '../../../domain/problems/clocks.js'

/** The time from a step back of the clock to the member's next start. Its records may be younger than their dates. */
export interface UncertainPeriod {
  readonly fromMs: number
  /** Absent until that start. */
  readonly untilMs?: number | undefined
  /** The most by which the clock was behind, if the step was wrong. */
  readonly behindMs: number
}

export interface ClockStepsOptions {
  /** Monotonic. */
  readonly nowMs: () => number
  readonly dateMs: () => number
  /** The periods of earlier runs, oldest first. */
  readonly stored: readonly UncertainPeriod[]
  /** Never rejects. */
  readonly store: (periods: readonly UncertainPeriod[]) => Promise<void>
}

/** A follower's clock can step later than the leader's. */
const marginMs = 60_000
const maxPeriods = 16

/** Remembers, across restarts, when a member's clock was set back. It may have been wrong before the step, or after it. */
export class ClockSteps {
  readonly #options: ClockStepsOptions
  readonly #writes = new Mutex()
  readonly #startedAtMs: number
  #readAtMs: number
  /** The date's lead over the monotonic clock since the last step. */
  #offsetMs: number
  #maxOffsetMs: number
  #current: UncertainPeriod | undefined

  constructor(options: ClockStepsOptions) {
    this.#options = options
    this.#startedAtMs = this.#readAtMs = options.nowMs()
    this.#offsetMs = this.#maxOffsetMs = options.dateMs() - this.#startedAtMs
    const hasEnded = ({ untilMs }: UncertainPeriod, at: number) =>
      untilMs !== options.stored[at]?.untilMs
    if (this.#periods().some(hasEnded)) this.#store()
  }

  /** Resolves once every step so far is stored. */
  get idle(): Promise<unknown> {
    return this.#writes.idle
  }

  /** Returns the date, and notes a step. Call it whenever records are added, also on a follower, which may become the leader. */
  read(): number {
    const dateMs = this.#options.dateMs()
    const nowMs = this.#options.nowMs()
    if (Math.abs(dateMs - nowMs - this.#offsetMs) > clockToleranceMs) this.#step(dateMs - nowMs)
    this.#readAtMs = nowMs
    return dateMs
  }

  /** Returns the date before which records are older than `timeMs`, even if the steps were wrong. */
  datedBefore(timeMs: number): number {
    const dates = this.#periods()
      .filter(({ untilMs = timeMs }) => untilMs >= timeMs)
      .map(({ fromMs, behindMs }) => Math.max(fromMs, timeMs - behindMs))
    return Math.min(timeMs, ...dates)
  }

  #step(offsetMs: number): void {
    this.#offsetMs = offsetMs
    this.#maxOffsetMs = Math.max(this.#maxOffsetMs, offsetMs)
    const behindMs = this.#maxOffsetMs - offsetMs
    if (behindMs > clockToleranceMs) {
      // The step may have come right after the previous reading.
      const fromMs = this.#readAtMs + offsetMs - marginMs
      const known = this.#current ?? { fromMs, behindMs }
      this.#current = {
        fromMs: Math.min(known.fromMs, fromMs),
        behindMs: Math.max(known.behindMs, behindMs),
      }
    }
    if (this.#periods().length > 0) this.#store()
  }

  /** Earlier periods end by this run's start. Its date follows each later step, because the clock may have been wrong at the start too. */
  #periods(): UncertainPeriod[] {
    const startMs = this.#startedAtMs + this.#offsetMs
    const earlier = this.#options.stored.map(
      ({ untilMs = startMs, ...rest }): UncertainPeriod => ({
        ...rest,
        untilMs: Math.min(untilMs, startMs),
      }),
    )
    return earlier.concat(this.#current ?? []).slice(-maxPeriods)
  }

  #store(): void {
    void this.#writes.run(() => this.#options.store(this.#periods()))
  }
}
