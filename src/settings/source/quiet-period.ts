import type { Clock, Timer } from '../../base/time/clock.js'

/** A burst of writes, such as an import in several transactions, counts as one change. */
const quietPeriodMs = 500

/** Changes that never pause are still acted on this often. */
const maxQuietWaitMs = 5000

/** A debounce with an upper bound. */
export class QuietPeriod {
  readonly #clock: Clock
  readonly #onQuiet: () => void
  #timer: Timer | undefined
  #deadlineMs = 0

  constructor(clock: Clock, onQuiet: () => void) {
    this.#clock = clock
    this.#onQuiet = onQuiet
  }

  /** Records a change. `onQuiet` follows `quietPeriodMs` after the last one of a burst. */
  touch(): void {
    const nowMs = this.#clock.nowMs()
    if (this.#timer === undefined) this.#deadlineMs = nowMs + maxQuietWaitMs
    this.#timer?.cancel()
    const delayMs = Math.max(0, Math.min(quietPeriodMs, this.#deadlineMs - nowMs))
    this.#timer = this.#clock.schedule(delayMs, () => {
      this.#timer = undefined
      this.#onQuiet()
    })
  }

  /** Forgets the pending changes. */
  cancel(): void {
    this.#timer?.cancel()
    this.#timer = undefined
  }
}
