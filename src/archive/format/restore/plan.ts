import { quote } from '../../../base/encoding/quoting.js'
import { MetastoreError } from '../../../base/errors/errors.js'
import {
  type Catalogue,
  type Gap,
  type Period,
  startMsOf,
  type Timeline,
} from '../catalogue/catalogue.js'
import { latestTimelines, timelinesAt } from '../catalogue/succession.js'
import type { BaseManifest } from '../files/manifests.js'
import { snapshotDateMs } from '../files/names.js'
import { describePosition, describeTime, type Position } from '../files/position.js'

export type Point =
  | { readonly kind: 'latest' }
  | { readonly kind: 'revision'; readonly revision: number }
  | { readonly kind: 'time'; readonly timeMs: number }

export interface Plan {
  readonly timeline: Timeline
  readonly point: Point
  /** Each leads to the point, best first. If one is damaged, try the next. */
  readonly bases: readonly BaseManifest[]
  /** No entry after this one is needed. It stays fixed while the archive grows. */
  readonly through: Position
}

/** @throws if the point is in a gap or outside the archive, or several timelines could be meant */
export function planRestore(catalogue: Catalogue, point: Point, timelineId?: string): Plan {
  const timeline = chooseTimeline(catalogue, point, timelineId)
  const { periods, gaps } = timeline
  const oldest = periods[0]
  if (oldest === undefined) {
    const problems = timeline.unreadable ? [timeline.unreadable.message] : catalogue.problems
    const causes = problems.map((problem) => `; ${problem}`).join('')
    const message = `timeline ${timeline.id} cannot be restored: it has no snapshot${causes}`
    throw new MetastoreError(timeline.unreadable?.code ?? 'data-corrupt', message)
  }
  // A base can be ahead of the segments.
  if (timeline.unreadableEnd !== undefined && compare(timeline.end, point) < 0)
    throw timeline.unreadableEnd
  // A position that a wrong clock has dated ahead precedes whatever a later one precedes.
  const witnesses = point.kind === 'time' ? witnessesOf(timeline, point.timeMs) : []
  const hasReached = (position: Position) =>
    compare(position, point) <= 0 || witnesses.some(({ index }) => index > position.index)
  // A revision is best restored from before its entry: a later base includes the lease and user
  // changes that followed it.
  const isBefore = (position: Position) =>
    point.kind === 'revision' ? compare(position, point) < 0 : hasReached(position)
  const period =
    periods.findLast(({ first, last }) => isBefore(first) && compare(last, point) >= 0) ??
    periods.findLast(({ first }) => hasReached(first))
  const earliest = earliestOf(timeline, oldest.first)
  if (period === undefined || !hasReached(earliest)) {
    const first = `first point that can be restored is ${describePosition(earliest)}`
    const others = catalogue.timelines.filter((each) => each !== timeline)
    const message =
      others.length === 0
        ? `${describePoint(point)} is not in the archive; the ${first}`
        : `${describePoint(point)} is not in timeline ${timeline.id}, whose ${first}. The archive also has:${listTimelines(others)}`
    throw new MetastoreError(point.kind === 'time' ? 'time-not-recorded' : 'compacted', message)
  }
  if (compare(period.last, point) < 0) {
    const gap = gaps.find(({ after }) => after === period.last)
    const isIdle = point.kind === 'time' && gap?.before.revision === period.last.revision
    if (gap !== undefined && !isIdle) throw gapError(timeline, gap, point)
    if (point.kind === 'revision') {
      const message = `${describePoint(point)} is not in the archive; ${lastRestorable(period.last)}`
      throw new MetastoreError('future-revision', message)
    }
  }
  // A base that was taken while the clock was far behind would precede every time.
  const dateOf = (base: BaseManifest | undefined) => snapshotDateMs(base?.snapshot ?? '') ?? 0
  const dated = period.bases.filter(
    (base) => point.kind !== 'time' || dateOf(base) >= dateOf(period.bases[0]),
  )
  // Likewise, a snapshot from after a time can have its revision, but later users and leases.
  const precedes = (base: BaseManifest) =>
    isBefore(base.position) && (point.kind !== 'time' || dateOf(base) <= point.timeMs)
  const bases = [
    ...dated.filter(precedes).reverse(),
    ...dated.filter((base) => hasReached(base.position) && !precedes(base)),
  ]
  const isPast = pastTest(timeline, point)
  const from = Math.max(...bases.map(({ position }) => position.index))
  const through = timeline.stretches
    .map(({ last }) => last)
    .filter((last) => last.index >= from && isPast(last))
    .reduce((least, last) => (last.index < least.index ? last : least), period.last)
  return { timeline, point, bases, through }
}

/**
 * A revision without a time, such as a new cluster's empty store, would precede every time. It counts
 * from its snapshot instead, or from an earlier write if the snapshot's date is wrong.
 */
function earliestOf(timeline: Timeline, first: Position): Position {
  if (first.timeMs > 0) return first
  const timeMs = datedPositions(timeline).reduce(
    (least, each) => Math.min(least, each.timeMs),
    startMsOf(timeline),
  )
  return { ...first, timeMs }
}

/** The positions that the catalogue knows, and that have a time. */
function datedPositions({ stretches }: Timeline): Position[] {
  return stretches
    .flatMap(({ firstDated, stepsBack, last }) => [firstDated ?? last, ...stepsBack, last])
    .filter(({ timeMs }) => timeMs > 0)
}

/** For a time before the timeline's first snapshot, the positions which show that snapshot's date to be wrong. */
function witnessesOf(timeline: Timeline, timeMs: number): Position[] {
  if (timeMs >= startMsOf(timeline)) return []
  return datedPositions(timeline).filter((each) => each.timeMs <= timeMs)
}

/** Whether the plan's time precedes the archive, unless a step back of the clock was a correction. */
export function trustsStepBack({ timeline, point, bases }: Plan): boolean {
  if (point.kind !== 'time') return false
  const witnesses = witnessesOf(timeline, point.timeMs)
  return [...bases.map(({ position }) => position), ...datedPositions(timeline)].some(
    ({ index, timeMs }) => timeMs > point.timeMs && witnesses.some((each) => each.index > index),
  )
}

/** Plans the replay of a whole period, from its oldest base. */
export function planPeriod(timeline: Timeline, period: Period): Plan {
  return { timeline, point: { kind: 'latest' }, bases: period.bases, through: period.last }
}

/**
 * Returns a test for whether no entry after a position is needed to restore `point`. A time does not
 * count if the clock later stepped back from it, unless the archive began in between.
 */
export function pastTest(timeline: Timeline, point: Point): (position: Position) => boolean {
  if (point.kind !== 'time') return (position) => compare(position, point) >= 0
  const startMs = startMsOf(timeline)
  const steps = timeline.stretches
    .flatMap(({ stepsBack }) => stepsBack)
    .filter(({ timeMs }) => timeMs >= startMs || point.timeMs < startMs)
    .concat(witnessesOf(timeline, point.timeMs))
  return ({ index, timeMs }) =>
    timeMs > point.timeMs && !steps.some((step) => step.index > index && step.timeMs < timeMs)
}

export function lastRestorable(position: Position): string {
  return `the last point that can be restored is ${describePosition(position)}`
}

/** Negative if `position` is before `point`, and positive if it is after. */
function compare(position: Position, point: Point): number {
  if (point.kind === 'latest') return -1
  if (point.kind === 'time') return Math.sign(position.timeMs - point.timeMs)
  return Math.sign(position.revision - point.revision)
}

function describePoint(point: Point): string {
  if (point.kind === 'latest') return 'the latest state'
  return point.kind === 'time' ? describeTime(point.timeMs) : `revision ${point.revision}`
}

function gapError({ periods }: Timeline, { after, before }: Gap, point: Point): MetastoreError {
  const resumes = periods.some(({ first }) => first === before)
  return new MetastoreError(
    'data-corrupt',
    `cannot restore ${describePoint(point)}: the archive has a gap (log entry ${after.index + 1} is missing); ` +
      lastRestorable(after) +
      (resumes ? `, and the next is ${describePosition(before)}` : ''),
  )
}

/** @throws unless `id`, or else the point, selects exactly one timeline */
export function chooseTimeline(
  catalogue: Catalogue,
  point: Point,
  id: string | undefined,
): Timeline {
  const { timelines, problems } = catalogue
  if (timelines.length === 0) {
    if (problems.length > 0) throw new MetastoreError('data-corrupt', problems.join('; '))
    throw new MetastoreError('backup-not-found', 'no continuous backup was found')
  }
  const named = timelines.filter((each) => id === undefined || each.id.startsWith(id))
  const matching = timelinesWith(id === undefined ? catalogue : { timelines: named }, point)
  const [only] = matching
  if (only !== undefined && matching.length === 1) return only
  const problem =
    named.length === 0
      ? `the archive has no timeline ${quote(id ?? '')}`
      : `${describePoint(point)} is in ${only === undefined ? 'none' : 'more than one'} of the archive's timelines`
  const message = `${problem}; choose one with --timeline:${listTimelines(timelines)}`
  throw new MetastoreError('configuration-invalid', message)
}

function listTimelines(timelines: readonly Timeline[]): string {
  const lines = timelines.map(({ id, clusterId, periods }) => {
    const first = periods[0]?.first
    const last = periods.at(-1)?.last
    const span =
      first && last ? `${describePosition(first)} to ${describePosition(last)}` : 'no snapshot'
    return `\n  ${id}  cluster ${clusterId}, ${span}`
  })
  return lines.join('')
}

function timelinesWith(
  { timelines, current }: Pick<Catalogue, 'timelines' | 'current'>,
  point: Point,
): readonly Timeline[] {
  const latest = latestTimelines({ timelines, current })
  if (point.kind === 'latest') return latest
  const live = timelines.filter((each) => each.periods.length > 0 || latest.includes(each))
  if (live.length === 1 && latest.length === 1) return live
  if (point.kind === 'time') return timelinesAt({ timelines: live, current }, point.timeMs)
  // Timelines follow each other in time, but one revision can mean a different state in each.
  return live.filter(
    ({ periods, end }) =>
      (periods[0]?.first.revision ?? 0) <= point.revision && point.revision <= end.revision,
  )
}
