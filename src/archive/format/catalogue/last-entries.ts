import type { Target } from '../../target/index.js'
import type { ArchivedEntry } from '../files/segment.js'
import { ArchiveReader, fewestSegments } from './survey.js'
import type { Tip } from './tip.js'

/**
 * Yields the entries of a timeline that has not forked, newest first, back to the segment with its last revision.
 * It skips those that are missing or damaged.
 */
export async function* readLastEntries(
  target: Target,
  timeline: string,
  { listing, position }: Tip,
  signal: AbortSignal,
): AsyncGenerator<ArchivedEntry> {
  const reader = new ArchiveReader(target, signal)
  const runs = listing.runs.filter((run) => run.timeline === timeline)
  let next = position.index
  for (const run of runs.sort((a, b) => b.afterIndex - a.afterIndex)) {
    for (const id of fewestSegments((await reader.listRun(run)).segments, 0).reverse()) {
      if (id.last.revision < position.revision) break
      const parts = id.firstIndex > next ? [] : await reader.parts(id)
      if (!Array.isArray(parts)) continue
      for (const entry of parts.flatMap(({ entries }) => entries).reverse()) {
        if (entry.index > next) continue
        next = entry.index - 1
        yield entry
      }
      if (parts[0] && parts[0].after.revision < position.revision) return
    }
  }
}
