// Decides whether a cluster has left an archive. It reads only names there, and so needs no key.

import { ArchiveReader } from '../format/catalogue/survey.js'
import { type Position, type RevisionAt, type RunId, sharesRevision } from '../format/index.js'
import type { Target } from '../target/index.js'
import { type Bootstrap, findGenerations, findOwnTimelines } from './starting-point.js'

export interface MovingCluster {
  readonly bootstrap: Bootstrap
  /** Catches up with the leader, and returns this member's position. */
  readonly catchUp: () => Promise<Position>
  readonly revisionAt: RevisionAt
}

export interface TimelineEnd {
  readonly timeline: string
  readonly end: Position
}

/**
 * Returns the longest of the bootstrap's timelines that ends within the cluster's history. They are
 * `foreign` if all have other writes: the cluster is then a copy of the one that wrote them.
 */
export async function findOwnEnd(
  raw: Target,
  cluster: MovingCluster,
  signal: AbortSignal,
): Promise<TimelineEnd | 'foreign' | undefined> {
  const reader = new ArchiveReader(raw, signal)
  const { runs } = await reader.list()
  const { found } = await findGenerations(cluster.bootstrap, async (timeline) => {
    const end = await listedEnd(
      reader,
      runs.filter((run) => run.timeline === timeline),
    )
    return end && { timeline, end }
  })
  if (found.length === 0) return undefined
  const own = await cluster.catchUp()
  for (const each of found.sort((a, b) => b.end.index - a.end.index)) {
    if (await mayBeWithin(each.end, own, cluster)) return each
  }
  return 'foreign'
}

/** Whether `current` restores the cluster at least as far as `end`, and is not `raw` by another name. */
export async function hasMovedOn(
  raw: Target,
  { end }: TimelineEnd,
  current: Target,
  cluster: MovingCluster,
  signal: AbortSignal,
): Promise<boolean> {
  const { existing } = await findOwnTimelines(current, cluster.bootstrap, '', signal)
  const own = await cluster.catchUp()
  for (const { timeline, tip } of existing) {
    if (!tip.hasBase || tip.position.index < end.index) continue
    if (!(await mayBeWithin(tip.position, own, cluster))) continue
    // In this order, one target under two names shows no new writer.
    const writers = await writersOf(current, timeline, signal)
    const earlier = await writersOf(raw, timeline, signal)
    return writers.some((writer) => !earlier.includes(writer))
  }
  return false
}

async function mayBeWithin(
  position: Position,
  own: Position,
  { revisionAt }: MovingCluster,
): Promise<boolean> {
  const { index, term, revision } = position
  if (index > own.index || term > own.term || revision > own.revision) return false
  return (await sharesRevision(position, revisionAt)) !== false
}

/** The name of an empty run has only an index, so earlier runs are listed until one has segments. */
async function listedEnd(reader: ArchiveReader, runs: RunId[]): Promise<Position | undefined> {
  const [newest] = runs.sort((a, b) => b.afterIndex - a.afterIndex)
  if (newest === undefined) return undefined
  for (const run of runs) {
    const ends = (await reader.listRun(run)).segments.map(({ last }) => last)
    const [last] = ends.sort((a, b) => b.index - a.index)
    if (last !== undefined) return { ...last, index: Math.max(last.index, newest.afterIndex) }
  }
  return { index: newest.afterIndex, term: 0, revision: 0, timeMs: 0 }
}

async function writersOf(target: Target, timeline: string, signal: AbortSignal): Promise<string[]> {
  const { runs } = await new ArchiveReader(target, signal).list()
  return runs.flatMap((run) => (run.timeline === timeline ? run.writer : []))
}
