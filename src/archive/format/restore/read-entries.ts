import { MetastoreError } from '../../../base/errors/errors.js'
import type { Target } from '../../target/index.js'
import { ArchiveReader, fewestSegments, type Stretch } from '../catalogue/survey.js'
import type { BaseManifest } from '../files/manifests.js'
import { type SegmentId, segmentKey } from '../files/names.js'
import { areCompatible, type Position } from '../files/position.js'
import type { ArchiveSegment } from '../files/segment.js'
import { lastRestorable, type Plan, pastTest } from './plan.js'

const prefetchedSegments = 8

/**
 * Yields the entries that follow `base`, without a hole or a repetition, until the segment that
 * holds the plan's point. If a segment is damaged or missing, another one with the same entries
 * takes its place.
 * @throws `data-corrupt`, naming the last point that can be restored, if there is none
 */
export async function* readEntries(
  target: Target,
  { timeline, point, through }: Plan,
  base: BaseManifest,
  signal?: AbortSignal,
): AsyncGenerator<ArchiveSegment> {
  const reader = new ArchiveReader(target, signal)
  let at = base.position
  const isPast = pastTest(timeline, point)
  const isDone = () => at.index >= through.index || isPast(at)
  while (!isDone()) {
    const from = at
    let fault = `the archive has a gap (log entry ${at.index + 1} is missing)`
    for (const stretch of timeline.stretches) {
      if (stretch.afterIndex > at.index || stretch.last.index <= at.index) continue
      const end = stretch.last.index < through.index ? stretch.last : through
      for await (const segment of follow(reader, stretch, at, end)) {
        if (typeof segment === 'string') {
          fault = segment
          continue
        }
        yield segment
        at = segment.last
        if (isDone()) return
      }
      if (at !== from) break
    }
    if (at === from) throw new MetastoreError('data-corrupt', `${fault}; ${lastRestorable(at)}`)
  }
}

/** Yields one run's segments between two positions, or what is wrong with them, up to a hole. */
async function* follow(
  reader: ArchiveReader,
  { run }: Stretch,
  from: Position,
  end: Position,
): AsyncGenerator<ArchiveSegment | string> {
  const failed = new Set<string>()
  let at = from
  // After a failure, the next listing may show the files that the segment was merged from or into.
  for (let failures = 0; failures === failed.size; failures++) {
    const usable = (await reader.listRun(run)).segments.filter(
      (id) => id.firstIndex <= end.index && !failed.has(segmentKey(id)),
    )
    for await (const { id, parts } of readAhead(reader, fewestSegments(usable, at.index))) {
      if (id.firstIndex > at.index + 1) return
      const rest = Array.isArray(parts) ? parts.filter(({ last }) => last.index > at.index) : []
      if (rest[0] === undefined || !continues(rest[0], at)) {
        failed.add(segmentKey(id))
        yield Array.isArray(parts) ? `${segmentKey(id)} belongs to another timeline` : parts.message
        break
      }
      for (const part of rest) {
        const trimmed = trim(part, at, end)
        yield trimmed
        at = trimmed.last
        if (at.index >= end.index) return
      }
    }
  }
}

async function* readAhead(
  reader: ArchiveReader,
  ids: readonly SegmentId[],
): AsyncGenerator<{ id: SegmentId; parts: ArchiveSegment[] | MetastoreError }> {
  const fetching = new Map<SegmentId, Promise<Buffer>>()
  try {
    for (const [place, id] of ids.entries()) {
      for (const next of ids.slice(place, place + prefetchedSegments)) {
        if (fetching.has(next)) continue
        const bytes = reader.fetch(next)
        // A failure matters only if the segment turns out to be needed.
        bytes.catch(() => {})
        fetching.set(next, bytes)
      }
      const parts = await reader.decode(id, fetching.get(id) as Promise<Buffer>)
      fetching.delete(id)
      yield { id, parts }
    }
  } finally {
    await Promise.allSettled(fetching.values())
  }
}

function continues({ after, last, entries }: ArchiveSegment, at: Position): boolean {
  const term = entries[at.index - after.index - 1]?.term ?? after.term
  return term === at.term && areCompatible(after, at) && areCompatible(at, last)
}

function trim(segment: ArchiveSegment, after: Position, end: Position): ArchiveSegment {
  const last = end.index < segment.last.index ? end : segment.last
  const offset = segment.after.index
  const entries = segment.entries.slice(after.index - offset, last.index - offset)
  const hashes = segment.hashes.filter(({ index }) => index <= last.index)
  return { run: segment.run, after, last, entries, hashes }
}
