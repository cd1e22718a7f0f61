import type { Clock } from '../base/time/clock.js'
import type { Pause } from './mvcc/index.js'

/** Roughly the latency of a write on a fast disk. */
const throttleMs = 1

export interface BackgroundTurnParts {
  readonly clock: Clock
  /** Yields to the event loop. */
  readonly nextTurn: Pause
  /** Whether any write has been proposed or logged but not yet applied. */
  readonly hasWrites: () => boolean
}

/**
 * Returns the pause to use between steps of background work, such as removing compacted rows. Each
 * step delays in-flight writes, so the pause is longer while there are any. It is bounded, so the
 * work progresses under constant load.
 */
export function backgroundTurnOf({ clock, nextTurn, hasWrites }: BackgroundTurnParts): Pause {
  return async () => {
    await nextTurn()
    if (hasWrites()) await new Promise<void>((resolve) => clock.schedule(throttleMs, resolve))
  }
}
