import { type PointInTime, parsePointInTime } from '../../base/time/point-in-time.js'

const wholeSeconds = /:\d\d:\d\d(?![.,]?\d)/

/**
 * Parses the start or end of a period. The UI displays times to the second, so a period includes
 * the whole of such a second.
 */
export function parseBound(bound: 'since' | 'until', text: string, nowMs: number): PointInTime {
  const point = parsePointInTime(text, nowMs)
  if ('revision' in point || point.timeMs % 1000 !== 0 || !wholeSeconds.test(text)) return point
  // The server excludes the start of a period, and includes its end.
  return { timeMs: point.timeMs + (bound === 'since' ? -1 : 999) }
}
