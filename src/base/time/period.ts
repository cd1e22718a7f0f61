import { type PointInTime, parseWrittenPoint, type TimeZone } from './point-in-time.js'

/** The changes after `since`, up to and including `until`. */
export interface Period {
  readonly since: PointInTime | undefined
  readonly until: PointInTime | undefined
}

export type Bound = keyof Period

/**
 * Parses the start or end of a period. Each includes the whole of the day, minute or second that it
 * names, so the period from 14:02 until 14:02 is that minute.
 * @throws RangeError
 */
export function parseBound(
  bound: Bound,
  text: string,
  nowMs: number,
  zone?: TimeZone,
): PointInTime {
  const { point, lastMs } = parseWrittenPoint(text, nowMs, zone)
  if (lastMs === undefined || 'revision' in point) return point
  return { timeMs: bound === 'since' ? point.timeMs - 1 : lastMs }
}

/** Whether the text names a day, minute or second that is not over, so its end has no revision yet. */
export function isOngoing(text: string, nowMs: number): boolean {
  const { point, lastMs = 0 } = parseWrittenPoint(text, nowMs)
  return 'timeMs' in point && point.timeMs <= nowMs && nowMs <= lastMs
}

/** Why a period cannot have any changes. A time and a revision cannot be compared without a store. */
export function periodFault({ since, until }: Period): 'reversed' | 'empty' | undefined {
  if (since === undefined || until === undefined) return undefined
  if ('revision' in since !== 'revision' in until) return undefined
  const numberOf = (point: PointInTime) => ('revision' in point ? point.revision : point.timeMs)
  const length = numberOf(until) - numberOf(since)
  if (length > 0) return undefined
  return length < 0 ? 'reversed' : 'empty'
}
