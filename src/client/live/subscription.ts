import type { CancelSignal } from '../../base/async/cancel-signal.js'
import { hasCode } from '../../base/errors/errors.js'
import type { Clock } from '../../base/time/clock.js'
import type { ProcessRef } from '../../base/time/process-ref.js'
import { turnIfDue } from '../time-slice.js'

export interface SubscriptionOptions {
  /** Stops the item source. Idempotent. */
  readonly stop: () => void
  /** Keeps the process alive while waiting for the next item. */
  readonly processRef: ProcessRef
  readonly clock: Clock
  readonly signal: CancelSignal | undefined
}

/** A stream of items for a `for await` loop. Exiting the loop closes the subscription. */
export class Subscription<T> implements AsyncIterableIterator<T>, AsyncDisposable {
  readonly #items: AsyncGenerator<T, undefined>
  readonly #options: SubscriptionOptions
  readonly #end = (): void => {
    this.#isEnded = true
    this.#options.signal?.removeEventListener('abort', this.#end)
    this.#options.stop()
  }
  #isEnded = false

  constructor(items: AsyncIterable<T>, options: SubscriptionOptions) {
    this.#options = options
    this.#items = this.#untilOver(items)
    options.signal?.addEventListener('abort', this.#end)
    if (options.signal?.aborted) this.#end()
  }

  next(): Promise<IteratorResult<T, undefined>> {
    return this.#options.processRef.during(this.#items.next())
  }

  /** Closes the subscription and terminates any waiting loop. Idempotent. */
  return(): Promise<IteratorResult<T, undefined>> {
    this.#end()
    return this.#items.return(undefined)
  }

  [Symbol.asyncIterator](): this {
    return this
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.return()
  }

  async *#untilOver(items: AsyncIterable<T>): AsyncGenerator<T, undefined> {
    try {
      for await (const item of items) {
        const turn = turnIfDue(this.#options.clock)
        if (turn !== undefined) await turn
        if (this.#isEnded) break
        yield item
      }
    } catch (error) {
      // Closing the server, client or subscription terminates the loop normally.
      if (!this.#isEnded && !hasCode(error, 'server-stopped', 'client-closed')) throw error
    } finally {
      this.#end()
    }
    return undefined
  }
}
