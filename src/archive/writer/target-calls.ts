import { abortable, type CancelSignal, toAbortSignal } from '../../base/async/cancel-signal.js'
import { MetastoreError } from '../../base/errors/errors.js'
import { type Clock, withDeadline } from '../../base/time/clock.js'
import { type Target, wrapReads } from '../target/index.js'

/**
 * A call to a hung file system cannot be canceled, and occupies one of the threads that also write
 * the WAL. So only this many may be unfinished.
 */
const maxUnfinished = 2

/** Puts a deadline on calls to a target, even if they ignore their signal. */
export class TargetCalls {
  readonly #clock: Clock
  readonly #closing: CancelSignal
  readonly #unfinished = new Set<Promise<unknown>>()

  constructor(clock: Clock, closing: CancelSignal) {
    this.#clock = clock
    this.#closing = closing
  }

  /** Returns a view of `target` in which each read, and each chunk of a stream, has a deadline. */
  limitReads(target: Target, timeoutMs: number): Target {
    return wrapReads(target, (_name, read) => this.run(timeoutMs, read))
  }

  /** @throws MetastoreError `backup-unreachable` after `timeoutMs`; any error of `call` */
  run<Result>(timeoutMs: number, call: (signal: AbortSignal) => Promise<Result>): Promise<Result> {
    const timeoutError = () => {
      const message = `the backup target did not respond within ${Math.round(timeoutMs / 1000)} s`
      return new MetastoreError('backup-unreachable', message)
    }
    const deadline = { clock: this.#clock, timeoutMs, signal: this.#closing, timeoutError }
    return withDeadline(deadline, async (source) => {
      if (this.#unfinished.size >= maxUnfinished) {
        await abortable(Promise.race(this.#unfinished), source)
      }
      if (source.aborted) throw source.reason
      const result = call(toAbortSignal(source))
      const forget = () => void this.#unfinished.delete(settled)
      const settled: Promise<void> = result.then(forget, forget)
      this.#unfinished.add(settled)
      return abortable(result, source)
    })
  }
}
