import { type TermStart, TermStarts } from '../../../store/index.js'
import type { Target } from '../../target/index.js'
import type { SegmentId } from '../files/names.js'
import type { Position } from '../files/position.js'
import type { Timeline } from './catalogue.js'
import { ArchiveReader, fewestSegments } from './survey.js'

type LogPosition = Pick<Position, 'index' | 'term'>

const maxSegments = 48
/** How many segments are searched for a term's first write. */
const segmentsPerTerm = 3

/** Returns the first known entry of each of the last terms up to `end`. It knows none before a gap or a damaged segment. */
export async function readTerms(
  target: Target,
  { periods, stretches }: Timeline,
  end: LogPosition,
  signal?: AbortSignal,
): Promise<TermStart[]> {
  const reader = new ArchiveReader(target, signal)
  const start = periods.findLast(({ first }) => first.index <= end.index)?.first
  if (start === undefined) return []
  let at = start
  let wanted = 0
  const elections: { after: LogPosition; id: SegmentId }[] = []
  for (const { run, afterIndex, last } of stretches) {
    if (afterIndex > at.index || at.index >= end.index) break
    if (last.index <= at.index) continue
    if (last.term === at.term && wanted <= 0) {
      at = last
      continue
    }
    for (const id of fewestSegments((await reader.listRun(run)).segments, at.index)) {
      if (id.firstIndex > at.index + 1 || at.index >= Math.min(last.index, end.index)) break
      if (id.last.term !== at.term) wanted = segmentsPerTerm
      if (wanted-- > 0) elections.push({ after: at, id })
      at = id.last
    }
  }
  if (at.index < end.index) return []
  const recent = elections.slice(-maxSegments)
  let terms = new TermStarts(recent[0]?.after ?? start)
  for (const { after, id } of recent) {
    const parts = await reader.parts(id)
    if (!Array.isArray(parts)) terms = new TermStarts(id.last)
    for (const entry of Array.isArray(parts) ? parts.flatMap(({ entries }) => entries) : []) {
      if (entry.index > after.index && entry.index <= end.index) terms.add(entry, entry.data)
    }
  }
  return terms.list.filter(({ index }) => index <= end.index)
}
