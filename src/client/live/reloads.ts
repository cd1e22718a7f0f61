import type { CancelSignal } from '../../base/cancel-signal.js'
import { isTemporary } from '../../base/errors/error-kinds.js'
import { hasCode } from '../../base/errors/errors.js'
import { systemRandom } from '../../base/random.js'
import { backoffMs } from '../../base/time/backoff.js'
import { type Clock, pause } from '../../base/time/clock.js'

const backoff = { firstMs: 50, maxMs: 2000 }
/** Attempts at a first load that is interrupted by a disconnect, overload or a compaction. */
const maxFirstLoads = 5

/** Paces the sessions of a live copy, and remembers why the last one failed. */
export class Reloads {
  readonly #clock: Clock
  readonly #signal: CancelSignal
  #failures = 0
  #startMs: number
  #lastError: string | undefined

  constructor(clock: Clock, signal: CancelSignal) {
    this.#clock = clock
    this.#signal = signal
    this.#startMs = clock.nowMs()
  }

  /** Includes the current session. */
  get attempts(): number {
    return this.#failures + 1
  }

  /** Call when a session is in sync. */
  succeeded(): void {
    this.#lastError = undefined
  }

  /** Records a session's error, and returns whether it differs from the one before. */
  isNew(error: unknown): boolean {
    const previous = this.#lastError
    this.#lastError = String(error)
    return this.#lastError !== previous
  }

  /** Waits until the next session is due. */
  async wait(hasLoaded: boolean): Promise<void> {
    const clock = this.#clock
    if (hasLoaded && clock.nowMs() - this.#startMs > backoff.maxMs) this.#failures = 0
    await pause(clock, backoffMs(backoff, this.#failures++, systemRandom), this.#signal)
    this.#startMs = clock.nowMs()
  }
}

/** Whether a first load gives up after `error`. */
export function failsFirstLoad(error: unknown, attempts: number): boolean {
  return (
    attempts >= maxFirstLoads ||
    !hasCode(error, 'compacted', 'connection-lost', 'too-many-requests')
  )
}

/** Whether a reload is expected to cure `error`, so that `inSync` says all there is to say. */
export function isOutage(error: unknown): boolean {
  // A server cancels a watch when the permission for it is missing, which users need to hear of.
  if (hasCode(error, 'watch-canceled')) return false
  return isTemporary(error) || hasCode(error, 'compacted', 'future-revision')
}
