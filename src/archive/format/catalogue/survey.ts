import { toAbortSignal, withLinkedSource } from '../../../base/async/cancel-signal.js'
import { hasCode, type MetastoreError } from '../../../base/errors/errors.js'
import type { Target } from '../../target/index.js'
import {
  type BaseManifest,
  decodeBase,
  decodeRun,
  maxManifestHeaderBytes,
  type RunManifest,
} from '../files/manifests.js'
import {
  archiveFolder,
  type BaseId,
  baseKey,
  parseBaseName,
  parseRunName,
  parseSegmentName,
  type RunId,
  runFolder,
  runKey,
  runManifestName,
  type SegmentId,
  segmentKey,
} from '../files/names.js'
import type { Position } from '../files/position.js'
import { type ArchiveSegment, decodeParts } from '../files/segment.js'
import { parseRecordRunName, type RecordRunId } from '../records/record-files.js'
import { asMissing } from './bases.js'

/** Segments of one run without a hole. Their names are listed again when they are needed. */
export interface Stretch {
  readonly run: RunId
  readonly afterIndex: number
  readonly last: Position
  readonly lastSegment: SegmentId
  readonly segments: number
  /** The end of its first segment that has a time. */
  readonly firstDated?: Position | undefined
  /** The ends of the segments in which the cluster's clock stepped back. Normally empty. */
  readonly stepsBack: readonly Position[]
}

/** The files of one timeline. Its size depends on the number of runs, not of segments. */
export interface ArchiveContents {
  readonly timeline: string
  /** Those that have a file. The folder of a deleted run may still be listed. */
  readonly runs: readonly RunId[]
  readonly manifests: readonly RunManifest[]
  readonly stretches: readonly Stretch[]
  /** Oldest first, including those whose snapshot is missing. */
  readonly bases: readonly BaseManifest[]
  readonly problems: readonly string[]
}

export interface Listing {
  readonly runs: readonly RunId[]
  readonly bases: readonly BaseId[]
  readonly recordRuns: readonly RecordRunId[]
  /** The keys of everything directly in the archive's folder. */
  readonly keys: ReadonlySet<string>
  /** The names at the target's top level. */
  readonly files: ReadonlySet<string>
}

const concurrentRequests = 8

/** Reads and lists the files of an archive, and ignores all others. */
export class ArchiveReader {
  readonly #target: Target
  readonly #signal: AbortSignal | undefined

  constructor(target: Target, signal: AbortSignal | undefined) {
    this.#target = target
    this.#signal = signal
  }

  /** Lists manifests before snapshots, the reverse of the order in which they are written. */
  async list(): Promise<Listing> {
    const names = await this.#target.list(archiveFolder, { signal: this.#signal })
    return {
      runs: names.flatMap((name) => parseRunName(name) ?? []),
      bases: names.flatMap((name) => parseBaseName(name) ?? []),
      recordRuns: names.flatMap((name) => parseRecordRunName(name) ?? []),
      keys: new Set(names.map((name) => `${archiveFolder}/${name}`)),
      files: new Set(await this.#target.list('', { signal: this.#signal })),
    }
  }

  /** `select` chooses the runs to read, given the bases. */
  async survey(
    listing: Listing,
    timeline: string,
    select: (runs: RunId[], bases: readonly BaseManifest[]) => RunId[] = (runs) => runs,
  ): Promise<ArchiveContents> {
    const problems: string[] = []
    const bases: BaseManifest[] = []
    const isOwn = (id: BaseId | RunId) => id.timeline === timeline
    await this.map(listing.bases.filter(isOwn), async (id, reader) => {
      const base = await reader.#manifest(baseKey(id), decodeBase, problems)
      if (base !== undefined) bases.push(base)
    })
    bases.sort((a, b) => a.position.index - b.position.index || compareNames(a, b))
    const runs = select(listing.runs.filter(isOwn), bases)
    const found = await this.map(runs, async (run, reader) => {
      const { segments, hasManifest } = await reader.listRun(run)
      const manifest = hasManifest
        ? await reader.#manifest(runKey(run), decodeRun, problems)
        : undefined
      const isStored = hasManifest || segments.length > 0
      return { isStored, manifest, stretches: stretchesOf(segments, manifest?.after.timeMs ?? 0) }
    })
    return {
      timeline,
      runs: runs.filter((_, at) => found[at]?.isStored),
      manifests: found.flatMap(({ manifest }) => manifest ?? []),
      stretches: found.flatMap(({ stretches }) => stretches),
      bases,
      problems: problems.sort(),
    }
  }

  /** Like {@link inParallel}, with a reader in place of the signal. */
  map<Item, Result>(
    items: readonly Item[],
    read: (item: Item, reader: ArchiveReader) => Promise<Result>,
  ): Promise<Result[]> {
    return inParallel(items, this.#signal, (item, signal) =>
      read(item, new ArchiveReader(this.#target, signal)),
    )
  }

  /** Returns the segments in order of their first entry. */
  async listRun(run: RunId): Promise<{ segments: SegmentId[]; hasManifest: boolean }> {
    const names = await this.#target.list(runFolder(run), { signal: this.#signal })
    return {
      segments: names.flatMap((name) => parseSegmentName(run, name) ?? []),
      hasManifest: names.includes(runManifestName),
    }
  }

  /**
   * Returns the segments that a file was merged from, or else its only one. Returns the error if it
   * is damaged or missing, and throws any other.
   */
  async parts(id: SegmentId): Promise<ArchiveSegment[] | MetastoreError> {
    return this.decode(id, this.fetch(id))
  }

  fetch(id: SegmentId): Promise<Buffer> {
    const key = segmentKey(id)
    return this.#target.get(key, { signal: this.#signal }).catch(asMissing(key))
  }

  /** Like {@link parts}, for a file that is already being fetched. */
  async decode(id: SegmentId, bytes: Promise<Buffer>): Promise<ArchiveSegment[] | MetastoreError> {
    try {
      return decodeParts(segmentKey(id), await bytes)
    } catch (error) {
      if (hasCode(error, 'data-corrupt')) return error
      throw error
    }
  }

  /**
   * Returns an intact segment of the run that holds the entry `index`, if there is one.
   * @param likely is tried first, which saves a listing
   */
  async segmentAt(
    run: RunId,
    index: number,
    likely?: SegmentId,
  ): Promise<ArchiveSegment | undefined> {
    const failed = new Set<string>()
    for (;;) {
      // A segment that has gone missing may have been merged since the last listing.
      const listed = likely && failed.size === 0 ? [likely] : (await this.listRun(run)).segments
      const id = listed.find((each) => holds(each, index) && !failed.has(segmentKey(each)))
      if (id === undefined) return undefined
      const parts = await this.parts(id)
      if (Array.isArray(parts)) return parts.find(({ last }) => last.index >= index)
      failed.add(segmentKey(id))
    }
  }

  async #manifest<Manifest>(
    key: string,
    decode: (key: string, bytes: Buffer) => Manifest,
    problems: string[],
  ): Promise<Manifest | undefined> {
    try {
      const options = { length: maxManifestHeaderBytes, signal: this.#signal }
      return decode(key, await this.#target.get(key, options))
    } catch (error) {
      if (hasCode(error, 'data-corrupt')) problems.push(error.message)
      // Retention may have deleted it since the listing.
      else if (!hasCode(error, 'backup-not-found')) throw error
      return undefined
    }
  }
}

function compareNames(a: BaseId, b: BaseId): number {
  return a.snapshot < b.snapshot ? -1 : Number(a.snapshot > b.snapshot)
}

export function holds({ firstIndex, last }: SegmentId, index: number): boolean {
  return firstIndex <= index && index <= last.index
}

/** Chooses the fewest of a run's segments that hold all of its entries after `afterIndex`. */
export function fewestSegments(segments: readonly SegmentId[], afterIndex: number): SegmentId[] {
  const chosen: SegmentId[] = []
  for (const id of segments) {
    const open = chosen.at(-1)
    if (id.last.index <= (open?.last.index ?? afterIndex)) continue
    const nextIndex = (chosen.at(-2)?.last.index ?? afterIndex) + 1
    if (open !== undefined && id.firstIndex <= Math.max(open.firstIndex, nextIndex)) chosen.pop()
    chosen.push(id)
  }
  return chosen
}

export function stretchesOf(segments: readonly SegmentId[], startMs: number): Stretch[] {
  const stretches: Stretch[] = []
  for (const lastSegment of segments) {
    const { run, firstIndex, last } = lastSegment
    const open = stretches.at(-1)
    const step = last.timeMs < (open?.last.timeMs ?? startMs) ? [last] : []
    const dated = last.timeMs > 0 ? last : undefined
    if (open === undefined || firstIndex > open.last.index + 1) {
      stretches.push({
        run,
        afterIndex: firstIndex - 1,
        last,
        lastSegment,
        segments: 1,
        firstDated: dated,
        stepsBack: step,
      })
    } else if (last.index > open.last.index) {
      const stepsBack = step.length === 0 ? open.stepsBack : [...open.stepsBack, ...step]
      stretches[stretches.length - 1] = {
        ...open,
        last,
        lastSegment,
        segments: open.segments + 1,
        firstDated: open.firstDated ?? dated,
        stepsBack,
      }
    }
  }
  return stretches
}

/**
 * Like `map`, a few items at a time. After a failure, it waits for those in progress. `work` gets a
 * linked signal, so that callers who share `signal` stay within Node's listener limit.
 */
export function inParallel<Item, Result>(
  items: readonly Item[],
  signal: AbortSignal | undefined,
  work: (item: Item, signal: AbortSignal) => Promise<Result>,
): Promise<Result[]> {
  return withLinkedSource(signal, async (source) => {
    const linked = toAbortSignal(source)
    const results: Result[] = []
    for (let at = 0; at < items.length; at += concurrentRequests) {
      const batch = items.slice(at, at + concurrentRequests).map((item) => work(item, linked))
      await Promise.allSettled(batch)
      results.push(...(await Promise.all(batch)))
    }
    return results
  })
}
