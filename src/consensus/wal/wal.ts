import { invariant, MetastoreError } from '../../base/errors/errors.js'
import {
  type Configuration,
  type Entry,
  initialHardState,
  type MemberId,
  type SnapshotMetadata,
} from '../raft/index.js'
import { committedReaderAfter } from './committed-reader.js'
import { asDiskError } from './disk-io.js'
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
import { type EncodedBatch, GroupCommit, type Waiting } from './group-commit.js'
import type { CommittedReader, LogStorage, LogWrite, RecoveredLog } from './log-storage.js'
import { NewestSegment } from './newest-segment.js'
import {
  corruptAt,
  openLogDirectory,
  type ReplayedLog,
  type RetentionLimits,
  replayLog,
  segmentsToReplay,
} from './recovery.js'
import { type LogOwner, segmentPath, type WalSegment } from './segment.js'
import { type LogStart, SegmentWriter, type SegmentWriterOptions } from './segment-writer.js'
import { WriteOrder } from './write-order.js'

/** Limits batch size to bound write latency. */
const maxBatchBytes = 4 * 1024 * 1024
/** Upper bound on the size of a frame that holds only the hard state. */
const lastWriteBytes = 128

/** The segmented WAL of a single group. */
export class WriteAheadLog implements LogStorage {
  readonly #segments: SegmentWriter
  readonly #commit: GroupCommit<LogWrite>
  readonly #unappliedBytes: number
  readonly #order: WriteOrder
  readonly #frame = new ByteWriter()
  /** The log state including all encoded writes. */
  #state: LogStart
  #compacting: Promise<void> = Promise.resolve()
  /** The hard state has changed since it was last written. */
  #hardStateChanged = false

  constructor(
    segments: SegmentWriter,
    state: LogStart,
    unappliedBytes: number,
    newest?: NewestSegment,
  ) {
    this.#segments = segments
    this.#state = state
    this.#order = new WriteOrder(state.previous, state.hardState)
    this.#unappliedBytes = unappliedBytes
    this.#commit = new GroupCommit(segments, {
      encode: (waiting) => this.#encode(waiting),
      toFailure: asDiskError,
      defersStart: false,
      beforeAcknowledging: () =>
        newest?.isNew(segments.sequence) ? newest.record(segments.sequence) : undefined,
    })
  }

  get appendedBytes(): number {
    return this.#unappliedBytes + this.#commit.writtenBytes
  }

  append(write: LogWrite): Promise<void> {
    const { snapshot, entries, hardState, configuration, mustSync } = write
    if (snapshot !== undefined) this.#order.replace(snapshot, mustSync)
    this.#order.append(entries, hardState, mustSync)
    invariant(mustSync || configuration === undefined, 'a configuration is synced')
    return this.#commit.add(write)
  }

  compact(index: number, keepBytes = 0): Promise<void> {
    const segments = this.#segments
    this.#compacting = this.#compacting.then(() =>
      segments.removeOldest(
        ({ previous }) => previous.index <= index && segments.sealedBytes > keepBytes,
      ),
    )
    return this.#compacting
  }

  readAfter(index: number): CommittedReader | undefined {
    return committedReaderAfter(this.#segments, index)
  }

  close(): Promise<void> {
    return this.#commit.close(
      () => this.#compacting.catch(() => {}),
      () => this.#confirmLastWrite(),
    )
  }

  /** The hard state is written once, at the end of the batch. */
  #encode(waiting: readonly Waiting<LogWrite>[]): EncodedBatch {
    const frame = this.#frame
    const before = this.#state
    let { previous, hardState, configuration } = before
    let count = 0
    let mustSync = false
    beginFrame(frame)
    for (const { item: write } of waiting) {
      const { snapshot, entries } = write
      if (snapshot !== undefined) {
        writeSnapshot(frame, snapshot)
        configuration = { ...snapshot.configuration, index: snapshot.index }
      }
      for (const entry of entries) writeEntry(frame, entry)
      const last = entries.at(-1) ?? snapshot
      if (last !== undefined) previous = { index: last.index, term: last.term }
      if (write.configuration !== undefined) writeConfiguration(frame, write.configuration)
      configuration = write.configuration ?? configuration
      hardState = write.hardState ?? hardState
      this.#hardStateChanged ||= write.hardState !== undefined
      mustSync ||= write.mustSync
      count++
      if (frameBytes(frame.length - frameHeaderBytes) >= maxBatchBytes) break
    }
    this.#state = { previous, hardState, configuration }
    if (!mustSync) return { count, frame: undefined, before }
    if (this.#hardStateChanged) writeHardState(frame, hardState)
    this.#hardStateChanged = false
    return { count, frame, before }
  }

  async #confirmLastWrite(): Promise<void> {
    const { lastWriteUnconfirmed, remainingBytes } = this.#segments
    if (!(lastWriteUnconfirmed || this.#hardStateChanged) || remainingBytes < lastWriteBytes) return
    beginFrame(this.#frame)
    writeHardState(this.#frame, this.#state.hardState)
    this.#commit.writtenBytes += await this.#segments.write(this.#frame, this.#state)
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
  /** Does not replay the segments that lie wholly before the retained entries. Default false. */
  readonly skipsOldSegments?: boolean
  /**
   * The last installed snapshot, if nothing has been applied since. If a crash left the log without
   * it, the log is replaced on open.
   */
  readonly installedSnapshot?: SnapshotMetadata | undefined
  /** Keeps a {@link NewestSegment} file in the parent directory. Default false. */
  readonly marksNewestSegment?: boolean
  /** The files that hold the applied state, for the error if that is older than the log. */
  readonly stateFiles?: string | undefined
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
  const segments = await openLogDirectory(options, options, (header) => {
    return `belongs to ${describeOwner(header)}, not to ${describeOwner(options)}`
  })
  const { fileSystem, directory, marksNewestSegment = false } = options
  const newest = marksNewestSegment
    ? await NewestSegment.check(fileSystem, directory, segments)
    : undefined
  const { applied, retain, skipsOldSegments = false } = options
  const replayed = skipsOldSegments ? segmentsToReplay(segments, applied, retain) : segments
  const read = await replayLog(fileSystem, replayed, applied, retain)
  if (read === undefined) return createLog(options, newest)
  return continueLog(options, { ...read, segments }, newest)
}

function describeOwner({ groupId, memberId }: LogOwner): string {
  return `member ${memberId.toString(16)} of group ${groupId.toString(16)}`
}

async function createLog(options: WriteAheadLogOptions, newest: NewestSegment | undefined) {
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
  await newest?.record(segments.sequence)
  const log = new WriteAheadLog(segments, start, 0, newest)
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

async function continueLog(
  options: WriteAheadLogOptions,
  read: ReplayedLog,
  newest: NewestSegment | undefined,
) {
  const { installedSnapshot } = options
  const { replay, segments, end: position } = read
  const last = segments.at(-1) as WalSegment
  const applied = replay.appliedPosition
  const mustReplace = installedSnapshot !== undefined && replay.lacks(installedSnapshot)
  if (applied === undefined && !mustReplace) {
    const reason = `the log covers indexes ${replay.indexRange}, but the applied index is ${options.applied}`
    throw corruptAt(last.path, position, reason + causeOfGap(options, segments))
  }
  const { entries, previous } = replay
  invariant(previous.index + entries.length === replay.lastIndex, 'replayed entries are contiguous')
  const { currentHardState: hardState, currentConfiguration: configuration } = replay
  const state = { previous: replay.lastPosition, hardState, configuration }
  const writer = await SegmentWriter.continue(options, read)
  await newest?.record(writer.sequence)
  const log = new WriteAheadLog(writer, state, bytesAfter(options.applied, entries), newest)
  const { tornTail } = read
  if (mustReplace || applied === undefined) {
    const recovered = { hardState, tornTail, ...(await replaceLog(log, installedSnapshot)) }
    return { log, recovered }
  }
  return { log, recovered: { hardState, configuration, applied, previous, entries, tornTail } }
}

/** If the log starts after the applied index, either side of the gap may have lost a file. */
function causeOfGap(options: WriteAheadLogOptions, segments: readonly WalSegment[]): string {
  const { applied, directory, stateFiles = 'the stored state' } = options
  const { previous, sequence } = (segments[0] as WalSegment).header
  if (applied >= previous.index) return ''
  const segment = segmentPath(directory, sequence - 1)
  return `: either ${segment} is missing, or ${stateFiles} is missing or incomplete`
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
