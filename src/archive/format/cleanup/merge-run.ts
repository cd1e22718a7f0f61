import { isDeepStrictEqual } from 'node:util'
import { hasCode, invariant, messageOf } from '../../../base/errors/errors.js'
import type { Target } from '../../target/index.js'
import { isTargetUnavailable } from '../../target/index.js'
import { fewestSegments, holds, stretchesOf } from '../catalogue/survey.js'
import { covers, parseSegmentKey, type SegmentId, segmentKey } from '../files/names.js'
import { isSamePosition } from '../files/position.js'
import {
  type ArchiveSegment,
  type Compress,
  decodeParts,
  encodeMerged,
  entryHeaderBytes,
  segmentTargetBytes,
} from '../files/segment.js'

export interface RunMergeOptions {
  readonly target: Target
  readonly compress: Compress
  /** Called for each file that is damaged or unreadable, and is therefore left as it is. */
  readonly onProblem: (problem: string) => void
  readonly signal?: AbortSignal | undefined
}

/** A larger file is not worth rewriting. */
const maxSourceBytes = 1024 * 1024
/** Most segments fit in one read of this size, which costs little if a segment is too large. */
const firstReadBytes = 64 * 1024
/** The most files that one call deletes, or reads without merging any. */
const maxFilesPerCall = 1000

/** Merges the segments of one run, from its start to its end. */
export class RunMerge {
  /** The entries up to here have been dealt with. */
  doneIndex = 0
  readonly #options: RunMergeOptions
  readonly #unusable = new Set<string>()

  constructor(options: RunMergeOptions) {
    this.#options = options
  }

  /** The files that are still to be dealt with. */
  remaining(segments: readonly SegmentId[]): SegmentId[] {
    const usable = segments.filter((id) => !this.#unusable.has(segmentKey(id)))
    return fewestSegments(usable, this.doneIndex)
  }

  /**
   * Stores the next merged segment, and returns it. Otherwise, passes over some remaining files.
   * @param baseIndexes where to cut, so that retention can delete all that precedes a base
   */
  async mergeNext(
    segments: readonly SegmentId[],
    baseIndexes: readonly number[],
  ): Promise<SegmentId | undefined> {
    const steps = stretchesOf(segments, 0).flatMap(({ stepsBack }) => stepsBack)
    // Plans find a clock step by the names of its segment and the one before it.
    const hasStep = (id: SegmentId) => steps.some(({ index }) => holds(id, index))
    const canFollow = (id: SegmentId, previous: SegmentId) =>
      id.firstIndex <= previous.last.index + 1 &&
      !hasStep(id) &&
      !hasStep(previous) &&
      !baseIndexes.some((index) => holds(id, index))
    const remaining = this.remaining(segments)
    const joins = remaining.map((id, at) => at > 0 && canFollow(id, remaining[at - 1] ?? id))
    const unusable = this.#unusable.size
    for (const [at, first] of remaining.slice(0, maxFilesPerCall).entries()) {
      const cut = joins.indexOf(false, at + 1)
      const group = remaining.slice(at, cut < 0 ? undefined : cut)
      const { parts, files } = await this.#gather(group.length > 1 ? group : [])
      if (files > 1) return this.#store(parts)
      // Without the file that failed, others may hold its entries.
      if (this.#unusable.size > unusable) break
      this.doneIndex = first.last.index
    }
    return undefined
  }

  /**
   * Reads a merged segment back, and deletes files that it covers. A file gives way only to a larger
   * one, so two members that do this at once cannot delete each other's last copy.
   * @returns whether any are left for another call
   */
  async deleteCovered(merged: SegmentId, segments: readonly SegmentId[]): Promise<boolean> {
    const { target, signal } = this.#options
    const covered = segments.filter((id) => covers(merged, id))
    if (covered.length === 0) return false
    const parts = await this.#read(merged, (key) => target.get(key, { signal }))
    if (parts === undefined) this.doneIndex = Math.min(this.doneIndex, merged.firstIndex - 1)
    // A retried upload can also cover its first attempt, whose name may show a clock step.
    if (parts === undefined || parts.length === 1) return false
    for (const id of covered.slice(0, maxFilesPerCall)) {
      await target.delete(segmentKey(id), { signal })
    }
    return covered.length > maxFilesPerCall
  }

  /** Reads as many of the files as fit together. */
  async #gather(ids: readonly SegmentId[]): Promise<{ parts: ArchiveSegment[]; files: number }> {
    const parts: ArchiveSegment[] = []
    let files = 0
    let bytes = 0
    for (const id of ids) {
      const end = parts.at(-1)?.last
      const read = await this.#read(id, (key) => this.#getIfSmall(key))
      const added = read?.filter(({ last }) => last.index > (end?.index ?? this.doneIndex)) ?? []
      if (added[0] === undefined || !isSamePosition(added[0].after, end ?? added[0].after)) break
      for (const { entries } of added) {
        for (const { data } of entries) bytes += entryHeaderBytes + data.length
      }
      if (bytes > segmentTargetBytes) break
      if (added.some(({ after, last }) => last.timeMs < after.timeMs)) break
      parts.push(...added)
      files++
    }
    return { parts, files }
  }

  async #store(parts: readonly ArchiveSegment[]): Promise<SegmentId> {
    const { target, compress, signal } = this.#options
    const { key, bytes } = await encodeMerged(parts, compress)
    const decoded = decodeParts(key, bytes)
    const isFaithful = parts.every((part, at) => isSameSegment(part, decoded[at]))
    invariant(isFaithful, `${key} differs from the segments that it was merged from`)
    await target.put(key, bytes, { signal })
    const id = parseSegmentKey(key) as SegmentId
    this.#unusable.delete(key)
    this.doneIndex = id.last.index
    return id
  }

  async #getIfSmall(key: string): Promise<Buffer | undefined> {
    const { target, signal } = this.#options
    const start = await target.get(key, { length: firstReadBytes, signal })
    if (start.length < firstReadBytes) return start
    const size = (await target.size(key, { signal })) ?? 0
    return size > maxSourceBytes ? undefined : target.get(key, { signal })
  }

  async #read(
    id: SegmentId,
    get: (key: string) => Promise<Buffer | undefined>,
  ): Promise<ArchiveSegment[] | undefined> {
    const { onProblem, signal } = this.#options
    const key = segmentKey(id)
    try {
      const bytes = await get(key)
      return bytes && decodeParts(key, bytes)
    } catch (error) {
      if (signal?.aborted || isTargetUnavailable(error)) throw error
      this.#unusable.add(key)
      // Retention or another member's merge may have deleted it.
      if (!hasCode(error, 'backup-not-found')) onProblem(messageOf(error))
      return undefined
    }
  }
}

function isSameSegment(
  { entries, ...rest }: ArchiveSegment,
  other: ArchiveSegment | undefined,
): boolean {
  if (other === undefined) return false
  const { entries: others, ...otherRest } = other
  return (
    isDeepStrictEqual(rest, otherRest) &&
    entries.every(({ term, data }, at) => {
      const entry = others[at]
      return term === entry?.term && Buffer.compare(data, entry.data) === 0
    })
  )
}
