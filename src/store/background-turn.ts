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
 * Makes the pause between two steps of background work, such as removing compacted rows. Each step delays the writes in
 * progress, so the pause is longer while there are some. It has a fixed length, so the work goes on under constant writes.
 */
export function backgroundTurnOf({ clock, nextTurn, hasWrites }: BackgroundTurnParts): Pause {
  return async () => {
    await nextTurn()
    if (hasWrites()) await new Promise<void>((resolve) => clock.schedule(giveWayMs, resolve))
  }
}
