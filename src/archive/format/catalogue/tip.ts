import type { Target } from '../../target/index.js'
import type { BaseManifest, RunManifest } from '../files/manifests.js'
import type { RunId } from '../files/names.js'
import type { Position } from '../files/position.js'
import type { ArchivedEntry } from '../files/segment.js'
import { describeTimeline, type Gap } from './catalogue.js'
import { contentsOf, findHistories } from './histories.js'
import { ArchiveReader, type Listing } from './survey.js'

/** Where a new writer can continue. */
export interface Tip {
  readonly writer: string
  readonly position: Position
  /** Undefined if no intact segment holds it, as when the tip is a base. */
  readonly entry: ArchivedEntry | undefined
  /** Whether a base and the segments after it lead to the tip. If not, take a base. */
  readonly hasBase: boolean
  /** Whether other writers have archived another history in this timeline. */
  readonly isForked: boolean
  /** The earliest position that was read. */
  readonly first: Position | undefined
  /** Reliable only in a young timeline, because older runs are not read. */
  readonly lastGap: Gap | undefined
  /** A gap that no base follows yet. */
  readonly openGap: Gap | undefined
  /** The newest base. */
  readonly base: BaseManifest | undefined
  /** Those of the runs that were read, which include each writer's last. */
  readonly manifests: readonly RunManifest[]
  readonly listing: Listing
}

/** Finds the end of a timeline's longest history. Reads only the runs since the newest base. */
export async function findTip(
  target: Target,
  timeline: string,
  signal?: AbortSignal,
): Promise<Tip | undefined> {
  const reader = new ArchiveReader(target, signal)
  const listing = await reader.list()
  const survey = await reader.survey(listing, timeline, recentRuns)
  const [history, ...forks] = await findHistories(reader, survey)
  if (history === undefined) return undefined
  const contents = contentsOf(survey, history)
  const { periods, gaps } = describeTimeline(timeline, survey, contents, listing)
  const period = periods.at(-1)
  const openGap = period && gaps.find(({ after }) => after.index >= period.last.index)
  const base = period?.bases.at(-1)
  const common = {
    isForked: forks.length > 0,
    first: contents.positions[0],
    lastGap: gaps.at(-1),
    openGap,
    base,
    manifests: survey.manifests,
    listing,
  }
  const stretch = contents.stretches.toSorted((a, b) => a.last.index - b.last.index).at(-1)
  const archived = stretch?.last.index ?? -1
  // A base can be ahead of the segments. Unless its writer began a new period, the entries in
  // between are still to be archived.
  const startsPeriod =
    base !== undefined &&
    base.position.index > archived &&
    (stretch === undefined ||
      survey.runs.some(({ writer, afterIndex }) => writer === base.writer && afterIndex > archived))
  if (startsPeriod) {
    return {
      writer: base.writer,
      position: base.position,
      entry: undefined,
      hasBase: true,
      ...common,
    }
  }
  if (stretch === undefined) return undefined
  const segment = await reader.segmentAt(stretch.run, archived, stretch.lastSegment)
  const entry = segment?.entries[archived - segment.after.index - 1]
  const hasBase = entry !== undefined && period !== undefined && period.last.index >= archived
  return { writer: stretch.run.writer, position: stretch.last, entry, hasBase, ...common }
}

/** Leaves out runs that end well before the newest base. `runs` is sorted by writer and index. */
function recentRuns(runs: RunId[], bases: readonly BaseManifest[]): RunId[] {
  const from = bases.at(-1)?.position.index ?? 0
  // A writer's last run may still be empty, so the one before it is always read.
  return runs.filter(({ writer }, at) => {
    const later = runs[at + 2]
    return later?.writer !== writer || later.afterIndex > from
  })
}
