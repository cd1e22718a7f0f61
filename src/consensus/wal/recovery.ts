import { join } from 'node:path'
import { IncompleteDirectory } from '../../base/disk/directory-errors.js'
import type { FileHandle, FileSystem } from '../../base/disk/file-system.js'
import { hasCode, MetastoreError } from '../../base/errors/errors.js'
import type { Entry, HardState, LogPosition, SnapshotMetadata } from '../raft/index.js'
import { BufferedFileReader, makeDurableDirectory } from './disk-io.js'
import {
  ByteReader,
  classifyDamage,
  frameBytes,
  frameHeaderBytes,
  framePayload,
  isZero,
  parseFrameHeader,
  type RecordVisitor,
  readRecords,
} from './format.js'
import type { LoggedConfiguration, TornTail } from './log-storage.js'
import {
  decodeSegmentHeader,
  headerUnitBytes,
  type LogOwner,
  type SegmentHeader,
  segmentHeaderBytes,
  segmentPath,
  segmentSequence,
  type WalSegment,
} from './segment.js'

/** The result of replaying a log's segments. */
export interface ReplayedSegments {
  /** All segments, oldest first; at least one. */
  readonly segments: readonly WalSegment[]
  /** End offset of the last segment's frames. */
  readonly end: number
  readonly tornTail: TornTail | undefined
  /** The last whole frame of the last segment. */
  readonly lastFrame: Buffer | undefined
}

export interface ReplayedLog extends ReplayedSegments {
  readonly replay: Replay
}

/**
 * Creates the directory if it is missing, and lists its segments.
 * @throws MetastoreError `data-directory-unusable` if a segment has a different owner
 */
export async function openLogDirectory(
  { fileSystem, directory }: { readonly fileSystem: FileSystem; readonly directory: string },
  owner: LogOwner,
  describeMismatch: (found: LogOwner) => string,
): Promise<WalSegment[]> {
  await makeDurableDirectory(fileSystem, directory)
  const segments = await listSegments(fileSystem, directory)
  requireOwner(segments, owner, describeMismatch)
  return segments
}

/** @throws MetastoreError `data-directory-unusable` if a segment is from another log */
export function requireOwner(
  segments: readonly WalSegment[],
  owner: LogOwner,
  describeMismatch: (found: LogOwner) => string,
): void {
  for (const { path, header } of segments) {
    if (header.groupId === owner.groupId && header.memberId === owner.memberId) continue
    throw new IncompleteDirectory(`${path} ${describeMismatch(header)}`)
  }
}

/** The segments of a directory with their headers, oldest first; empty if there is no log. */
export async function listSegments(
  fileSystem: FileSystem,
  directory: string,
): Promise<WalSegment[]> {
  const segments: WalSegment[] = []
  for (const name of await fileSystem.list(directory)) {
    const sequence = segmentSequence(name)
    if (sequence === undefined) continue
    const segment = await readSegmentHeader(fileSystem, join(directory, name))
    const before = segments.at(-1)?.header.sequence ?? sequence - 1
    if (segment.header.sequence !== sequence) {
      throw corruptAt(segment.path, 0, `header belongs to segment ${segment.header.sequence}`)
    }
    if (sequence !== before + 1) {
      throw corruptAt(
        segment.path,
        0,
        `preceding segment ${sequence - 1} is missing (${segmentPath(directory, sequence - 1)})`,
      )
    }
    segments.push(segment)
  }
  return segments
}

/** Omits the oldest segments, which hold only applied entries beyond the limits of `retain`. */
export function segmentsToReplay(
  segments: readonly WalSegment[],
  applied: number,
  retain: RetentionLimits,
): readonly WalSegment[] {
  const unapplied = segments.findIndex(({ header }) => header.previous.index > applied)
  let first = (unapplied === -1 ? segments.length : unapplied) - 1
  for (let bytes = 0; first > 0; first--) {
    const { previous, previousEnd } = (segments[first] as WalSegment).header
    if (applied - previous.index >= retain.entries || bytes >= retain.bytes) break
    bytes += previousEnd
  }
  return segments.slice(Math.max(0, first))
}

/**
 * Replays all segments, oldest first, without modifying them. `retain` limits the applied entries
 * kept in memory.
 * @throws MetastoreError `log-corrupt` with file and offset
 */
export async function replayLog(
  fileSystem: FileSystem,
  segments: readonly WalSegment[],
  applied: number,
  retain: RetentionLimits,
): Promise<ReplayedLog | undefined> {
  const first = segments[0]
  if (first === undefined) return undefined
  const replay = new Replay(first.header, applied, retain)
  const read = await replaySegments(fileSystem, segments, (payload) => {
    readRecords(new ByteReader(payload), replay)
    const { gap } = replay
    return gap && `found entry ${gap.found}, expected entry ${gap.expected}`
  })
  return { replay, ...read }
}

/** Consumes a frame payload. Returns a description of any problem, or throws `log-corrupt`. */
type PayloadReader = (payload: Buffer) => string | undefined

/**
 * Reads all frames without modifying the files. Requires at least one segment.
 * @throws MetastoreError `log-corrupt` with file and offset
 */
export async function replaySegments(
  fileSystem: FileSystem,
  segments: readonly WalSegment[],
  readPayload: PayloadReader,
): Promise<ReplayedSegments> {
  let end = 0
  let tornTail: TornTail | undefined
  let lastFrame: Buffer | undefined
  for (const [position, segment] of segments.entries()) {
    await using handle = await fileSystem.open(segment.path, 'read')
    const reader = new SegmentReader(segment, handle, readPayload)
    const next = segments[position + 1]
    if (next === undefined) ({ end, tornTail, lastFrame } = await reader.readLast())
    else await reader.readTo(next.header.previousEnd)
  }
  return { segments, end, tornTail, lastFrame }
}

/** @throws MetastoreError `log-corrupt` if the header or the file's size is wrong */
export async function readSegmentHeader(fileSystem: FileSystem, path: string): Promise<WalSegment> {
  await using handle = await fileSystem.open(path, 'read')
  try {
    const fileBytes = await handle.size()
    const start = await handle.read(headerUnitBytes, 0)
    const headerBytes = segmentHeaderBytes(start)
    if (headerBytes > fileBytes) throw new MetastoreError('log-corrupt')
    const whole = headerBytes === start.length ? start : await handle.read(headerBytes, 0)
    const header = decodeSegmentHeader(whole)
    if (fileBytes !== header.segmentBytes) {
      const reason = `file has ${fileBytes} bytes, expected ${header.segmentBytes}`
      throw corruptAt(path, Math.min(fileBytes, header.segmentBytes), reason)
    }
    return { path, header, headerBytes }
  } catch (error) {
    throw withLocation(error, path, 0, 'segment header checksum mismatch')
  }
}

/** Reads the frames of one segment. */
class SegmentReader {
  readonly #file: BufferedFileReader
  #position: number
  #lastFrame: Buffer | undefined
  readonly #segment: WalSegment
  readonly #handle: FileHandle
  readonly #readPayload: PayloadReader

  constructor(segment: WalSegment, handle: FileHandle, readPayload: PayloadReader) {
    this.#segment = segment
    this.#handle = handle
    this.#readPayload = readPayload
    this.#file = new BufferedFileReader(handle, segment.header.segmentBytes)
    this.#position = segment.headerBytes
  }

  /** Reads a full segment. All its frames were on disk before the next segment was created. */
  async readTo(end: number): Promise<void> {
    while (this.#position < end && (await this.#readFrame())) {}
    if (this.#position === end) return
    throw this.#corrupt(`invalid frame in data that was synced up to offset ${end}`)
  }

  /** Reads the last segment, which may end with a torn write. */
  async readLast(): Promise<Pick<ReplayedSegments, 'end' | 'tornTail' | 'lastFrame'>> {
    while (await this.#readFrame()) {}
    const end = this.#position
    const lastFrame = this.#lastFrame
    const { path, header } = this.#segment
    const rest = await this.#handle.read(header.segmentBytes - end, end)
    if (isZero(rest)) return { end, tornTail: undefined, lastFrame }
    const damage = classifyDamage(rest, end, header.salt)
    if (damage.kind === 'corrupt') throw this.#corrupt(damage.reason)
    return { end, tornTail: { file: path, offset: end }, lastFrame }
  }

  /** Reads the frame at the position. Returns false if there is no valid one. */
  async #readFrame(): Promise<boolean> {
    const { salt } = this.#segment.header
    const start = await this.#file.read(this.#position, frameHeaderBytes)
    const header = parseFrameHeader(start, salt)
    if (header === undefined || header.position !== this.#position) return false
    const bytes = frameBytes(header.payloadBytes)
    const frame = await this.#file.read(this.#position, bytes)
    const payload = framePayload(frame, header, salt)
    if (payload === undefined) return false
    let problem: string | undefined
    try {
      problem = this.#readPayload(payload)
    } catch (error) {
      throw withLocation(error, this.#segment.path, this.#position, 'malformed record')
    }
    if (problem !== undefined) throw this.#corrupt(problem)
    this.#position += bytes
    this.#lastFrame = frame
    return true
  }

  #corrupt(reason: string): MetastoreError {
    return corruptAt(this.#segment.path, this.#position, reason)
  }
}

/** Adds the file and offset to a decoder error. */
function withLocation(error: unknown, path: string, offset: number, reason: string): unknown {
  const bare = hasCode(error, 'log-corrupt') && !(error instanceof LogCorruptError)
  return bare ? corruptAt(path, offset, reason) : error
}

/** The log state accumulated during replay. */
export class Replay implements RecordVisitor {
  /** The index of the last entry, or of the snapshot if none follows it. */
  lastIndex: number
  currentHardState: HardState
  currentConfiguration: LoggedConfiguration
  /** Set if entry indexes are not consecutive. */
  gap: { readonly expected: number; readonly found: number } | undefined
  /** The index before the first entry that the log contains. */
  #firstIndex: number
  #lastTerm: number
  #appliedTerm: number | undefined
  readonly #replayed: ReplayedEntries
  readonly #applied: number

  constructor(first: SegmentHeader, applied: number, retain: RetentionLimits) {
    this.#applied = applied
    this.currentHardState = first.hardState
    this.currentConfiguration = first.configuration
    this.#firstIndex = first.previous.index
    this.lastIndex = first.previous.index
    this.#lastTerm = first.previous.term
    this.#appliedTerm = first.previous.index === applied ? first.previous.term : undefined
    this.#replayed = new ReplayedEntries(first.previous, applied, retain)
  }

  /** The entry just before {@link entries}. */
  get previous(): LogPosition {
    return this.#replayed.previous
  }

  /** The retained applied entries followed by all unapplied entries. */
  get entries(): Entry[] {
    return this.#replayed.toArray()
  }

  /** Index and term of the last applied entry; undefined if the log does not contain it. */
  get appliedPosition(): LogPosition | undefined {
    const reached = this.#firstIndex <= this.#applied && this.#applied <= this.lastIndex
    if (!reached || this.#appliedTerm === undefined) return undefined
    return { index: this.#applied, term: this.#appliedTerm }
  }

  /** The last entry, or the snapshot if none follows it. */
  get lastPosition(): LogPosition {
    return { index: this.lastIndex, term: this.#lastTerm }
  }

  /** Whether the log lacks this position: it ends earlier or has a different term at that index. */
  lacks({ index, term }: LogPosition): boolean {
    if (index !== this.#applied) return false
    return this.lastIndex < index || (this.#appliedTerm !== undefined && this.#appliedTerm !== term)
  }

  /** The range of applied indexes that this log can resume from, for error messages. */
  get indexRange(): string {
    return `${this.#firstIndex} to ${this.lastIndex}`
  }

  entry(entry: Entry): void {
    const { index } = entry
    if (index > this.lastIndex + 1 || index < 1) {
      this.gap ??= { expected: this.lastIndex + 1, found: index }
      return
    }
    if (index <= this.#firstIndex) this.#firstIndex = index - 1
    if (index === this.#applied) this.#appliedTerm = entry.term
    this.#replayed.push(entry)
    this.lastIndex = index
    this.#lastTerm = entry.term
  }

  hardState(hardState: HardState): void {
    this.currentHardState = hardState
  }

  snapshot(snapshot: SnapshotMetadata): void {
    this.#replayed.restart({ index: snapshot.index, term: snapshot.term })
    this.#firstIndex = snapshot.index
    this.lastIndex = snapshot.index
    this.#lastTerm = snapshot.term
    this.#appliedTerm = snapshot.index === this.#applied ? snapshot.term : undefined
    this.currentConfiguration = { ...snapshot.configuration, index: snapshot.index }
  }

  configuration(configuration: LoggedConfiguration): void {
    this.currentConfiguration = configuration
  }
}

/** Limits on retained applied entries. The newest entries that fit both limits are kept. */
export interface RetentionLimits {
  readonly entries: number
  /** Total size of the entry data. */
  readonly bytes: number
}

/** Entries retained during replay: the most recently applied ones and all later ones. */
class ReplayedEntries {
  readonly #applied: number
  readonly #limits: RetentionLimits
  #previous: LogPosition
  #entries: Entry[] = []
  /** Array offset of the first retained entry. Dropped entries are removed in batches. */
  #start = 0
  #appliedBytes = 0

  constructor(previous: LogPosition, applied: number, limits: RetentionLimits) {
    this.#previous = previous
    this.#applied = applied
    this.#limits = limits
  }

  /** The entry before the first one that is kept. */
  get previous(): LogPosition {
    return this.#previous
  }

  /** All kept entries, in order without gaps. */
  toArray(): Entry[] {
    return this.#entries.slice(this.#start)
  }

  /** Appends an entry. If its index already exists, the log is truncated there first. */
  push(entry: Entry): void {
    const { index, term } = entry
    if (index <= this.#previous.index) {
      // The preceding term is no longer known, so only later entries can be retained.
      this.restart({ index, term })
      return
    }
    this.#truncate(this.#start + index - this.#previous.index - 1)
    this.#entries.push(entry)
    if (index > this.#applied) return
    this.#appliedBytes += entry.data.length
    const { entries, bytes } = this.#limits
    while (index - this.#previous.index > entries || this.#appliedBytes > bytes) this.#dropFirst()
  }

  /** Drops all entries; the next one follows `previous`. */
  restart(previous: LogPosition): void {
    this.#previous = previous
    this.#entries = []
    this.#start = 0
    this.#appliedBytes = 0
  }

  #truncate(length: number): void {
    if (length === this.#entries.length) return
    for (const { index, data } of this.#entries.splice(length)) {
      if (index <= this.#applied) this.#appliedBytes -= data.length
    }
  }

  #dropFirst(): void {
    const { index, term, data } = this.#entries[this.#start] as Entry
    this.#previous = { index, term }
    this.#appliedBytes -= data.length
    this.#start++
    if (this.#start * 2 < this.#entries.length) return
    this.#entries.splice(0, this.#start)
    this.#start = 0
  }
}

/** A `log-corrupt` error with its location. */
export class LogCorruptError extends MetastoreError {
  readonly file: string
  readonly reason: string

  constructor(file: string, offset: number, reason: string) {
    super('log-corrupt', `write-ahead log is damaged: ${file} at offset ${offset}: ${reason}`)
    this.file = file
    this.reason = reason
  }
}

/** Creates the error for a corrupt file, which is left unmodified. */
export function corruptAt(file: string, offset: number, reason: string): MetastoreError {
  return new LogCorruptError(file, offset, reason)
}
