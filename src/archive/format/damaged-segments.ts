import type { Target } from '../target/index.js'
import type { Period, Timeline } from './catalogue.js'
import { ArchiveReader, inParallel } from './survey.js'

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
    const found = await inParallel(ids, async (id) => {
      const segment = await reader.segment(id)
      return 'entries' in segment ? [] : [segment.message]
    })
    problems.push(...found.flat())
  }
  return problems
}
