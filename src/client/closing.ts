import { type CancelSignal, CancelSource, withLinkedSource } from '../base/async/cancel-signal.js'
import type { Clock } from '../base/time/clock.js'
import { awaitCleanup } from './concurrency/index.js'

/**
 * Lets a closing client give up its leases before it disconnects. It revokes nothing itself: each
 * owner reacts to {@link signal}, because only the owner knows when its work has stopped.
 */
export class Closing {
  readonly #clock: Clock
  readonly #source = new CancelSource()
  readonly #pending = new Set<Promise<unknown>>()
  #finished: Promise<void> | undefined

  constructor(clock: Clock) {
    this.#clock = clock
  }

  /** Aborts when the client or its embedded server closes, with the error of pending calls. */
  get signal(): CancelSignal {
    return this.#source
  }

  /** Makes {@link close} wait for `work`, which must settle soon after {@link signal} aborts. */
  waitFor<T>(work: Promise<T>): Promise<T> {
    const forget = () => this.#pending.delete(work)
    this.#pending.add(work)
    work.then(forget, forget)
    return work
  }

  /** Aborts {@link signal} and waits for nothing, as in a crash. */
  abort(reason: Error): void {
    this.#source.abort(reason)
  }

  /**
   * Aborts {@link signal}, and calls `disconnect` once the pending work has settled, or after 2 s.
   * The limit also ends the wait for work that itself awaits this call. Idempotent.
   */
  close(reason: Error, disconnect: () => Promise<void>): Promise<void> {
    this.abort(reason)
    this.#finished ??=
      this.#pending.size === 0
        ? disconnect()
        : awaitCleanup(this.#clock, this.#untilIdle()).then(disconnect)
    return this.#finished
  }

  async #untilIdle(): Promise<void> {
    while (this.#pending.size > 0) await Promise.allSettled(this.#pending)
  }
}

/**
 * Runs `attempt` with a signal that also aborts when the client closes. The client stays connected
 * while the attempt cleans up, and the attempt then fails like any pending call.
 */
export async function untilClosed<T>(
  closing: Closing | undefined,
  signal: CancelSignal | undefined,
  attempt: (signal: CancelSignal | undefined) => Promise<T>,
): Promise<T> {
  if (closing === undefined) return attempt(signal)
  const closed = closing.signal
  const run = async (source: CancelSource): Promise<T> => {
    if (closed.aborted && !source.aborted) throw closed.reason
    const abort = (): void => source.abort(closed.reason)
    closed.addEventListener('abort', abort)
    try {
      return await attempt(source)
    } catch (error) {
      throw closed.aborted && source.reason === closed.reason ? closed.reason : error
    } finally {
      closed.removeEventListener('abort', abort)
    }
  }
  return closing.waitFor(withLinkedSource(signal, run))
}
