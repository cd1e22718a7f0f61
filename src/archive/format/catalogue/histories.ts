import { mayBeSameEntry } from '../../../store/index.js'
import type { BaseManifest } from '../files/manifests.js'
import { areCompatible, type Position } from '../files/position.js'
import type { ArchiveSegment } from '../files/segment.js'
import type { ArchiveContents, ArchiveReader, Stretch } from './survey.js'

/** The writers that share a history, each with the last position at which it is known to. */
export type WriterSet = ReadonlyMap<string, Position>

/** What some writers have archived of one history. */
export interface Contents {
  /** In order of their first entry. */
  readonly stretches: readonly Stretch[]
  /** Oldest first. */
  readonly bases: readonly BaseManifest[]
  /** Every position that a name or a manifest shows, in order. */
  readonly positions: readonly Position[]
}

const endless: Position = { index: Number.POSITIVE_INFINITY, term: 0, revision: 0, timeMs: 0 }

/**
 * Groups the writers of a timeline by history, the longest first. There is more than one only if
 * their files contradict each other, as those of a cloned data directory do.
 */
export async function findHistories(
  reader: ArchiveReader,
  survey: ArchiveContents,
): Promise<WriterSet[]> {
  const histories: Map<string, Position>[] = []
  for (const { writer, own, end } of writersOf(survey)) {
    let isPlaced = false
    for (const history of histories) {
      const shared = history.get(writer)?.index ?? -1
      const verdict =
        shared >= end.index ? 'known' : await compare(reader, own, contentsOf(survey, history))
      if (verdict === 'same') join(survey, history, writer)
      isPlaced ||= verdict !== 'different'
    }
    if (!isPlaced) histories.push(join(survey, new Map(), writer))
  }
  return histories
}

/** The part of a writer's history that the parents in run manifests prove. */
export function ancestryOf(survey: ArchiveContents, writer: string): WriterSet {
  return join(survey, new Map(), writer)
}

/** Returns each writer's own contents, starting with the one that got furthest. */
export function writersOf(
  survey: ArchiveContents,
): { writer: string; own: Contents; end: Position }[] {
  const origins = [...survey.runs, ...survey.bases]
  return [...new Set(origins.map(({ writer }) => writer))]
    .flatMap((writer) => {
      const own = contentsOf(survey, new Map([[writer, endless]]))
      const end = own.positions.at(-1)
      return end === undefined ? [] : { writer, own, end }
    })
    .sort((a, b) => b.end.index - a.end.index)
}

/** Whether a writer's entry at `index` is part of the history. */
export function includes(history: WriterSet, writer: string, index: number): boolean {
  return index <= (history.get(writer)?.index ?? -1)
}

export function contentsOf(survey: ArchiveContents, history: WriterSet): Contents {
  const holds = (writer: string, index: number) => includes(history, writer, index)
  const stretches = survey.stretches
    .filter(({ run, afterIndex }) => holds(run.writer, afterIndex + 1))
    .map((stretch) => {
      const limit = history.get(stretch.run.writer) ?? endless
      return limit.index < stretch.last.index ? { ...stretch, last: limit } : stretch
    })
    .sort((a, b) => a.afterIndex - b.afterIndex)
  const bases = survey.bases.filter(({ writer, position }) => holds(writer, position.index))
  const positions = [
    ...stretches.map(({ last }) => last),
    ...bases.map(({ position }) => position),
    ...survey.manifests.flatMap(({ writer, after }) => (holds(writer, after.index) ? after : [])),
  ].sort((a, b) => a.index - b.index)
  return { stretches, bases, positions }
}

/** Adds all of `writer`, and its parents and children up to where they were continued. */
function join(survey: ArchiveContents, history: Map<string, Position>, writer: string) {
  const links = survey.manifests.filter(({ parent }) => parent !== undefined)
  const pending: [string, Position][] = [[writer, endless]]
  for (const [next, limit] of pending) {
    if ((history.get(next)?.index ?? -1) >= limit.index) continue
    history.set(next, limit)
    for (const { writer: child, parent = child, after } of links) {
      if (next !== child && next !== parent) continue
      pending.push([next === child ? parent : child, after.index < limit.index ? after : limit])
    }
  }
  return history
}

/**
 * Compares two sets of files where they last overlap. Without an overlap, as across a gap, they are
 * the same history if nothing contradicts it. The result is unknown if a segment is damaged.
 */
async function compare(
  reader: ArchiveReader,
  a: Contents,
  b: Contents,
): Promise<'same' | 'different' | 'unknown'> {
  const starts = [...(await readStarts(reader, a, b)), ...(await readStarts(reader, b, a))]
  if (!areOrdered([...a.positions, ...b.positions, ...starts])) return 'different'
  const stretchAt = ({ stretches }: Contents, index: number) =>
    stretches.find(({ afterIndex, last }) => afterIndex < index && index <= last.index)
  const lastShared = (own: Contents, other: Contents) =>
    own.positions.findLast(({ index }) => stretchAt(other, index) !== undefined)
  const ofA = lastShared(a, b)
  const ofB = lastShared(b, a)
  const probe = (ofA?.index ?? -1) > (ofB?.index ?? -1) ? ofA : ofB
  if (probe === undefined) return 'same'
  const segments: ArchiveSegment[] = []
  for (const side of [a, b]) {
    const stretch = stretchAt(side, probe.index)
    if (stretch === undefined) continue
    const segment = await reader.segmentAt(stretch.run, probe.index)
    if (segment === undefined) return 'unknown'
    segments.push(segment)
  }
  return agree(segments, probe) ? 'same' : 'different'
}

/** Where a stretch seems to continue `other` but has lost its run manifest, only its first segment shows what it follows. */
async function readStarts(
  reader: ArchiveReader,
  own: Contents,
  other: Contents,
): Promise<Position[]> {
  const indexesOf = ({ positions }: Contents) => new Set(positions.map(({ index }) => index))
  const known = indexesOf(own)
  const continued = indexesOf(other)
  const starts: Position[] = []
  for (const { run, afterIndex } of own.stretches) {
    if (known.has(afterIndex) || !continued.has(afterIndex)) continue
    const segment = await reader.segmentAt(run, afterIndex + 1)
    if (segment !== undefined) starts.push(segment.after)
  }
  return starts
}

/** Whether the segments pass through `probe`, with the same entries up to there. */
function agree(segments: readonly ArchiveSegment[], probe: Position): boolean {
  const bounds = segments.flatMap(({ after, last }) => [after, last])
  if (!bounds.every((bound) => areCompatible(bound, probe))) return false
  const from = Math.max(...segments.map(({ after }) => after.index))
  const [first = [], second = first] = segments.map(({ after, entries }) =>
    entries.slice(from - after.index, probe.index - after.index),
  )
  return (
    first.at(-1)?.term === probe.term &&
    first.every(({ term, data }, at) => {
      const other = second[at]
      return term === other?.term && mayBeSameEntry(data, other.data)
    })
  )
}

function areOrdered(positions: Position[]): boolean {
  return positions
    .sort((a, b) => a.index - b.index)
    .every((position, at) => areCompatible(positions[at - 1] ?? position, position))
}
