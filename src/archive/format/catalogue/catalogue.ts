import { hasCode, type MetastoreError } from '../../../base/errors/errors.js'
import type { Target } from '../../target/index.js'
import { abandonedKey } from '../files/abandoned.js'
import { claimKey, type RecoveryClaim, readClaim } from '../files/claim.js'
import { type CurrentRecord, currentKey, readCurrent } from '../files/current.js'
import { readLineage, type TimelineLineage, timelineLineageKey } from '../files/lineage.js'
import type { BaseManifest } from '../files/manifests.js'
import { archiveFolder, baseKey, snapshotDateMs } from '../files/names.js'
import type { Position } from '../files/position.js'
import { type Contents, contentsOf, findHistories, type WriterSet } from './histories.js'
import { type ArchiveContents, ArchiveReader, type Listing, type Stretch } from './survey.js'
import { skippingUnreadable, type Unreadable } from './unreadable.js'

/** Every state from `first` to `last` can be restored, unless a file turns out to be damaged. */
export interface Period {
  readonly first: Position
  readonly last: Position
  /** Oldest first. There is at least one. */
  readonly bases: readonly BaseManifest[]
  readonly segments: number
}

/** The entries between two positions are missing. */
export interface Gap {
  /** The last position that can be restored. */
  readonly after: Position
  /** The next period's start, or the timeline's end. */
  readonly before: Position
}

export interface Timeline {
  /** If the timeline has forked, each fork is listed as `TIMELINE.WRITER`. */
  readonly id: string
  /** Empty if none of its manifests can be read. */
  readonly clusterId: string
  /** Oldest first. Empty if there is no base. */
  readonly periods: readonly Period[]
  readonly gaps: readonly Gap[]
  /** The newest position that any file shows. */
  readonly end: Position
  readonly stretches: readonly Stretch[]
  /** Its writers, if the timeline has forked. */
  readonly fork?: WriterSet | undefined
  /** Undefined unless a parent is recorded. */
  readonly lineage?: TimelineLineage | undefined
  /** Set if it has the mark of an abandoned timeline, which may be void. */
  readonly isMarked?: true
  /** Set if one of its files could not be read, so that it may hold more than is shown. */
  readonly unreadable?: MetastoreError | undefined
  /** Set if that file may be its newest base, so that its latest keys and records are unknown. */
  readonly unreadableEnd?: MetastoreError | undefined
}

export interface Catalogue {
  /** Oldest first. */
  readonly timelines: readonly Timeline[]
  readonly current?: CurrentRecord | undefined
  /** The latest recovery, which may be long finished. */
  readonly claim?: RecoveryClaim | undefined
  /** Scheduled snapshots that are not bases, oldest first. Each is a single point. */
  readonly snapshots: readonly { readonly name: string; readonly dateMs: number }[]
  /** Damaged or unreadable manifests, and missing snapshots. */
  readonly problems: readonly string[]
}

const maxListings = 3

/**
 * Lists what an archive can restore. A listing is not atomic, so one that races with a writer or
 * with retention can show a fault that never existed. A fault is therefore listed twice.
 * @throws the error of an unreadable file if it is needed to choose a timeline, or nothing can be restored
 */
export async function readCatalogue(target: Target, signal?: AbortSignal): Promise<Catalogue> {
  const catalogue = await listUntilStable(target, signal)
  const { timelines } = catalogue
  const failure = timelines.findLast(({ unreadable }) => unreadable !== undefined)?.unreadable
  if (failure !== undefined && timelines.every(({ periods }) => periods.length === 0)) throw failure
  return catalogue
}

async function listUntilStable(
  target: Target,
  signal: AbortSignal | undefined,
): Promise<Catalogue> {
  let seen: string[] = []
  for (let listings = 1; ; listings++) {
    const catalogue = await skippingUnreadable(target, (skipping, failures) =>
      listOnce(target, skipping, failures, signal),
    )
    const faults = catalogue.timelines
      .flatMap(({ id, gaps, periods }) =>
        periods.length === 0 ? id : gaps.map(({ after }) => `${id} ${after.index}`),
      )
      .concat(catalogue.problems)
    if (listings === maxListings || faults.every((fault) => seen.includes(fault))) return catalogue
    seen = faults
  }
}

/** The files that choose the timeline are read from `target`, because nothing can stand in for them. */
async function listOnce(
  target: Target,
  skipping: Target,
  failures: Unreadable,
  signal: AbortSignal | undefined,
): Promise<Catalogue> {
  const reader = new ArchiveReader(skipping, signal)
  const listing = await reader.list()
  const plain = new Set(listing.files)
  const timelines: Timeline[] = []
  const current = listing.keys.has(currentKey) ? await readCurrent(target, signal) : undefined
  const claim = listing.keys.has(claimKey) ? await readClaim(target, signal) : undefined
  const problems = current?.damage === undefined ? [] : [current.damage]
  const ids = new Set([...listing.bases, ...listing.runs].map(({ timeline }) => timeline))
  for (const id of ids) {
    const report = (error: unknown) => {
      if (!hasCode(error, 'data-corrupt')) throw error
      problems.push(error.message)
      return undefined
    }
    const empty = { timeline: id, runs: [], manifests: [], stretches: [], bases: [], problems: [] }
    const survey: ArchiveContents = (await reader.survey(listing, id).catch(report)) ?? empty
    const lineageKey = timelineLineageKey(id)
    const lineage = listing.keys.has(lineageKey)
      ? await readLineage(skipping, lineageKey, signal).catch(report)
      : undefined
    const histories = await findHistories(reader, survey)
    const unreadable = [...failures].find(([key]) => key.startsWith(`${archiveFolder}/${id}-`))?.[1]
    // A timeline that cannot be read at all may still be the latest.
    if (histories.length === 0 && unreadable !== undefined) histories.push(new Map())
    for (const history of histories) {
      const fork = histories.length === 1 ? undefined : history
      const name = fork === undefined ? id : `${id}.${forkName(fork, histories)}`
      const timeline = describeTimeline(name, survey, contentsOf(survey, history), listing)
      const isMarked = listing.keys.has(abandonedKey(id))
      timelines.push({
        ...timeline,
        fork,
        lineage,
        unreadable,
        unreadableEnd:
          timeline.periods.length === 0
            ? unreadable
            : newerBaseFailure(timeline, survey, listing, failures),
        ...(isMarked && { isMarked }),
      })
    }
    problems.push(...survey.problems, ...missingSnapshots(survey, listing))
    const bases = unreadable
      ? listing.bases.filter(({ timeline }) => timeline === id)
      : survey.bases
    for (const { snapshot } of bases) plain.delete(snapshot)
  }
  const snapshots = [...plain].flatMap((name) => {
    const dateMs = snapshotDateMs(name)
    return dateMs === undefined ? [] : { name, dateMs }
  })
  timelines.sort((a, b) => startMsOf(a) - startMsOf(b))
  return { timelines, current, claim, snapshots, problems }
}

function newerBaseFailure(
  { periods }: Timeline,
  { timeline }: ArchiveContents,
  { bases }: Listing,
  failures: Unreadable,
): MetastoreError | undefined {
  const newest = periods.at(-1)?.bases.at(-1)?.snapshot ?? ''
  return bases
    .filter((base) => base.timeline === timeline && base.snapshot > newest)
    .flatMap((base) => failures.get(baseKey(base)) ?? [])[0]
}

/** When the timeline's oldest base was taken. */
export function startMsOf({ periods, end }: Timeline): number {
  return snapshotDateMs(periods[0]?.bases[0]?.snapshot ?? '') ?? end.timeMs
}

/** A writer that only this fork has in full: its earliest ancestor, so that takeovers keep the name. */
function forkName(history: WriterSet, all: readonly WriterSet[]): string {
  const others = all.filter((other) => other !== history)
  const sharedIndex = (writer: string) =>
    Math.max(...others.map((other) => other.get(writer)?.index ?? -1))
  const own = [...history].filter(([writer, { index }]) => index > sharedIndex(writer))
  return (own.at(-1) ?? [...history][0])?.[0] ?? ''
}

/** Retention deletes the oldest snapshots before their manifests, so those are not reported. */
function missingSnapshots({ bases }: ArchiveContents, { files }: Listing): string[] {
  const oldest = bases.findIndex(({ snapshot }) => files.has(snapshot))
  return bases
    .slice(Math.max(oldest, 0))
    .flatMap(({ snapshot }) => (files.has(snapshot) ? [] : `${snapshot} is missing`))
}

export function describeTimeline(
  id: string,
  survey: ArchiveContents,
  { stretches, bases, positions }: Contents,
  { files }: Listing,
): Timeline {
  const periods: (Period & { bases: BaseManifest[] })[] = []
  for (const base of bases.filter(({ snapshot }) => files.has(snapshot))) {
    const open = periods.at(-1)
    if (open !== undefined && base.position.index <= open.last.index) open.bases.push(base)
    else periods.push({ first: base.position, bases: [base], ...follow(stretches, base.position) })
  }
  const end = positions.at(-1) ?? { index: 0, term: 0, revision: 0, timeMs: 0 }
  const gaps = periods
    .map(({ last }, at) => ({ after: last, before: periods[at + 1]?.first ?? end }))
    .filter(({ after, before }) => after.index < before.index)
  const clusterId = (survey.bases[0] ?? survey.manifests[0])?.clusterId ?? ''
  return { id, clusterId, periods, gaps, end, stretches }
}

/** Follows segments from `first` until an entry is missing. */
function follow(stretches: readonly Stretch[], first: Position) {
  let last = first
  let segments = 0
  for (const stretch of stretches) {
    if (stretch.afterIndex > last.index) break
    if (stretch.last.index <= last.index) continue
    last = stretch.last
    segments += stretch.segments
  }
  return { last, segments }
}
