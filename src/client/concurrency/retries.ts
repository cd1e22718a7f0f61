import { type CancelSignal, CancelSource, readCanceledError } from '../../base/cancel-signal.js'
import { isTemporary } from '../../base/errors/error-kinds.js'
import { hasCode, type MetastoreError } from '../../base/errors/errors.js'
import { systemRandom } from '../../base/random.js'
import { backoffMs } from '../../base/time/backoff.js'
import { type Clock, pause } from '../../base/time/clock.js'

const backoff = { firstMs: 50, maxMs: 1000 }

export interface RetryOptions {
  readonly clock: Clock
  /** If this returns false, errors are final, so that a wrong address is reported. */
  readonly wasReached?: (() => boolean) | undefined
  /** Receives each error that is retried. */
  readonly onRetry?: ((error: MetastoreError) => void) | undefined
}

/** Paces the retries of one long-lived object. */
export class Retries {
  readonly #options: RetryOptions
  readonly #signal: CancelSignal
  #count = 0
  #startMs: number

  constructor(options: RetryOptions, signal: CancelSignal = new CancelSource()) {
    this.#options = options
    this.#signal = signal
    this.#startMs = options.clock.nowMs()
  }

  /** Repeats `attempt` until it succeeds. It must be idempotent. */
  async run<T>(attempt: () => Promise<T>): Promise<T> {
    for (;;) {
      try {
        return await attempt()
      } catch (error) {
        await this.after(error)
      }
    }
  }

  /** Waits for the next attempt, or throws `error` if there should be none. */
  async after(error: unknown): Promise<void> {
    // Only an embedded server reports `server-stopped` here. The network client fails over.
    const isFinal = !isTemporary(error) || hasCode(error, 'server-stopped')
    if (isFinal || this.#signal.aborted || this.#options.wasReached?.() === false) throw error
    this.#options.onRetry?.(error as MetastoreError)
    await this.wait()
  }

  /** @throws MetastoreError if the signal aborts */
  async wait(): Promise<void> {
    const { clock } = this.#options
    if (clock.nowMs() - this.#startMs > backoff.maxMs) this.#count = 0
    await pause(clock, backoffMs(backoff, this.#count++, systemRandom), this.#signal)
    if (this.#signal.aborted) throw readCanceledError(this.#signal.reason)
    this.#startMs = clock.nowMs()
  }
}
