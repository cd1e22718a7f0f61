import { hasCode, MetastoreError } from '../../../base/errors/errors.js'
import { damaged, type Target } from '../../target/index.js'
import { inParallel } from '../catalogue/survey.js'
import { archiveFolder } from '../files/names.js'
import {
  decodeRecordFile,
  parseRecordRunName,
  parseRecordSegmentName,
  type RecordChunk,
  type RecordCursor,
  type RecordRunId,
  type RecordSegmentId,
  recordRunFolder,
  recordRunKey,
} from './record-files.js'

/** Most headers fit in one read of this size. */
const headerBytes = 16 * 1024
/** These are read whatever their stamps, which a wrong clock may have set. */
const minTipSegments = 8

type Contents = ReturnType<typeof decodeRecordFile>

/** Where a timeline's records end. */
export interface RecordTip {
  readonly cursors: Map<bigint, RecordCursor>
  /** The highest stamp, or 0. */
  readonly lastMs: number
}

/** Reads archived topic records. A damaged or missing file is a result, and any other failure an error. */
export class RecordReader {
  readonly #target: Target
  readonly #signal: AbortSignal | undefined

  constructor(target: Target, signal: AbortSignal | undefined) {
    this.#target = target
    this.#signal = signal
  }

  /** Oldest first. Each continues what earlier ones hold. The folder of a deleted run may still be listed. */
  async runs(timeline: string): Promise<RecordRunId[]> {
    return (await this.#target.list(archiveFolder, { signal: this.#signal }))
      .flatMap((name) => parseRecordRunName(name) ?? [])
      .filter((run) => run.timeline === timeline)
      .sort((a, b) => a.startMs - b.startMs)
  }

  /** Like {@link runs}, from the first one that still has a file. */
  async retainedRuns(timeline: string): Promise<RecordRunId[]> {
    const runs = await this.runs(timeline)
    for (const [at, run] of runs.entries()) {
      const names = await this.#target.list(recordRunFolder(run), { signal: this.#signal })
      if (names.some((name) => !name.endsWith('.part'))) return runs.slice(at)
    }
    return []
  }

  /** Oldest first, and a merged segment before those that it covers. */
  async segments(run: RecordRunId): Promise<RecordSegmentId[]> {
    return (await this.#target.list(recordRunFolder(run), { signal: this.#signal }))
      .flatMap((name) => parseRecordSegmentName(run, name) ?? [])
      .sort((a, b) => a.firstMs - b.firstMs || b.lastMs - a.lastMs)
  }

  /** @param length reads only a header of up to this size */
  async read(key: string, length?: number): Promise<Contents | MetastoreError> {
    try {
      const bytes = await this.#target.get(key, { length, signal: this.#signal })
      return decodeRecordFile({ key, bytes }, length === undefined)
    } catch (error) {
      if (hasCode(error, 'data-corrupt', 'backup-not-found')) return error
      throw error
    }
  }

  /** Like {@link read}, without the batches. */
  async header(key: string): Promise<Contents | MetastoreError> {
    const header = await this.read(key, headerBytes)
    const found = hasCode(header, 'data-corrupt') ? await this.read(key) : header
    if (found instanceof MetastoreError) return found
    return { ...found, chunks: found.chunks.map((chunk) => ({ ...chunk, batches: [] })) }
  }

  /** Yields the manifest's cursors, and then each chunk once, or why a file cannot be used. */
  async *chunks(run: RecordRunId): AsyncGenerator<RecordChunk | MetastoreError> {
    const manifest = await this.read(recordRunKey(run))
    if (!(manifest instanceof MetastoreError)) yield* manifest.chunks
    else if (manifest.code === 'data-corrupt') yield manifest
    const failed = new Set<string>()
    let doneMs = 0
    /** Everything up to this stamp was read or reported. */
    let seenMs = 0
    let left = await this.segments(run)
    for (let id = left.shift(); id !== undefined; id = left.shift()) {
      if (id.lastMs <= doneMs || failed.has(id.key)) continue
      const found = await this.read(id.key)
      if (found instanceof MetastoreError) {
        failed.add(id.key)
        if (found.code === 'data-corrupt') {
          seenMs = Math.max(seenMs, id.lastMs)
          yield found
        }
        // It may have been merged since the listing.
        else left = await this.segments(run)
        continue
      }
      for (const chunk of found.chunks) {
        if (chunk.savedMs <= doneMs) continue
        if (chunk.afterMs > seenMs)
          yield damaged(recordRunFolder(run), `the segment with stamp ${chunk.afterMs} is missing`)
        seenMs = Math.max(seenMs, chunk.savedMs)
        yield chunk
      }
      doneMs = id.lastMs
    }
  }

  /**
   * Reads only headers, back to the last intact run manifest.
   * @param sinceMs skips earlier segments, except for the newest few. A cursor that only they advance is then outdated.
   */
  async tip(timeline: string, sinceMs = 0): Promise<RecordTip> {
    const cursors = new Map<bigint, RecordCursor>()
    let lastMs = 0
    for (const run of (await this.runs(timeline)).reverse()) {
      const segments = uncovered(await this.segments(run))
      lastMs = Math.max(lastMs, segments.at(-1)?.lastMs ?? run.startMs)
      const recent = segments.filter(
        (each, at) => each.lastMs >= sinceMs || at >= segments.length - minTipSegments,
      )
      const keys = [recordRunKey(run), ...recent.map(({ key }) => key)]
      const own = new Map<bigint, RecordChunk>()
      const [hasManifest] = await inParallel(keys, this.#signal, async (key) => {
        const found = await this.header(key)
        if (found instanceof MetastoreError) return false
        for (const chunk of found.chunks) {
          if (chunk.savedMs >= (own.get(chunk.groupId)?.savedMs ?? 0)) own.set(chunk.groupId, chunk)
        }
        return true
      })
      for (const [id, cursor] of own) cursors.getOrInsert(id, cursor)
      if (hasManifest) break
    }
    return { cursors, lastMs }
  }

  /** The size of the segments that were written between two times. */
  async sizeBetween(timeline: string, fromMs: number, untilMs: number): Promise<number> {
    const runs = await this.runs(timeline)
    let bytes = 0
    for (const run of runs.slice(
      Math.max(
        0,
        runs.findLastIndex(({ startMs }) => startMs <= fromMs),
      ),
    )) {
      for (const { firstMs, lastMs, sizeBytes } of uncovered(await this.segments(run)))
        if (lastMs > fromMs && firstMs <= untilMs) bytes += sizeBytes
    }
    return bytes
  }
}

/** Leaves out those that a merged segment covers. */
export function uncovered(segments: readonly RecordSegmentId[]): RecordSegmentId[] {
  const kept: RecordSegmentId[] = []
  for (const id of segments) if (id.lastMs > (kept.at(-1)?.lastMs ?? 0)) kept.push(id)
  return kept
}
