import { Alarm, AlarmType } from '../../../wire/index.js'
import { Rejection } from '../rejection.js'
import { storedBytes } from '../space.js'
import type { CommandContext } from './command-spec.js'

/**
 * An alarm clears once the rejected write would fit, or once this fraction of the quota is free.
 */
const mostAwaited = 0.1

/** Growth beyond the quota raises NOSPACE, which rejects all growth. */
export function rejectionOfGrowth(context: CommandContext, cost: number): Rejection | undefined {
  const { alarms, quota, stage } = context
  if (alarms.has(AlarmType.NOSPACE)) return new Rejection('no-space')
  if (cost < freeBytes(context)) return undefined
  const awaitedBytes = Math.max(1, Math.floor(Math.min(cost, quota.bytes * mostAwaited)))
  const alarm = {
    kind: AlarmType.NOSPACE,
    memberId: quota.memberId,
    awaitedBytes: quota.alarmStays ? 0 : awaitedBytes,
  }
  alarms.raise(stage, Alarm.create(alarm))
  return new Rejection('no-space')
}

/** Clears quota alarms once enough space is free. */
export function clearQuotaAlarms(context: CommandContext): void {
  const { alarms, stage } = context
  if (alarms.all.length > 0) alarms.endAwaiting(stage, freeBytes(context))
}

/** Remaining quota. */
export function freeBytes({ quota, write, leases, readable }: CommandContext): number {
  if (quota.bytes === 0) return Number.POSITIVE_INFINITY
  return quota.bytes - storedBytes(write.index, leases, readable.compactedRevision)
}
