import { type PointInTime, parseWrittenPoint } from '../../base/time/point-in-time.js'

/** The UI displays times to the second, so a rollback to such a time keeps the changes of that second. */
export function parseTarget(text: string, nowMs: number): PointInTime {
  const { point, lastMs } = parseWrittenPoint(text, nowMs)
  const isSecond = lastMs !== undefined && 'timeMs' in point && lastMs - point.timeMs < 1000
  return isSecond ? { timeMs: lastMs } : point
}
