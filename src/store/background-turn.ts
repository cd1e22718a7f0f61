import { type Clock, pause } from '../base/time/clock.js'
import type { Pause } from './mvcc/index.js'

/** Roughly the latency of a write on a fast disk. */
const throttleMs = 1
/** With steps of about 1 ms, long work takes a tenth of a core. */
const spreadMs = 8
/** A member counts as in use for this long after it has applied an entry. */
const inUseMs = 250
/** Work that has run for this long is no longer spread, because it pins old rows. */
const maxSpreadMs = 30_000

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

export interface SpreadTurnParts {
  readonly clock: Clock
  readonly backgroundTurn: Pause
  readonly appliedIndex: () => number
  /** Whether anything is waiting for the work. */
  readonly isAwaited: () => boolean
}

/**
 * Returns the pause for one run of long work that is not urgent. Between the writes of a lightly
 * loaded member, `backgroundTurn` alone lets such work take a whole core, and all members start it
 * at the same moment. This one spreads it out while entries are being applied.
 */
export function spreadTurnOf(parts: SpreadTurnParts): Pause {
  const { clock, backgroundTurn, appliedIndex, isAwaited } = parts
  const endMs = clock.nowMs() + maxSpreadMs
  let seenIndex: number | undefined
  let inUseUntilMs = Number.NEGATIVE_INFINITY
  return () => {
    const nowMs = clock.nowMs()
    if (seenIndex !== undefined && seenIndex !== appliedIndex()) inUseUntilMs = nowMs + inUseMs
    seenIndex = appliedIndex()
    const isSpread = nowMs < Math.min(inUseUntilMs, endMs) && !isAwaited()
    return isSpread ? pause(clock, spreadMs, undefined) : backgroundTurn()
  }
}
