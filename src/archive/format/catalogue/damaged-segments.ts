import type { Target } from '../../target/index.js'
import { segmentKey } from '../files/names.js'
import type { Period, Timeline } from './catalogue.js'
import { ArchiveReader } from './survey.js'

/** Reads every segment of a period without applying it, and returns what is wrong with each. */
export async function findDamagedSegments(
  target: Target,
  { stretches }: Timeline,
  period: Period,
  signal?: AbortSignal,
): Promise<string[]> {
  const reader = new ArchiveReader(target, signal)
  const problems: string[] = []
  for (const stretch of stretches) {
    const afterIndex = Math.max(stretch.afterIndex, period.first.index)
    const lastIndex = Math.min(stretch.last.index, period.last.index)
    if (afterIndex >= lastIndex) continue
    const ids = (await reader.listRun(stretch.run)).segments.filter(
      ({ firstIndex, last }) => last.index > afterIndex && firstIndex <= lastIndex,
    )
    const found = await reader.map(ids, async (id, reader) => {
      const parts = await reader.parts(id)
      return Array.isArray(parts) ? [] : [{ key: segmentKey(id), problem: parts.message }]
    })
    if (found.flat().length === 0) continue
    // A segment that has been merged and deleted meanwhile is not a problem.
    const left = new Set((await reader.listRun(stretch.run)).segments.map(segmentKey))
    problems.push(...found.flat().flatMap(({ key, problem }) => (left.has(key) ? problem : [])))
  }
  return problems
}
