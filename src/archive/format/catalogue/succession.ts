import type { Target } from '../../target/index.js'
import { type Abandonment, readAbandoned } from '../files/abandoned.js'
import type { RecoveryClaim } from '../files/claim.js'
import type { TimelineLineage } from '../files/lineage.js'
import { snapshotDateMs } from '../files/names.js'
import { type Catalogue, startMsOf, type Timeline } from './catalogue.js'

type Timelines = Pick<Catalogue, 'timelines' | 'current'>

/** Returns the timelines that may hold the latest state, oldest first. Unless there is exactly one, the operator must choose. */
export function latestTimelines({ timelines, current }: Timelines): readonly Timeline[] {
  if (current?.damage !== undefined) return timelines
  if (current?.timeline === undefined) return withoutUnused(timelines)
  const isCurrent = (each: Timeline) => unforkedId(each) === current.timeline
  if (!timelines.some(isCurrent)) return []
  return timelines.filter(
    (each) =>
      isCurrent(each) ||
      (hasWrites(each) && mayHaveBase(each) && !current.passedOver.includes(unforkedId(each))),
  )
}

/** The timeline itself, and those that it descends from or supersedes. */
export function originsOf(timeline: Timeline): string[] {
  const { parent, supersedes = [] } = timeline.lineage ?? {}
  return [unforkedId(timeline), ...(parent ? [parent] : []), ...supersedes]
}

/** Returns the timelines that may have been current at a time, even if retention has removed it. */
export function timelinesAt(
  { timelines, current }: Timelines,
  timeMs: number,
): readonly Timeline[] {
  const begun = timelines.filter((each) => earliestStartMs(each, timelines) <= timeMs)
  if (current?.timeline === undefined) return begun
  const latest = latestTimelines({ timelines, current })
  const holding = latest.filter((each) => begun.includes(each))
  if (holding.length > 0) return holding
  const earlier = begun.filter((each) => latest.some((other) => succeeds(other, unforkedId(each))))
  if (earlier.length === 0) return latest
  return earlier.filter((each) => !earlier.some((other) => hasFollowed(other, each)))
}

function earliestStartMs(timeline: Timeline, all: readonly Timeline[]): number {
  const { lineage, periods } = timeline
  // Retention leaves two bases, so a single one is the first.
  const mayBeTrimmed = periods.flatMap(({ bases }) => bases).length > 1
  const afterMs = all.find((each) => unforkedId(each) === lineage?.parent)?.end.timeMs ?? Infinity
  const recordedMs = lineage?.startMs ?? (mayBeTrimmed ? afterMs + 1 : Infinity)
  // If it began with a clock that was ahead, the correction shows when it was already running.
  return timeline.stretches
    .flatMap(({ stepsBack }) => stepsBack)
    .filter(({ timeMs }) => timeMs > afterMs)
    .reduce(
      (least, { timeMs }) => Math.min(least, timeMs),
      Math.min(startMsOf(timeline), recordedMs, takeoverMs(timeline, all)),
    )
}

/**
 * When a recovery or restore put the timeline's cluster in the place of its origins. A date at which one of
 * them was still active proves nothing: it may be inherited with the data, or come from a wrong clock.
 */
function takeoverMs(timeline: Timeline, all: readonly Timeline[]): number {
  const { recoveredMs = Infinity } = timeline.lineage ?? {}
  const [, ...origins] = originsOf(timeline)
  const wasActive = (each: Timeline) =>
    origins.includes(unforkedId(each)) && lastActiveMs(each) >= recoveredMs
  return all.some(wasActive) ? Infinity : recoveredMs
}

/** A cluster that was never written to has no keys to lose. */
export function hasWrites({ end, unreadable }: Timeline): boolean {
  return end.revision > 1 || unreadable !== undefined
}

/** A cluster that came back empty must not hide the one before it. */
function withoutUnused(timelines: readonly Timeline[]): readonly Timeline[] {
  const used = timelines.filter((each) => hasWrites(each) || each.lineage?.supersedes.length)
  if (used.length > 0) return used
  // Users and roles take no revision.
  const newest = timelines.findLast(({ periods }) => periods.length > 0)
  return newest === undefined ? timelines : [newest]
}

/** Nothing can be restored from a timeline without a base. */
export function mayHaveBase({ periods, unreadable }: Timeline): boolean {
  return periods.length > 0 || unreadable !== undefined
}

/** Whether `timeline` began with the permission to take the place of `other`, and has not been passed over since. */
export function mayReplace(
  timeline: Timeline,
  other: Timeline,
  current?: Timelines['current'],
): boolean {
  const { supersedes = [], contests = [] } = timeline.lineage ?? {}
  if (current?.passedOver.includes(unforkedId(timeline))) return false
  return supersedes.includes(unforkedId(other)) && !contests.includes(unforkedId(other))
}

/** Returns the newest successor without a base, unless `timeline` went on after that began. */
export function pendingSuccessor(
  { timelines, current }: Timelines,
  timeline: Timeline,
): Timeline | undefined {
  return timelines.findLast(
    (each) =>
      each.periods.length === 0 &&
      mayReplace(each, timeline, current) &&
      lastActiveMs(timeline) <= (each.lineage?.startMs ?? 0),
  )
}

/** Returns the claim of a recovery, until a newer timeline is current or the old cluster has continued. */
export function pendingClaim(
  catalogue: Timelines & Pick<Catalogue, 'claim'>,
): RecoveryClaim | undefined {
  const { claim } = catalogue
  if (claim === undefined) return undefined
  const isLater = (each: Timeline) =>
    claim.replaces.includes(unforkedId(each))
      ? each.end.term > claim.term || each.end.timeMs > claim.dateMs
      : each.periods.length > 0
  return latestTimelines(catalogue).some(isLater) ? undefined : claim
}

/** Returns undefined unless the timeline's cluster has moved to another archive. */
export async function findAbandonment(
  target: Target,
  timeline: Timeline,
  signal?: AbortSignal,
): Promise<Abandonment | undefined> {
  if (!timeline.isMarked) return undefined
  return readAbandoned(target, unforkedId(timeline), timeline.end.index, signal)
}

export function succeeds({ periods, lineage }: Timeline, id: string): boolean {
  return periods.length > 0 && lineage?.supersedes.includes(id) === true
}

/** The lineage of a cluster that is restored from `parent` now. */
export function lineageFrom({ timelines }: Catalogue, parent: Timeline): TimelineLineage {
  const families = timelines.map((each) => [unforkedId(each), ...(each.lineage?.supersedes ?? [])])
  const related = new Set([unforkedId(parent)])
  // The iteration also visits what it adds.
  for (const id of related) {
    for (const member of families.filter((family) => family.includes(id)).flat())
      related.add(member)
  }
  return { parent: unforkedId(parent), supersedes: [...related] }
}

/** Whether `later` has taken the place of `earlier`, which has been silent since. It never chooses the latest state. */
export function hasFollowed(later: Timeline, earlier: Timeline): boolean {
  if (later.periods.length === 0 || !mayReplace(later, earlier)) return false
  return lastActiveMs(earlier) <= startMsOf(later)
}

export function lastActiveMs(timeline: Timeline): number {
  const snapshotMs = snapshotDateMs(timeline.periods.at(-1)?.bases.at(-1)?.snapshot ?? '') ?? 0
  return Math.max(timeline.end.timeMs, snapshotMs)
}

export function unforkedId({ id }: Pick<Timeline, 'id'>): string {
  return id.replace(/\..*/, '')
}
