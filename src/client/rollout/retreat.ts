import { CancelSource } from '../../base/async/cancel-signal.js'
import type { Clock, Timer } from '../../base/time/clock.js'
import type { Rollout } from './rollout.js'

/** By how much the last good values may start more slowly than before, and still show that they work. */
const slackMs = 3000

export interface RetreatOptions {
  readonly clock: Clock
  readonly rollout: Rollout
  /** The last good values pass at once, or a liveness probe may be cutting this short. */
  onBlamed(): void
  /** The change's attempts need not stay open any longer. It is called once, and last. */
  onAnswered(): void
}

/** A return to the last good values without a verdict, to see whether their probes fail too. It holds the turns. */
export class Retreat {
  readonly #options: RetreatOptions
  readonly #ended = new CancelSource()
  readonly #answered = new CancelSource()
  #timer: Timer | undefined

  constructor(options: RetreatOptions) {
    this.#options = options
    options.rollout.mark('turns', this.#answered)
  }

  /** @param usualMs how long these values took to pass a probe before */
  started(usualMs: number | undefined): void {
    this.#timer?.cancel()
    if (usualMs === undefined || !this.#isOpen) return
    this.#timer = this.#options.clock.schedule(usualMs + slackMs, () => this.fail())
  }

  /** The last good values fail too. The fleet sees an outage until {@link end}. */
  fail(): void {
    if (this.#isOpen) this.#options.rollout.mark('down', this.#ended)
    this.#answer()
  }

  end(outcome?: 'passed' | 'stopped'): void {
    if (this.#isOpen && outcome) this.#options.onBlamed()
    this.#answer()
    this.#ended.abort(undefined)
    this.#options.rollout.endRetreat()
  }

  get #isOpen(): boolean {
    return !this.#answered.aborted
  }

  #answer(): void {
    if (this.#isOpen) this.#options.onAnswered()
    this.#answered.abort(undefined)
    this.#timer?.cancel()
  }
}
