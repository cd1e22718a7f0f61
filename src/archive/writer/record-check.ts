import { MetastoreError } from '../../base/errors/errors.js'
import { ArchiveReader, inParallel, type Listing } from '../format/catalogue/survey.js'
import { dateOf } from '../format/files/names.js'
import {
  type Origin,
  type RecordChunk,
  type RecordCursor,
  RecordReader,
  type RecordRunId,
  type RecordTip,
  recordRunKey,
  recordsName,
} from '../format/index.js'
import { recordRunFolder } from '../format/records/record-files.js'
import { uncovered } from '../format/records/record-reader.js'
import type { Target } from '../target/index.js'

const headersInMemory = 8

/** Makes one request. Resolves with false if a file is gone. */
export type Probe = (signal: AbortSignal) => Promise<boolean>

interface KnownRun {
  readonly id: RecordRunId
  /** The stamps of its segments. */
  readonly stamps: number[]
}

/**
 * Finds out whether a restore reaches the end of each chain. It reads the headers once, and from then
 * on only compares listings with the files that it knows.
 */
export class RecordCheck {
  readonly #target: Target
  readonly #origin: Origin
  /** The archive's highest stamp at the start. */
  readonly #tipMs: number
  /** The chains that the archive had at the start, and how far a restore follows each. */
  readonly #chains: Map<bigint, { readonly cursor: RecordCursor; reached: number }>
  /** By folder. */
  readonly #runs = new Map<string, KnownRun>()
  /** The date of the newest snapshot with records, which has all that were archived earlier. */
  #savedMs = 0
  /** Undefined until the first listing. */
  #unread: RecordRunId[] | undefined

  constructor(target: Target, origin: Origin, { cursors, lastMs }: RecordTip) {
    this.#target = target
    this.#origin = origin
    this.#tipMs = lastMs
    this.#chains = new Map(
      Array.from(cursors, ([id, cursor]) => [id, { cursor, reached: cursor.firstOffset }]),
    )
  }

  get hasRead(): boolean {
    return this.#chains.size === 0
  }

  /** Reads a little more, until {@link hasRead}. The last call returns the chains that have a hole. */
  async read(signal: AbortSignal): Promise<RecordCursor[]> {
    const reader = new RecordReader(this.#target, signal)
    if (this.#unread === undefined) {
      this.#savedMs = this.#savedMsIn(await new ArchiveReader(this.#target, signal).list())
      this.#unread = neededRuns(await reader.runs(this.#origin.timeline), this.#savedMs)
    }
    const [run] = this.#unread
    if (run !== undefined) await this.#readRun(reader, run, signal)
    this.#unread.shift()
    if (this.#unread.length > 0) return []
    const broken = [...this.#chains.values()].filter((each) => each.reached < each.cursor.endOffset)
    this.#chains.clear()
    return broken.map(({ cursor }) => cursor)
  }

  /** @param stampMs is that of a segment, and undefined for a manifest */
  note(id: RecordRunId, stampMs?: number): void {
    const folder = recordRunFolder(id)
    const known = this.#runs.getOrInsert(folder, { id, stamps: [] })
    if (stampMs !== undefined) known.stamps.push(stampMs)
  }

  /**
   * Call before a listing. The result takes that listing, and returns a probe for each run that a
   * restore needs, or undefined if the writer must find the archive's end again: the newest snapshot's
   * records are gone, or another writer has begun a run.
   */
  beginListing(): (listing: Listing) => Probe[] | undefined {
    const ids = Array.from(this.#runs.values(), ({ id }) => id)
    const knownMs = this.#savedMs
    return (listing) => {
      const savedMs = this.#savedMsIn(listing)
      if (savedMs < knownMs || listing.recordRuns.some((run) => this.#isRival(run)))
        return undefined
      this.#savedMs = Math.max(this.#savedMs, savedMs)
      const needed = neededRuns(ids, savedMs)
      for (const id of ids) if (!needed.includes(id)) this.#runs.delete(recordRunFolder(id))
      return needed.map((id) => (signal) => this.#hasSegments(id, signal))
    }
  }

  /** Restores and retention take a run to end where the next begins, so a writer must not go on beneath one. */
  #isRival({ timeline, writer, startMs }: RecordRunId): boolean {
    const own = this.#origin
    return timeline === own.timeline && writer !== own.writer && startMs > this.#tipMs
  }

  async #readRun(reader: RecordReader, run: RecordRunId, signal: AbortSignal): Promise<void> {
    const segments = uncovered(await reader.segments(run))
    const keys = [recordRunKey(run), ...segments.map(({ key }) => key)]
    while (keys.length > 0) {
      const next = keys.splice(0, headersInMemory)
      for (const header of await inParallel(next, signal, (key) => reader.header(key)))
        if (!(header instanceof MetastoreError)) this.#follow(header.chunks)
    }
    this.note(run)
    for (const { lastMs } of segments) this.note(run, lastMs)
  }

  #follow(chunks: readonly RecordChunk[]): void {
    for (const { groupId, sinceMs, savedMs, offset, endOffset } of chunks) {
      const chain = this.#chains.get(groupId)
      if (chain?.cursor.sinceMs === sinceMs && (savedMs < this.#savedMs || offset <= chain.reached))
        chain.reached = Math.max(chain.reached, endOffset)
    }
  }

  /** A merged segment stands in for its originals. */
  async #hasSegments(id: RecordRunId, signal: AbortSignal): Promise<boolean> {
    const stamps = [...(this.#runs.get(recordRunFolder(id))?.stamps ?? [])]
    const segments = await new RecordReader(this.#target, signal).segments(id)
    return stamps.every((ms) =>
      segments.some(({ firstMs, lastMs }) => firstMs <= ms && ms <= lastMs),
    )
  }

  #savedMsIn({ bases, files }: Listing): number {
    const saved = bases.filter(
      ({ timeline, snapshot }) =>
        timeline === this.#origin.timeline &&
        files.has(snapshot) &&
        files.has(recordsName(snapshot)),
    )
    return saved.reduce((newest, base) => Math.max(newest, dateOf(base)), 0)
  }
}

/** The last run that began before a snapshot, and the later ones, oldest first. */
function neededRuns(runs: readonly RecordRunId[], savedMs: number): RecordRunId[] {
  const sorted = runs.toSorted((a, b) => a.startMs - b.startMs)
  const first = sorted.findLastIndex(({ startMs }) => startMs < savedMs)
  return sorted.slice(Math.max(0, first))
}
