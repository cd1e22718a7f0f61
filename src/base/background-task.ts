import { type CancelSignal, CancelSource } from './cancel-signal.js'
import { MetastoreError } from './errors/errors.js'

/** Runs in the background until closed. */
export class BackgroundTask {
  readonly #closing = new CancelSource()
  readonly #ended: Promise<void>

  /** Calls `run` immediately. It must return soon after its signal aborts, and never reject. */
  constructor(run: (closing: CancelSignal) => Promise<void>) {
    this.#ended = run(this.#closing)
  }

  /** Resolves when the task has stopped. Idempotent. */
  async close(): Promise<void> {
    this.#closing.abort(new MetastoreError('server-stopped'))
    await this.#ended
  }
}
