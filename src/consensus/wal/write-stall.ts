import { CancelSource } from '../../base/async/cancel-signal.js'
import { type SpaceGuard, unguarded } from '../../base/disk/disk-guard.js'
import { isNoSpace } from '../../base/disk/io-errors.js'
import { MetastoreError } from '../../base/errors/errors.js'
import { type Clock, pause } from '../../base/time/clock.js'

const retryMs = 250

export interface StallListener {
  /** A write is waiting for space. It stays queued, so its outcome is unknown. */
  stalled(error: MetastoreError): void
  resumed(): void
}

/**
 * Makes a log wait for space instead of failing. To Raft, a full disk then looks like a slow one,
 * so nothing has to be rolled back or reopened.
 */
export class WriteStall {
  /** Set while a write is waiting. */
  error: MetastoreError | undefined
  readonly #clock: Clock
  readonly #space: SpaceGuard
  readonly #closing = new CancelSource()
  #listener: StallListener | undefined

  constructor(clock: Clock, space: SpaceGuard = unguarded) {
    this.#clock = clock
    this.#space = space
  }

  /** Until this is called, writes do not wait, so that opening a log cannot hang. */
  listen(listener: StallListener): void {
    this.#listener = listener
  }

  /**
   * Repeats a write that failed with `cause` for as long as the disk is full. Rethrows any other
   * error. Calls must not overlap.
   */
  async retry(cause: unknown, write: () => Promise<void>): Promise<void> {
    for (let error = cause; ;) {
      if (!isNoSpace(error) || !(await this.#waitForSpace(error))) throw error
      try {
        await write()
        break
      } catch (next) {
        error = next
      }
    }
    if (this.error === undefined || this.#closing.aborted) return
    this.error = undefined
    this.#listener?.resumed()
  }

  /** Fails the waiting write, and any later one that finds the disk full. Idempotent. */
  close(): void {
    this.#closing.abort(new MetastoreError('server-stopped'))
  }

  async #waitForSpace(cause: unknown): Promise<boolean> {
    if (this.error === undefined && (await this.#space.releaseReserve())) return true
    if (this.#listener === undefined || this.#closing.aborted) return false
    if (this.error === undefined) {
      this.error = new MetastoreError('no-space', undefined, { cause })
      this.#listener.stalled(this.error)
    }
    await pause(this.#clock, retryMs, this.#closing)
    return !this.#closing.aborted
  }
}
