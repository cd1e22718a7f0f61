import type { Clock } from '../time/clock.js'

/** A client is stalled if it transfers less than `progressBytes` in this time. */
export const stallMs = 5_000
const progressBytes = 16 * 1024
/**
 * Socket buffers and flow control make a slow client's progress visible only in bursts. One that
 * has continued after a pause of `pauseMs` is given `slowStallMs`.
 */
const pauseMs = 2_500
const slowStallMs = 30_000
/** A client that has been stalled for this long is presumed to be gone. */
const goneMs = 115_000

/** Tells whether the client of a transfer is stalled. No other code defines that. */
export class TransferProgress {
  readonly #clock: Pick<Clock, 'nowMs'>
  #progressMs: number
  #bytesSinceProgress = 0
  #patienceMs = stallMs

  constructor(clock: Pick<Clock, 'nowMs'>) {
    this.#clock = clock
    this.#progressMs = clock.nowMs()
  }

  /** For how long the client has been stalled. Negative if it is not. */
  get overdueMs(): number {
    return this.#clock.nowMs() - this.#progressMs - this.#patienceMs
  }

  get isStalled(): boolean {
    return this.overdueMs >= 0
  }

  get isGone(): boolean {
    return this.overdueMs >= goneMs
  }

  /** Call when the server starts to wait for the client, which is not to blame for the time before. */
  restart(): void {
    this.#progressMs = this.#clock.nowMs()
  }

  /** Records that the client has read or sent `bytes`. */
  advance(bytes: number): void {
    this.#bytesSinceProgress += bytes
    if (this.#bytesSinceProgress < progressBytes) return
    const nowMs = this.#clock.nowMs()
    if (nowMs - this.#progressMs >= pauseMs) this.#patienceMs = slowStallMs
    this.#progressMs = nowMs
    this.#bytesSinceProgress = 0
  }
}
