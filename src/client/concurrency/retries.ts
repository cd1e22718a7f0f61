import {
  type CancelSignal,
  CancelSource,
  readCanceledError,
} from '../../base/async/cancel-signal.js'
import { isTemporary } from '../../base/errors/error-kinds.js'
import { hasCode, type MetastoreError } from '../../base/errors/errors.js'
import { systemRandom } from '../../base/random.js'
import { type Backoff, backoffMs } from '../../base/time/backoff.js'
import { type Clock, pause } from '../../base/time/clock.js'

export interface RetryOptions {
  readonly clock: Clock
  /** Decides which errors are retried. Defaults to {@link isWorthRetrying}. */
  readonly mayRetry?: ((error: unknown) => boolean) | undefined
  /** If this returns false, errors are final, so that a wrong address is reported. */
  readonly wasReached?: (() => boolean) | undefined
  /** Receives each error that is retried. */
  readonly onRetry?: ((error: MetastoreError) => void) | undefined
}

/** How one kind of operation waits between its attempts. */
export interface RetryPolicy {
  /** Exponential with jitter, or a function of the number of earlier retries. */
  readonly backoff: Backoff | ((retries: number) => number)
  /** The backoff starts over after an attempt that lasted longer than this. By default, never. */
  readonly resetAfterMs?: number
  /** Returns what to throw if the signal aborts a wait. Defaults to the error of a canceled read. */
  readonly abortError?: (reason: unknown, lastError: unknown) => unknown
}

const defaultPolicy: RetryPolicy = { backoff: { firstMs: 50, maxMs: 1000 }, resetAfterMs: 1000 }

/** Whether an idempotent request is worth repeating after the connection has given up on it. */
export function isWorthRetrying(error: unknown): boolean {
  // Only an embedded server's `server-stopped` gets this far, and that server does not come back.
  return isTemporary(error) && !hasCode(error, 'server-stopped')
}

/**
 * Counts and paces the retries of one operation or long-lived object. {@link run} is the whole loop.
 * A caller that does more between attempts calls {@link after}, {@link wait} or {@link pause}.
 */
export class Retries {
  readonly #options: RetryOptions
  readonly #signal: CancelSignal
  readonly #policy: RetryPolicy
  #count = 0
  #startMs: number

  constructor(
    options: RetryOptions,
    signal: CancelSignal = new CancelSource(),
    policy: RetryPolicy = defaultPolicy,
  ) {
    this.#options = options
    this.#signal = signal
    this.#policy = policy
    this.#startMs = options.clock.nowMs()
  }

  /** The number of retries since the backoff started over. */
  get count(): number {
    return this.#count
  }

  /** Starts the backoff over. */
  reset(): void {
    this.#count = 0
  }

  /** Repeats `attempt`, which must be idempotent, until it succeeds. Passes it {@link count}. */
  async run<T>(attempt: (retries: number) => Promise<T>): Promise<T> {
    for (;;) {
      try {
        return await attempt(this.#count)
      } catch (error) {
        await this.after(error)
      }
    }
  }

  /** Waits for the next attempt, or throws `error` if there should be none. */
  async after(error: unknown): Promise<void> {
    const { mayRetry = isWorthRetrying } = this.#options
    if (this.#signal.aborted || !mayRetry(error) || this.#options.wasReached?.() === false) {
      throw error
    }
    this.#options.onRetry?.(error as MetastoreError)
    await this.wait(error)
  }

  /** Waits for the next attempt. Throws the policy's `abortError` if the signal aborts. */
  async wait(lastError?: unknown): Promise<void> {
    await this.pause()
    if (!this.#signal.aborted) return
    const { reason } = this.#signal
    const { abortError } = this.#policy
    throw abortError === undefined ? readCanceledError(reason) : abortError(reason, lastError)
  }

  /** Waits for the next attempt, or until `signal` aborts. Never throws. */
  async pause(signal: CancelSignal = this.#signal): Promise<void> {
    const { clock } = this.#options
    const { backoff, resetAfterMs = Number.POSITIVE_INFINITY } = this.#policy
    if (clock.nowMs() - this.#startMs > resetAfterMs) this.reset()
    const retries = this.#count++
    const delayMs =
      typeof backoff === 'function' ? backoff(retries) : backoffMs(backoff, retries, systemRandom)
    await pause(clock, delayMs, signal)
    this.#startMs = clock.nowMs()
  }
}
