import { type CancelSignal, CancelSource, withLinkedSource } from '../base/async/cancel-signal.js'
import { hasCode } from '../base/errors/errors.js'
import { type Clock, pause } from '../base/time/clock.js'
import { awaitCleanup } from './concurrency/index.js'

/**
 * Lets a closing client give up its leases before it disconnects. It revokes nothing itself: each
 * owner reacts to {@link signal}, because only the owner knows when its work has stopped.
 */
export class Closing {
  readonly #clock: Clock
  readonly #source = new CancelSource()
  readonly #pending = new Set<Promise<unknown>>()
  readonly #callbacks = new Set<Promise<unknown>>()
  readonly #farewells = new Set<() => Promise<unknown>>()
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
    keepUntilSettled(this.#pending, work)
    return work
  }

  /** Declares that pending work is running the program's code, which may await any call. */
  trackCallback(callback: Promise<unknown>): void {
    keepUntilSettled(this.#callbacks, callback)
  }

  /**
   * Settles like `call`, but if {@link close} cancels it, rejects only when that has finished. An
   * earlier rejection would be unhandled in a program that awaits `close()` first and the call next.
   */
  deferCancellation<T>(call: Promise<T>): Promise<T> {
    const outcome: Promise<T> = call.catch(async (error: unknown) => {
      if (this.#finished === undefined || !hasCode(error, 'client-closed', 'server-stopped')) {
        throw error
      }
      const finished = this.#finished.catch(() => {})
      if (this.#callbacks.size > 0) await Promise.race([finished, pause(this.#clock, 0, undefined)])
      // A callback that its signal has not stopped may be awaiting this call, and close() awaits it.
      if (this.#callbacks.size > 0) outcome.catch(() => {})
      else await finished
      throw error
    })
    return outcome
  }

  /**
   * Adds work that needs more than revocations, and so precedes the closing. It must limit its own
   * time. Returns the function that removes it.
   */
  addFarewell(farewell: () => Promise<unknown>): () => void {
    this.#farewells.add(farewell)
    return () => void this.#farewells.delete(farewell)
  }

  /** Calls `close` after the farewells, or at once if there are none. */
  afterFarewells(close: () => Promise<void>): Promise<void> {
    if (this.#farewells.size === 0) return close()
    return Promise.allSettled([...this.#farewells].map((farewell) => farewell())).then(close)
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

function keepUntilSettled(promises: Set<Promise<unknown>>, promise: Promise<unknown>): void {
  const forget = () => promises.delete(promise)
  promises.add(promise)
  promise.then(forget, forget)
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
