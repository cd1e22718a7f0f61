import type { Clock } from '../base/clock.js'
import type { Pause } from '../mvcc/index.js'

/** About the time that a write takes on a fast disk. */
const giveWayMs = 1

export interface BackgroundTurnParts {
  readonly clock: Clock
  /** Lets other work of the process go on. */
  readonly nextTurn: Pause
  /** Whether a write is proposed or in the log, and not applied yet. */
  readonly hasWrites: () => boolean
}

/**
 * Makes the pause between two steps of housekeeping. A write needs several turns of the event loop, and would wait for a
 * step in each of them. So the pause is longer while there are writes. It ends even if the writes never do.
 */
export function backgroundTurnOf({ clock, nextTurn, hasWrites }: BackgroundTurnParts): Pause {
  return async () => {
    await nextTurn()
    if (hasWrites()) await new Promise<void>((resolve) => clock.schedule(giveWayMs, resolve))
  }
}
