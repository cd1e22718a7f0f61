import { readingFile } from '../../base/disk/file-system.js'
import { invariant } from '../../base/errors/errors.js'
import type { Entry, HardState, LogPosition } from '../raft/index.js'
import {
  ByteReader,
  frameBytes,
  frameHeaderBytes,
  framePayload,
  parseFrameHeader,
  type RecordVisitor,
  readRecords,
} from './format.js'
import type { CommittedEntries, CommittedReader } from './log-storage.js'
import { corruptAt } from './recovery.js'
import type { WalSegment } from './segment.js'
import type { SegmentWriter } from './segment-writer.js'

/** Bytes read and parsed per event loop turn. A single frame may be larger. */
const readBytes = 512 * 1024

/** Returns undefined if the segments begin after `index`. */
export function committedReaderAfter(
  segments: SegmentWriter,
  index: number,
): CommittedReader | undefined {
  // The log ended at or before `index` here, so the final version of every later entry follows.
  const start = segments.all.findLast(({ header }) => header.previous.index <= index)
  return start && new SegmentCursor(segments, start, index)
}

/** Follows the frames of a log that is being written. It keeps no file open between reads. */
class SegmentCursor implements CommittedReader {
  readonly #segments: SegmentWriter
  readonly #entries: FinalEntries
  #segment: WalSegment
  #offset: number
  #wantedBytes = readBytes

  constructor(segments: SegmentWriter, start: WalSegment, index: number) {
    this.#segments = segments
    this.#segment = start
    this.#offset = start.headerBytes
    this.#entries = new FinalEntries({ index, term: start.header.previous.term })
  }

  async read(applied: number): Promise<CommittedEntries | undefined> {
    const { all, position } = this.#segments
    const at = all.findIndex(({ path }) => path === this.#segment.path)
    if (at === -1) return undefined
    const next = all[at + 1]
    const end = next?.header.previousEnd ?? position
    if (this.#offset < end) await this.#readFrames(end)
    if (this.#entries.hasGap) return undefined
    if (this.#offset === end && next !== undefined) {
      this.#segment = next
      this.#offset = next.headerBytes
    } else if (this.#offset === end) this.#entries.reachedEnd(applied)
    return this.#entries.take(applied)
  }

  async #readFrames(end: number): Promise<void> {
    const { path, header } = this.#segment
    const length = Math.min(this.#wantedBytes, end - this.#offset)
    let rest = await readingFile(this.#segments.fileSystem, path, (file) =>
      file.read(length, this.#offset),
    )
    const damaged = () => corruptAt(path, this.#offset, 'invalid frame in synced data')
    if (rest.length < Math.max(length, frameHeaderBytes)) throw damaged()
    this.#wantedBytes = readBytes
    while (rest.length >= frameHeaderBytes) {
      const found = parseFrameHeader(rest, header.salt)
      if (found?.position !== this.#offset) throw damaged()
      const bytes = frameBytes(found.payloadBytes)
      if (this.#offset + bytes > end) throw damaged()
      if (bytes > rest.length) {
        this.#wantedBytes = Math.max(readBytes, bytes)
        return
      }
      const payload = framePayload(rest.subarray(0, bytes), found, header.salt)
      if (payload === undefined) throw damaged()
      readRecords(new ByteReader(payload), this.#entries)
      this.#offset += bytes
      rest = rest.subarray(bytes)
    }
  }
}

/**
 * The WAL also holds entries that a later leader replaced. An entry is therefore held back until a
 * later record shows that it was committed, or until the log ends.
 */
class FinalEntries implements RecordVisitor {
  /** Set once a snapshot has taken the place of entries that are needed. */
  hasGap = false
  #previous: LogPosition
  readonly #held: Entry[] = []
  #commit = 0

  /** The term of `previous` is provisional, until that entry or a commit beyond it has been read. */
  constructor(previous: LogPosition) {
    this.#previous = previous
  }

  entry(entry: Entry): void {
    const at = entry.index - this.#previous.index - 1
    if (at < 0) this.#restart(entry)
    else if (at > this.#held.length) this.hasGap = true
    else {
      if (at < this.#held.length) this.#held.length = at
      this.#held.push(entry)
    }
  }

  hardState({ commit }: HardState): void {
    this.#commit = Math.max(this.#commit, commit)
  }

  snapshot(snapshot: LogPosition): void {
    if (snapshot.index > this.#previous.index) this.hasGap = true
    else this.#restart(snapshot)
  }

  configuration(): void {}

  /** Applied entries were durable, so at the end of the log nothing is left to replace them. */
  reachedEnd(applied: number): void {
    this.#commit = Math.max(this.#commit, applied)
    if (this.#previous.index + this.#held.length < applied) this.hasGap = true
  }

  take(applied: number): CommittedEntries {
    const previous = this.#previous
    const count = Math.min(this.#commit, applied) - previous.index
    const entries = this.#held.splice(0, Math.max(0, count))
    const last = entries.at(-1)
    if (last === undefined) return { previous, entries }
    invariant(last.index === previous.index + entries.length, 'entries read back are contiguous')
    invariant(last.index <= applied, 'only applied entries are read back')
    this.#previous = { index: last.index, term: last.term }
    return { previous, entries }
  }

  #restart({ index, term }: LogPosition): void {
    if (this.#held.length > 0) this.#held.length = 0
    if (index === this.#previous.index) this.#previous = { index, term }
  }
}
