import type { Target } from '../../target/index.js'
import { type Abandonment, readAbandoned } from '../files/abandoned.js'
import { isReplaced } from '../files/ancestry.js'
import type { RecoveryClaim } from '../files/claim.js'
import type { TimelineLineage } from '../files/lineage.js'
import { snapshotDateMs } from '../files/names.js'
import { type Catalogue, startMsOf, type Timeline } from './catalogue.js'

type Timelines = Pick<Catalogue, 'timelines' | 'current'>

/** Returns the timelines that may hold the latest state, oldest first. Unless there is exactly one, the operator must choose. */
export function latestTimelines({ timelines, current }: Timelines): readonly Timeline[] {
  if (current?.damage !== undefined) return timelines
  if (current?.timeline === undefined) return withoutReplaced(withoutUnused(timelines))
  // A successor's writer may have died before it moved the record, or be of an earlier release.
  const line = new Set([current.timeline])
  for (const id of line) {
    for (const each of timelines) {
      const isNew = !current.passedOver.includes(unforkedId(each))
      if (isNew && succeeds(each, id)) line.add(unforkedId(each))
    }
  }
  const latest = withoutReplaced(timelines.filter((each) => line.has(unforkedId(each))))
  return timelines.filter(
    (each) => latest.includes(each) || latest.some((other) => isRecoveryOf(each, other)),
  )
}

/**
 * Whether a recovery has replaced `other`, and gone on further in `timeline`. The record and the lineages
 * need not show that, because they may come from an earlier copy of the archive.
 */
function isRecoveryOf(timeline: Timeline, other: Timeline): boolean {
  const origins = originsOf(other)
  const isLater = timeline.periods.length > 0 && timeline.end.timeMs > other.end.timeMs
  if (!isLater || origins.includes(unforkedId(timeline))) return false
  return isReplaced({ origins, ancestry: other.ancestry }, timeline.ancestry ?? [])
}

/** The timeline itself, and those that it descends from or supersedes. */
export function originsOf(timeline: Timeline): string[] {
  const { parent, supersedes = [] } = timeline.lineage ?? {}
  return [unforkedId(timeline), ...(parent ? [parent] : []), ...supersedes]
}

/**
 * Like {@link latestTimelines}, for members whose flags give them `clusterId`. While no record names a
 * timeline, the rule of 0.5.0 applies: another cluster counts only if it may have been restored from theirs.
 */
export function latestTimelinesOf(catalogue: Timelines, clusterId: string): readonly Timeline[] {
  const latest = latestTimelines(catalogue)
  if ((catalogue.current?.timeline ?? catalogue.current?.damage) !== undefined) return latest
  const own = latest.filter((each) => each.clusterId === clusterId && hasWrites(each))
  // Only later releases record a start. 0.5.0 did not always record a parent.
  const mayFollow = (each: Timeline, earlier: Timeline) =>
    startMsOf(each) >= earlier.end.timeMs ||
    (each.lineage?.startMs !== undefined && succeeds(each, unforkedId(earlier)))
  return latest.filter(
    (each) =>
      // Only its manifests name a timeline's cluster, and they can be lost.
      [clusterId, ''].includes(each.clusterId) ||
      each.unreadable !== undefined ||
      own.every((earlier) => mayFollow(each, earlier)),
  )
}

/** Returns the timelines that may have been current at a time, even if retention has removed it. */
export function timelinesAt(
  { timelines, current }: Timelines,
  timeMs: number,
): readonly Timeline[] {
  const begun = timelines.filter((each) => earliestStartMs(each, timelines) <= timeMs)
  if (current?.damage !== undefined) return begun
  if (current?.timeline === undefined) return withoutReplaced(begun)
  const latest = latestTimelines({ timelines, current })
  const holding = latest.filter((each) => begun.includes(each))
  if (holding.length > 0) return holding
  const earlier = begun.filter((each) => latest.some((other) => succeeds(other, unforkedId(each))))
  return earlier.length > 0 ? withoutReplaced(earlier) : latest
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
      Math.min(startMsOf(timeline), recordedMs),
    )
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

/** The rule of 0.5.0, for the timelines that no record has decided on. */
function withoutReplaced(timelines: readonly Timeline[]): Timeline[] {
  return timelines.filter(
    (each) => !timelines.some((other) => supersedes(other, each) || restarts(other, each)),
  )
}

/** Whether the first timeline may be either a recovery or a copy of the second. */
export function contests({ lineage }: Timeline, other: Timeline): boolean {
  return lineage?.contests?.includes(unforkedId(other)) === true
}

/** Whether `timeline` may take the place of `other`, once it has a base. */
export function mayReplace(
  timeline: Timeline,
  other: Timeline,
  current: Timelines['current'],
): boolean {
  if (current?.passedOver.includes(unforkedId(timeline)) || contests(timeline, other)) return false
  return timeline.lineage?.supersedes.includes(unforkedId(other)) === true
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

/** Whether `other` has taken the place of `timeline`, which has been silent since. */
function supersedes(other: Timeline, timeline: Timeline): boolean {
  if (!succeeds(other, unforkedId(timeline)) || contests(other, timeline)) return false
  return lastActiveMs(timeline) <= startMsOf(other)
}

function lastActiveMs(timeline: Timeline): number {
  const snapshotMs = snapshotDateMs(timeline.periods.at(-1)?.bases.at(-1)?.snapshot ?? '') ?? 0
  return Math.max(timeline.end.timeMs, snapshotMs)
}

/** A timeline's first writer can die before its snapshot, and the next start or continue another. */
function restarts(other: Timeline, { periods, clusterId, end, unreadable }: Timeline): boolean {
  if (periods.length > 0 || unreadable !== undefined || other.periods.length === 0) return false
  const isLater = startMsOf(other) >= end.timeMs || other.end.timeMs > end.timeMs
  return other.clusterId === clusterId && isLater
}

export function unforkedId({ id }: Pick<Timeline, 'id'>): string {
  return id.replace(/\..*/, '')
}
