import { invariant, MetastoreError } from '../../base/errors.js'
import {
  type Configuration,
  type Entry,
  type HardState,
  initialHardState,
  type LogPosition,
  type MemberId,
  type SnapshotMetadata,
} from '../raft/index.js'
import { asDiskError, makeDurableDirectory } from './disk-io.js'
import {
  ByteWriter,
  beginFrame,
  frameBytes,
  frameHeaderBytes,
  writeConfiguration,
  writeEntry,
  writeHardState,
  writeSnapshot,
} from './format.js'
import type { LoggedConfiguration, LogStorage, LogWrite, RecoveredLog } from './log-storage.js'
import {
  corruptAt,
  listSegments,
  type ReplayedLog,
  type RetentionLimits,
  replayLog,
} from './recovery.js'
import type { Segment } from './segment.js'
import { SegmentWriter, type SegmentWriterOptions } from './segment-writer.js'

/** Limits batch size to bound write latency. */
const maxBatchBytes = 4 * 1024 * 1024
/** Upper bound on the size of a frame that holds only the hard state. */
const lastWriteBytes = 128

interface Waiting {
  readonly write: LogWrite
  resolve(): void
  reject(error: Error): void
}

/**
 * The segmented WAL. One batch is written and synced at a time; concurrent appends form the next
 * batch (group commit).
 */
export class WriteAheadLog implements LogStorage {
  private readonly encoder = new FrameEncoder()
  private waiting: Waiting[] = []
  private busy = false
  private writing: Promise<void> = Promise.resolve()
  private compacting: Promise<void> = Promise.resolve()
  private closing: Promise<void> | undefined
  private failure: MetastoreError | undefined
  /** The hard state has changed since it was last written. */
  private hardStateChanged = false

  constructor(
    private readonly segments: SegmentWriter,
    private readonly state: LogState,
    private appended: number,
  ) {}

  get appendedBytes(): number {
    return this.appended
  }

  append(write: LogWrite): Promise<void> {
    const rejection = this.failure ?? (this.closing && new MetastoreError('server-stopped'))
    if (rejection !== undefined) return Promise.reject(rejection)
    return new Promise((resolve, reject) => {
      this.waiting.push({ write, resolve, reject })
      if (this.busy) return
      this.busy = true
      this.writing = this.writeWaiting()
    })
  }

  compact(index: number): Promise<void> {
    this.compacting = this.compacting.then(() =>
      this.segments.removeOldest(({ previous }) => previous.index <= index),
    )
    return this.compacting
  }

  close(): Promise<void> {
    this.closing ??= this.finish()
    return this.closing
  }

  private async writeWaiting(): Promise<void> {
    while (this.waiting.length > 0 && this.failure === undefined) {
      const before = { ...this.state }
      const batch = this.takeBatch()
      try {
        if (batch.some(({ write }) => write.mustSync)) await this.writeBatch(before)
        for (const { resolve } of batch) resolve()
      } catch (error) {
        this.failure = asDiskError(`writing ${this.segments.path}`, error)
        for (const { reject } of batch) reject(this.failure)
      }
    }
    this.busy = false
    const { failure } = this
    if (failure === undefined) return
    for (const { reject } of this.waiting.splice(0)) reject(failure)
  }

  private takeBatch(): Waiting[] {
    const { encoder, state, waiting } = this
    encoder.begin()
    let count = 0
    while (count < waiting.length && (count === 0 || encoder.sizeBytes < maxBatchBytes)) {
      const next = waiting[count] as Waiting
      encoder.add(next.write, state)
      if (next.write.hardState !== undefined) this.hardStateChanged = true
      count++
    }
    if (count < waiting.length) return waiting.splice(0, count)
    this.waiting = []
    return waiting
  }

  /**
   * Writes and syncs the encoded batch. `before` is the preceding log state, used if a new segment
   * header is needed.
   */
  private async writeBatch({ last: previous, ...before }: LogState): Promise<void> {
    const { encoder, segments } = this
    if (this.hardStateChanged) encoder.addHardState(this.state.hardState)
    this.appended += await segments.write(encoder.frame, { ...before, previous })
    this.hardStateChanged = false
  }

  private async finish(): Promise<void> {
    await this.writing
    await this.compacting.catch(() => {})
    await this.segments.close(async () => {
      if (this.failure === undefined) await this.confirmLastWrite()
    })
  }

  /**
   * Writes a final frame confirming that all earlier ones are synced, so that corruption is never
   * mistaken for a torn write.
   */
  private async confirmLastWrite(): Promise<void> {
    if (!this.segments.lastWriteUnconfirmed && !this.hardStateChanged) return
    this.encoder.begin()
    this.hardStateChanged = true
    if (this.segments.remainingBytes >= lastWriteBytes) await this.writeBatch(this.state)
  }
}

/** The log state including all encoded writes. */
export interface LogState {
  last: LogPosition
  hardState: HardState
  configuration: LoggedConfiguration
}

/** Encodes a batch of writes as one frame, in a buffer that is reused. */
class FrameEncoder {
  /** The frame being built, for {@link SegmentWriter.write}. */
  readonly frame = new ByteWriter()

  begin(): void {
    beginFrame(this.frame)
  }

  /** The current frame size. */
  get sizeBytes(): number {
    return frameBytes(this.frame.length - frameHeaderBytes)
  }

  /**
   * Adds a write and updates `state`. The hard state is written once for the whole batch, by
   * {@link addHardState}.
   */
  add(write: LogWrite, state: LogState): void {
    const { snapshot, entries, hardState, configuration } = write
    if (snapshot !== undefined) {
      writeSnapshot(this.frame, snapshot)
      state.last = { index: snapshot.index, term: snapshot.term }
      state.configuration = { ...snapshot.configuration, index: snapshot.index }
    }
    for (const entry of entries) writeEntry(this.frame, entry)
    const last = entries.at(-1)
    if (last !== undefined) state.last = { index: last.index, term: last.term }
    if (configuration !== undefined) {
      writeConfiguration(this.frame, configuration)
      state.configuration = configuration
    }
    if (hardState !== undefined) state.hardState = hardState
  }

  addHardState(hardState: HardState): void {
    writeHardState(this.frame, hardState)
  }
}

/** The directory is created if missing and must contain only the log. */
export interface WriteAheadLogOptions extends SegmentWriterOptions {
  readonly groupId: bigint
  readonly memberId: MemberId
  /** The configuration of a new log. */
  readonly configuration: Configuration
  /** The state machine's applied index. */
  readonly applied: number
  /** Limits the applied entries returned for lagging followers. */
  readonly retain: RetentionLimits
  /**
   * The last installed snapshot, if nothing has been applied since. If a crash left the log without
   * it, the log is replaced on open.
   */
  readonly installedSnapshot?: SnapshotMetadata | undefined
}

/**
 * Opens the log in a directory, or creates one.
 * @throws MetastoreError `log-corrupt` with file and offset, also when the log does not contain
 *   `applied`; `data-directory-unusable` when it belongs to another member; `no-space`;
 *   `disk-failed`
 */
export async function openWriteAheadLog(
  options: WriteAheadLogOptions,
): Promise<{ log: LogStorage; recovered: RecoveredLog }> {
  const { fileSystem, directory } = options
  await makeDurableDirectory(fileSystem, directory)
  const segments = await listSegments(fileSystem, directory)
  for (const segment of segments) checkOwner(segment, options)
  const read = await replayLog(fileSystem, segments, options.applied, options.retain)
  return read === undefined ? createLog(options) : continueLog(options, read)
}

function checkOwner({ path, header }: Segment, { groupId, memberId }: WriteAheadLogOptions): void {
  if (header.groupId === groupId && header.memberId === memberId) return
  const owner = `member ${header.memberId.toString(16)} of group ${header.groupId.toString(16)}`
  const asked = `member ${memberId.toString(16)} of group ${groupId.toString(16)}`
  throw new MetastoreError(
    'data-directory-unusable',
    `${path} belongs to ${owner}, not to ${asked}`,
  )
}

async function createLog(options: WriteAheadLogOptions) {
  const { directory, applied, groupId, memberId } = options
  if (applied > 0) {
    const message = `write-ahead log is damaged: ${directory} has no segments, but the applied index is ${applied}`
    throw new MetastoreError('log-corrupt', message)
  }
  const configuration = { ...options.configuration, index: 0 }
  const previous = { index: 0, term: 0 }
  const start = { previous, hardState: initialHardState, configuration }
  const owner = { groupId, memberId }
  const segments = await SegmentWriter.create(options, owner, start)
  const log = new WriteAheadLog(segments, { ...start, last: previous }, 0)
  const recovered: RecoveredLog = {
    hardState: initialHardState,
    configuration,
    applied: previous,
    previous,
    entries: [],
    tornTail: undefined,
  }
  return { log, recovered }
}

async function continueLog(options: WriteAheadLogOptions, read: ReplayedLog) {
  const { installedSnapshot } = options
  const { replay, segments, end: position } = read
  const last = segments.at(-1) as Segment
  const applied = replay.appliedPosition
  const mustReplace = installedSnapshot !== undefined && replay.lacks(installedSnapshot)
  if (applied === undefined && !mustReplace) {
    const reason = `the log covers indexes ${replay.indexRange}, but the applied index is ${options.applied}`
    throw corruptAt(last.path, position, reason)
  }
  const { entries, previous } = replay
  const lastEntry = replay.lastPosition
  const state = {
    last: { index: lastEntry.index, term: lastEntry.term },
    hardState: replay.currentHardState,
    configuration: replay.currentConfiguration,
  }
  const writer = await SegmentWriter.continue(options, read)
  const log = new WriteAheadLog(writer, state, bytesAfter(options.applied, entries))
  const { tornTail } = read
  const { currentHardState: hardState, currentConfiguration: configuration } = replay
  if (mustReplace || applied === undefined) {
    const recovered = { hardState, tornTail, ...(await replaceLog(log, installedSnapshot)) }
    return { log, recovered }
  }
  return { log, recovered: { hardState, configuration, applied, previous, entries, tornTail } }
}

function bytesAfter(applied: number, entries: readonly Entry[]): number {
  let bytes = 0
  for (const { index, data } of entries) if (index > applied) bytes += data.length
  return bytes
}

async function replaceLog(log: LogStorage, snapshot: SnapshotMetadata | undefined) {
  invariant(snapshot !== undefined, 'a snapshot is available to replace the log')
  const { index, term, configuration } = snapshot
  await log.append({
    snapshot,
    entries: [],
    hardState: undefined,
    configuration: undefined,
    mustSync: true,
  })
  const applied = { index, term }
  return { configuration: { ...configuration, index }, applied, previous: applied, entries: [] }
}
