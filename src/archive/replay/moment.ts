import { hasCode } from '../../base/errors/errors.js'
import { specOf } from '../../store/mvcc/index.js'
import { readEntries } from '../format/index.js'
import type { Target } from '../target/index.js'
import type { Replayed } from './replay.js'
import { commandOf } from './replayer.js'

/** The last millisecond of a replay's point. A revision lasts until the next write. Undefined if nothing ends it. */
export async function lastMomentOf(
  target: Target,
  { plan, base, index, revision, timeMs }: Replayed,
  signal: AbortSignal | undefined,
): Promise<number | undefined> {
  const { point, timeline } = plan
  if (point.kind === 'time') return point.timeMs
  if (point.kind === 'latest' || timeline.end.revision <= revision) return undefined
  const rest = { ...plan, point: { kind: 'latest' }, through: timeline.end } as const
  try {
    for await (const { entries, last } of readEntries(target, rest, base, signal)) {
      for (const entry of last.revision > revision ? entries : []) {
        const command = entry.index > index ? commandOf(entry) : undefined
        const stampMs = command && specOf(command).revision && command.stamp?.timeMs
        if (stampMs) return Math.max(timeMs, stampMs)
      }
    }
  } catch (error) {
    if (!hasCode(error, 'data-corrupt')) throw error
  }
  return timeMs || undefined
}
