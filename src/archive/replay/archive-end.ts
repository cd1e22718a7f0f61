import { MetastoreError } from '../../base/errors/errors.js'
import { describePosition, lastRestorable, type Plan } from '../format/index.js'

/** Returns the plan's time if the archive ended before it. The cluster may just have been idle. */
export function timeAfterEnd({ point, through, timeline }: Plan): number | undefined {
  if (point.kind !== 'time' || point.timeMs <= through.timeMs) return undefined
  // A gap without a revision also ends a plan early.
  const isInGap = timeline.gaps.some(
    ({ after, before }) => after.index === through.index && point.timeMs <= before.timeMs,
  )
  return isInGap ? undefined : point.timeMs
}

/** @throws MetastoreError `future-revision` if the plan's time is after both its end and `nowMs` */
export function rejectFutureTime(plan: Plan, nowMs: number): void {
  const timeMs = timeAfterEnd(plan)
  if (timeMs === undefined || timeMs <= nowMs) return
  const message = `${new Date(timeMs).toISOString()} is in the future; ${lastRestorable(plan.through)}`
  throw new MetastoreError('future-revision', message)
}

/** The archive cannot tell an idle cluster from a backup that fell behind, so the user must. */
export function endNotice(plan: Plan): string | undefined {
  const timeMs = timeAfterEnd(plan)
  if (timeMs === undefined) return undefined
  return `the archive ends at ${describePosition(plan.through)}, before ${new Date(timeMs).toISOString()}; any change in between is not included`
}
