import { formatSeconds } from '../../base/time/durations.js'
import { type Problem, problem } from './kinds.js'

/** A member records its own time if that is this close to the others'. Beyond it, its clock is overruled. */
export const clockToleranceMs = 1000

/** How far a member's clock is ahead of the observer's. A slow response widens the range. */
export interface ClockReading {
  readonly name: string
  readonly atLeastMs: number
  readonly atMostMs: number
}

/** Reports only a difference that no network delay can explain. */
export function clockSkewOf(readings: readonly ClockReading[]): Problem | undefined {
  const [fast] = readings.toSorted((one, other) => other.atLeastMs - one.atLeastMs)
  const [slow] = readings.toSorted((one, other) => one.atMostMs - other.atMostMs)
  if (fast === undefined || slow === undefined) return undefined
  const skewMs = fast.atLeastMs - slow.atMostMs
  if (skewMs <= clockToleranceMs) return undefined
  const skew = formatSeconds(Math.round(skewMs / 1000))
  return problem('clock-skew', `member ${fast.name}'s clock is ${skew} ahead of ${slow.name}'s`)
}
