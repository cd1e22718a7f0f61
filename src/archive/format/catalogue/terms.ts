import type { Target } from '../../target/index.js'
import type { SegmentId } from '../files/names.js'
import type { Position } from '../files/position.js'
import type { Timeline } from './catalogue.js'
import { ArchiveReader, fewestSegments } from './survey.js'

type LogPosition = Pick<Position, 'index' | 'term'>

const maxSegments = 16

/** Returns the first known entry of each of the last terms up to `end`. It knows none before a gap or a damaged segment. */
export async function readTerms(
  target: Target,
  { periods, stretches }: Timeline,
  end: LogPosition,
  signal?: AbortSignal,
): Promise<LogPosition[]> {
  const reader = new ArchiveReader(target, signal)
  const start = periods.findLast(({ first }) => first.index <= end.index)?.first
  if (start === undefined) return []
  let at = start
  const elections: { after: LogPosition; id: SegmentId }[] = []
  for (const { run, afterIndex, last } of stretches) {
    if (afterIndex > at.index || at.index >= end.index) break
    if (last.index <= at.index) continue
    if (last.term === at.term) {
      at = last
      continue
    }
    for (const id of fewestSegments((await reader.listRun(run)).segments, at.index)) {
      if (id.firstIndex > at.index + 1 || at.index >= Math.min(last.index, end.index)) break
      if (id.last.term !== at.term) elections.push({ after: at, id })
      at = id.last
    }
  }
  if (at.index < end.index) return []
  const recent = elections.slice(-maxSegments)
  const { index, term } = recent[0]?.after ?? start
  let terms = [{ index, term }]
  for (const { after, id } of recent) {
    const parts = await reader.parts(id)
    if (!Array.isArray(parts)) terms = [{ index: id.last.index, term: id.last.term }]
    for (const part of Array.isArray(parts) ? parts : []) {
      for (const [offset, { term }] of part.entries.entries()) {
        const index = part.after.index + 1 + offset
        if (index > after.index && term !== terms.at(-1)?.term) terms.push({ index, term })
      }
    }
  }
  return terms.filter(({ index }) => index <= end.index)
}
