// The numbers in the plan of `metastore recover`.

import { describePosition } from '../../archive/format/index.js'
import { formatSeconds } from '../../base/time/durations.js'
import { type LostOffsets, sizeOf } from '../../extras/recovery/recover/lost-offsets.js'
import type { LostRevisions } from '../../extras/recovery/recover/lost-revisions.js'
import type { Losses } from '../../extras/recovery/recover/plan-losses.js'
import { counted } from './printing.js'

const maxTopics = 20
const maxPartitions = 4

interface TopicLoss {
  readonly topic: string
  readonly count: number
  readonly partitions: readonly Omit<LostOffsets, 'topic'>[]
}

export function lossLines(losses: Losses): string[] {
  const { revisions, offsets, lastFound, hasUnknownRevisions, hasUnknownOffsets } = losses
  const topics = byTopic(offsets)
  const rest = topics.splice(maxTopics)
  const restCount = rest.reduce((sum, { count }) => sum + count, 0)
  const more = `${counted(restCount, 'record')} in ${counted(rest.length, 'more topic')}, which --dry-run --json lists`
  const since = lastFound ? ` after ${describePosition(lastFound)}, the last that was found` : ''
  return [
    ...revisions.map(revisionLine),
    ...(hasUnknownRevisions ? [`unknown: the number and time span of any revisions${since}`] : []),
    ...topics.map(topicLine),
    ...(rest.length > 0 ? [more] : []),
    ...(hasUnknownOffsets ? ['unknown: the offsets of any topic records that were not found'] : []),
  ]
}

export function lossJson(losses: Losses): object {
  const revisions = losses.revisions.map(({ copies, count, after, last, sinceMs, untilMs }) => ({
    copies,
    count: count ?? null,
    after: after ?? null,
    last,
    since: dateOf(sinceMs),
    until: dateOf(untilMs),
  }))
  const unknown = { revisions: losses.hasUnknownRevisions, records: losses.hasUnknownOffsets }
  return {
    losses: { revisions, records: byTopic(losses.offsets), unknown },
    warnings: losses.warnings,
  }
}

function revisionLine({ copies, count, after, last, sinceMs, untilMs }: LostRevisions): string {
  const where = `in ${copies.join(', ')}`
  if (count === 0) return `no revisions ${where}, but perhaps changes to leases, users or roles`
  const what =
    count === undefined
      ? `an unknown number of revisions (up to ${last})`
      : `${counted(count, 'revision')} (after ${after}, up to ${last})`
  const [since, until] = [sinceMs, untilMs].map((ms) => dateOf(ms) ?? 'an unknown time')
  const spanMs = sinceMs && untilMs ? untilMs - sinceMs : -1
  const span = spanMs < 0 ? '' : ` (${formatSeconds(Math.ceil(spanMs / 1000))})`
  const when = sinceMs || untilMs ? `between ${since} and ${until}${span}` : 'at unknown times'
  return `${what} ${where}, written ${when}`
}

function topicLine({ topic, count, partitions }: TopicLoss): string {
  const ranges = partitions.map(
    ({ partition, first, last }) =>
      `${first === last ? `offset ${first}` : `offsets ${first}-${last}`} of partition ${partition}`,
  )
  const rest = ranges.splice(maxPartitions).length
  if (rest > 0) ranges.push(`and ${counted(rest, 'more partition')}`)
  return `${counted(count, 'record')} in topic ${topic}: ${ranges.join(', ')}`
}

/** The largest loss first. */
function byTopic(offsets: readonly LostOffsets[]): TopicLoss[] {
  return [...Map.groupBy(offsets, ({ topic }) => topic)]
    .map(([topic, lost]) => ({
      topic,
      count: lost.reduce((sum, each) => sum + sizeOf(each), 0),
      partitions: lost
        .map(({ partition, first, last }) => ({ partition, first, last }))
        .sort((a, b) => a.partition - b.partition),
    }))
    .sort((a, b) => b.count - a.count || (a.topic < b.topic ? -1 : 1))
}

function dateOf(ms: number | undefined): string | null {
  return ms === undefined ? null : new Date(ms).toJSON()
}
