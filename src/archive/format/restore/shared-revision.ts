import type { Target } from '../../target/index.js'
import type { Timeline } from '../catalogue/catalogue.js'
import { ArchiveReader } from '../catalogue/survey.js'
import type { Position } from '../files/position.js'

/** Returns a cluster's last revision at or before a time, or 0 if its history starts later. */
export type RevisionAt = (timeMs: number) => Promise<number>

/**
 * Returns the last revision of a timeline that a cluster is known to have too, or 1. Histories that
 * have parted use the same revisions, but not in the same millisecond. Only the ends of segments are
 * compared, so the result may be too low.
 */
export async function findSharedRevision(
  target: Target,
  { stretches, periods }: Timeline,
  revisionAt: RevisionAt,
  signal?: AbortSignal,
): Promise<number> {
  const bases = periods.flatMap(({ bases }) => bases.map(({ position }) => position))
  const coarse = await bisect([...bases, ...stretches.map(({ last }) => last)], revisionAt)
  const index = coarse.parted?.index ?? 0
  const stretch = stretches.find(
    ({ afterIndex, last }) => afterIndex < index && index <= last.index,
  )
  if (stretch === undefined) return coarse.revision
  const { segments } = await new ArchiveReader(target, signal).listRun(stretch.run)
  const ends = segments.map(({ last }) => last).filter((last) => last.index < index)
  return Math.max(coarse.revision, (await bisect(ends, revisionAt)).revision)
}

/** Whether a cluster has the revision of a position, from the same millisecond. Undefined if it cannot tell. */
export async function sharesRevision(
  { revision, timeMs }: Position,
  revisionAt: RevisionAt,
): Promise<boolean | undefined> {
  const own = timeMs > 1 ? await revisionAt(timeMs) : 0
  if (own === 0) return undefined
  return own >= revision && (await revisionAt(timeMs - 1)) < revision
}

/** Returns the last revision that the cluster has, and the first position that it lacks. */
async function bisect(
  positions: readonly Position[],
  revisionAt: RevisionAt,
): Promise<{ revision: number; parted: Position | undefined }> {
  const timed = positions.filter(({ timeMs }) => timeMs > 1).sort((a, b) => a.index - b.index)
  let revision = 1
  let low = 0
  let high = timed.length
  while (low < high) {
    const middle = Math.floor((low + high) / 2)
    const position = timed[middle] as Position
    const isShared = await sharesRevision(position, revisionAt)
    if (isShared) revision = position.revision
    if (isShared !== false) low = middle + 1
    else high = middle
  }
  return { revision, parted: timed[high] }
}
