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

/** A follower notices a step only after the leader has dated records by it. */
const noticeMs = 60_000
const maxPeriods = 16

/** Remembers, across restarts, when a member's clock was set back. It may have been wrong before the step, or after it. */
export class ClockSteps {
  readonly #options: ClockStepsOptions
  readonly #earlier: readonly UncertainPeriod[]
  readonly #writes = new Mutex()
  #current: UncertainPeriod | undefined
  /** The date's greatest lead over the monotonic clock. */
  #maxOffsetMs: number

  constructor(options: ClockStepsOptions) {
    const { nowMs, dateMs, stored } = options
    const startMs = dateMs()
    this.#options = options
    this.#maxOffsetMs = startMs - nowMs()
    this.#earlier = stored.map((period) => ({ ...period, untilMs: period.untilMs ?? startMs }))
    if (stored.some(({ untilMs }) => untilMs === undefined)) this.#store()
  }

  /** Resolves once every step so far is stored. */
  get idle(): Promise<unknown> {
    return this.#writes.idle
  }

  /** Returns the date, and notes a step. Call it whenever records are added, also on a follower, which may become the leader. */
  read(): number {
    const dateMs = this.#options.dateMs()
    const offsetMs = dateMs - this.#options.nowMs()
    this.#maxOffsetMs = Math.max(this.#maxOffsetMs, offsetMs)
    const behindMs = this.#maxOffsetMs - offsetMs
    const known = this.#current ?? { fromMs: Number.POSITIVE_INFINITY, behindMs: clockToleranceMs }
    if (behindMs > known.behindMs) {
      this.#current = {
        fromMs: Math.min(known.fromMs, dateMs - noticeMs),
        // The margin keeps a drifting clock from causing a write at every append.
        behindMs: behindMs + clockToleranceMs,
      }
      this.#store()
    }
    return dateMs
  }

  /** Returns the date before which records are older than `timeMs`, even if every step was wrong. */
  datedBefore(timeMs: number): number {
    const dates = this.#periods()
      .filter(({ untilMs = timeMs }) => untilMs >= timeMs)
      .map(({ fromMs, behindMs }) => Math.max(fromMs, timeMs - behindMs))
    return Math.min(timeMs, ...dates)
  }

  #periods(): UncertainPeriod[] {
    return this.#earlier.concat(this.#current ?? []).slice(-maxPeriods)
  }

  #store(): void {
    void this.#writes.run(() => this.#options.store(this.#periods()))
  }
}
