import type { Clock, Timer } from '../../base/time/clock.js'
import type { SharedLog } from '../../consensus/wal/shared-log.js'

/** A rewrite checkpoints every group, so the removals within this time share one. */
const delayMs = 10_000

/** Rewrites the shared log, which otherwise keeps a removed group's records until it fills up. */
export class LogEraser {
  readonly #log: SharedLog
  readonly #clock: Clock
  /** Stays set during the rewrite. */
  #timer: Timer | undefined
  #isDue = false
  #isClosed = false

  constructor(log: SharedLog, clock: Clock) {
    this.#log = log
    this.#clock = clock
  }

  /** Call once a removal is durable. */
  eraseSoon(): void {
    this.#isDue = true
    if (!this.#isClosed) this.#timer ??= this.#clock.schedule(delayMs, () => void this.#erase())
  }

  /** The log itself waits for a rewrite in progress. */
  close(): void {
    this.#isClosed = true
    this.#timer?.cancel()
  }

  async #erase(): Promise<void> {
    if (this.#log.hasRoomToRewrite) {
      this.#isDue = false
      // Write failures are reported through appends.
      await this.#log.rewrite().catch(() => {
        this.#isDue = true
      })
    }
    this.#timer = undefined
    if (this.#isDue) this.eraseSoon()
  }
}
