import { type SpaceGuard, unguarded } from '../../base/disk/disk-guard.js'
import { invariant, MetastoreError } from '../../base/errors/errors.js'
import {
  configurationOf,
  type Entry,
  type HardState,
  initialHardState,
  type MemberId,
  type SnapshotMetadata,
} from '../raft/index.js'
import { creationFailed } from './disk-io.js'
import {
  ByteReader,
  ByteWriter,
  beginFrame,
  frameHeaderBytes,
  putSnapshot,
  type RecordVisitor,
  readRecords,
  takeSnapshot,
  writeEntry,
  writeHardState,
} from './format.js'
import { type EncodedBatch, GroupCommit } from './group-commit.js'
import { announcingWriter, type LogExtent, requireExtent } from './log-extent.js'
import type { TornTail } from './log-storage.js'
import { corruptAt, openLogDirectory, replaySegments } from './recovery.js'
import type { WalSegment } from './segment.js'
import { type LogStart, SegmentWriter, type SegmentWriterOptions } from './segment-writer.js'
import { WriteOrder } from './write-order.js'

/** Placeholder for the group ID in segment headers. */
const sharedGroupId = 0n
const mebibyte = 1024 * 1024

/** Segment headers hold no group state. Live data is rewritten before an old segment is removed. */
const emptyStart: LogStart = {
  previous: { index: announcingWriter, term: 0 },
  hardState: initialHardState,
  configuration: { ...configurationOf([]), index: 0 },
}

/**
 * A frame is a list of sections, each with a group ID and a length. A removal with
 * {@link sharedGroupId} announces the oldest segment that is still needed.
 */
const sectionKind = { records: 1, checkpoint: 2, replacement: 3, removal: 4 } as const

/** A group's durable state machine position. Only later log entries are needed. */
export interface GroupCheckpoint {
  readonly snapshot: SnapshotMetadata
  /** Opaque data with which the state machine locates its state. */
  readonly state: Buffer
}

export interface GroupWrite {
  /**
   * `replacesLog` marks a checkpoint from the leader, which replaces the whole log. Otherwise later
   * entries are kept.
   */
  readonly checkpoint?: (GroupCheckpoint & { readonly replacesLog: boolean }) | undefined
  /** Replaces any existing entries from the first one's index onward. */
  readonly entries: readonly Entry[]
  readonly hardState: HardState | undefined
  /** False if this write holds only a new commit index that may safely be lost in a crash. */
  readonly mustSync: boolean
}

export interface RecoveredGroup {
  readonly checkpoint: GroupCheckpoint
  readonly hardState: HardState
  /** All entries after the checkpoint. */
  readonly entries: readonly Entry[]
}

/** Callbacks used to reclaim log space. */
export interface SharedLogUser {
  /** Advances these groups' checkpoints as far as currently possible. */
  makeCheckpoints(groupIds: readonly bigint[]): Promise<void>
  /** The entries after the last checkpoint that was written. */
  entriesAfterCheckpoint(groupId: bigint): readonly Entry[]
  /** Called after each write, when {@link SharedLog.extent} has grown. */
  grown?(): void
}

export interface SharedLogOptions extends SegmentWriterOptions {
  readonly memberId: MemberId
  /** Full segments are removed once their total size exceeds this. Default 128 MiB. */
  readonly maxSealedBytes?: number | undefined
  /** All full segments are removed once they exceed a quarter of the free space. */
  readonly space?: SpaceGuard | undefined
  /** An earlier {@link SharedLog.extent}. A log that lacks any of it is corrupt. */
  readonly known?: LogExtent | undefined
}

interface LogLimits {
  readonly maxSealedBytes: number
  readonly space: SpaceGuard
}

export interface OpenedSharedLog {
  readonly log: SharedLog
  readonly groups: ReadonlyMap<bigint, RecoveredGroup>
  /** Removed groups still recorded in the log. Some of their data may remain. */
  readonly removed: ReadonlySet<bigint>
  readonly tornTail: TornTail | undefined
}

/**
 * The WAL shared by all groups of a process except the first. Appends made in one event loop turn,
 * or during a write, share one write and one fsync.
 *
 * Idle groups do not pin old segments: their live data is rewritten first.
 */
export class SharedLog {
  readonly #segments: SegmentWriter
  readonly #limits: LogLimits
  readonly #groups: Map<bigint, GroupState>
  readonly #commit: GroupCommit<Batch>
  #next = new Batch(new ByteWriter())
  /** The second buffer; batches alternate between the two. */
  #spare = new ByteWriter()
  /** Resolves once all appends so far are durable. */
  #lastWritten: Promise<void> = Promise.resolve()
  #reclaiming: Promise<void> | undefined
  #user: SharedLogUser | undefined
  #firstNeeded: number

  private constructor(segments: SegmentWriter, limits: LogLimits, groups: Map<bigint, GroupState>) {
    this.#segments = segments
    this.#limits = limits
    this.#groups = groups
    this.#firstNeeded = segments.oldestSealed ?? segments.sequence
    this.#commit = new GroupCommit(segments, {
      encode: () => this.#takeBatch(),
      // On a full disk, a partial write is recovered as a torn tail.
      toFailure: creationFailed,
      defersStart: true,
    })
  }

  /**
   * Opens the log in a directory, or creates one.
   * @throws MetastoreError `log-corrupt` with file and offset; `data-directory-unusable` when it belongs to another
   *   member; `no-space`; `disk-failed`
   */
  static async open(given: SharedLogOptions): Promise<OpenedSharedLog> {
    const options = { ...given, isSparse: true }
    const { fileSystem, directory, memberId, known, maxSealedBytes = 128 * mebibyte } = options
    const limits = { maxSealedBytes, space: options.space ?? unguarded }
    const owner = { groupId: sharedGroupId, memberId }
    const segments = await openLogDirectory(options, owner, () => {
      return 'belongs to another member or is not part of a shared log'
    })
    if (segments.length === 0) {
      if (known !== undefined) requireExtent(directory, known, undefined, 0)
      const writer = await SegmentWriter.create(options, owner, emptyStart)
      const log = new SharedLog(writer, limits, new Map())
      return { log, groups: new Map(), removed: new Set(), tornTail: undefined }
    }
    const replay = new Replay()
    const read = await replaySegments(fileSystem, segments, (payload) => replay.read(payload))
    if (known !== undefined) requireExtent(directory, known, read, replay.announcedFirst)
    const groups = new Map<bigint, RecoveredGroup>()
    for (const [id, group] of replay.groups) {
      const recovered = group.recovered()
      if (recovered === undefined) {
        const reason = `entries of group ${id.toString(16)} are missing`
        throw corruptAt(segments.at(-1)?.path ?? directory, read.end, reason)
      }
      groups.set(id, recovered)
    }
    const oldest = segments[0]?.header.sequence ?? 1
    const states = [...groups].map(([id, group]) => [id, GroupState.of(group, oldest)] as const)
    const writer = await SegmentWriter.continue(options, read)
    const log = new SharedLog(writer, limits, new Map(states))
    return { log, groups, removed: replay.removed, tornTail: read.tornTail }
  }

  /** All segments, oldest first, each with the end offset of its durable frames. */
  get segments(): readonly { readonly segment: WalSegment; readonly end: number }[] {
    const { all, position } = this.#segments
    return all.map((segment, at) => ({ segment, end: all[at + 1]?.header.previousEnd ?? position }))
  }

  /** Older segments have been removed, or are about to be. */
  get firstNeeded(): number {
    return this.#firstNeeded
  }

  get extent(): LogExtent {
    const { all, position: end } = this.#segments
    const { sequence: lastSegment, salt } = (all.at(-1) as WalSegment).header
    return { firstSegment: this.#firstNeeded, lastSegment, salt, end, isClosed: false }
  }

  /** Whether {@link rewrite} is likely to fit on the disk. */
  get hasRoomToRewrite(): boolean {
    if (this.#user === undefined || this.#limits.space.freeBytes <= 0) return false
    return this.#canRewrite(this.#user, this.#segments.sequence)
  }

  /** Replaces all segments with a new one that has the live data, which is all in memory. */
  async rewrite(): Promise<void> {
    while (this.#reclaiming !== undefined) await this.#reclaiming
    const rewriting = this.#rewrite()
    this.#setReclaiming(rewriting)
    await rewriting
  }

  /** Must be called before the first {@link append}. */
  attach(user: SharedLogUser): void {
    this.#user = user
  }

  /**
   * Appends to a group's log and resolves once the write is durable. A group's first write must be
   * a checkpoint. On a full disk, it waits for as long as the `stall` option allows. After a failure,
   * this and all later appends reject with `no-space` or `disk-failed`, and the write may be partial.
   */
  append(groupId: bigint, write: GroupWrite): Promise<void> {
    const { rejection } = this.#commit
    if (rejection !== undefined) return Promise.reject(rejection)
    const { checkpoint, entries, hardState, mustSync } = write
    const group = this.#groups.get(groupId) ?? this.#addGroup(groupId, checkpoint)
    if (checkpoint?.replacesLog) group.order.replace(checkpoint.snapshot, mustSync)
    else if (checkpoint !== undefined) group.order.checkpoint(checkpoint.snapshot.index, mustSync)
    group.order.append(entries, hardState, mustSync)
    if (hardState !== undefined) group.hardState = hardState
    // The caller may rely on its earlier appends being durable.
    if (!mustSync) return this.#lastWritten
    this.#next.add(groupId, group, write)
    return this.#written()
  }

  /** Removes a group and resolves once the removal is durable. */
  remove(groupId: bigint): Promise<void> {
    const { rejection } = this.#commit
    if (rejection !== undefined) return Promise.reject(rejection)
    if (!this.#groups.delete(groupId)) return Promise.resolve()
    this.#next.addRemoval(groupId)
    return this.#written()
  }

  /** Waits for pending writes and closes the files. Idempotent. */
  close(): Promise<void> {
    return this.#commit.close(
      () => this.#reclaiming,
      () => this.#confirmLastWrite(),
    )
  }

  #addGroup(groupId: bigint, checkpoint: GroupCheckpoint | undefined): GroupState {
    invariant(groupId !== sharedGroupId, 'no group has the ID of the log itself')
    invariant(checkpoint !== undefined, 'a log begins with a checkpoint')
    const group = new GroupState(new WriteOrder(checkpoint.snapshot, initialHardState))
    this.#groups.set(groupId, group)
    return group
  }

  /** Submits the next batch on its first write. All its appends share one promise. */
  #written(): Promise<void> {
    if (!this.#next.isSubmitted) {
      this.#next.isSubmitted = true
      this.#lastWritten = this.#commit.add(this.#next)
      this.#lastWritten.catch(() => {})
    }
    return this.#lastWritten
  }

  #takeBatch(): EncodedBatch {
    const batch = this.#next
    invariant(batch.isSubmitted, 'only a batch that has waiters is written')
    this.#next = new Batch(this.#spare)
    this.#spare = batch.frame
    const onDurable = () => {
      batch.finish(this.#segments.sequence)
      this.#user?.grown?.()
      if (this.#segments.sealedBytes > this.#limits.maxSealedBytes || this.#crowdsDisk)
        this.#reclaim()
    }
    return { count: 1, frame: batch.frame, before: emptyStart, onDurable }
  }

  get #crowdsDisk(): boolean {
    return this.#segments.sealedBytes > Math.max(0, this.#limits.space.freeBytes / 4)
  }

  #reclaim(): void {
    if (this.#commit.rejection !== undefined || this.#reclaiming !== undefined) return
    const { sequence, oldestSealed } = this.#segments
    this.#setReclaiming(this.#removeThrough(this.#crowdsDisk ? sequence - 1 : oldestSealed))
  }

  #setReclaiming(work: Promise<void>): void {
    this.#reclaiming = work
      // Write failures are reported through `append`.
      .catch(() => {})
      .finally(() => {
        this.#reclaiming = undefined
      })
  }

  async #rewrite(): Promise<void> {
    if (this.#commit.rejection !== undefined) throw this.#commit.rejection
    const { sequence } = this.#segments
    this.#segments.seal()
    await this.#written()
    await this.#removeThrough(sequence)
  }

  /** Rewrites the live data of the full segments up to `oldest`, then removes them. */
  async #removeThrough(oldest: number | undefined): Promise<void> {
    const user = this.#user
    if (oldest === undefined || user === undefined) return
    const needing = [...this.#groups].filter(([, group]) => group.needs(oldest))
    await user.makeCheckpoints(needing.map(([id]) => id))
    if (this.#commit.rejection !== undefined) return
    if (!this.#canRewrite(user, oldest)) throw new MetastoreError('no-space')
    for (const [id, group] of this.#groups) {
      const { checkpoint, hardState } = group
      if (checkpoint === undefined) continue
      const entries = group.needs(oldest) ? user.entriesAfterCheckpoint(id) : []
      if (entries.length > 0) group.entriesRewritten()
      const write = { checkpoint: { ...checkpoint, replacesLog: false }, entries, hardState }
      this.#next.add(id, group, { ...write, mustSync: true })
    }
    this.#next.addFirstNeeded(oldest + 1)
    await this.#written()
    this.#firstNeeded = Math.max(this.#firstNeeded, oldest + 1)
    await this.#segments.removeOldest(({ sequence }) => sequence <= oldest + 1)
  }

  /** Rewriting more than fits would stall the log, and with it the removal of groups. */
  #canRewrite(user: SharedLogUser, oldest: number): boolean {
    let bytes = 0
    for (const [id, group] of this.#groups) {
      if (!group.needs(oldest)) continue
      for (const { data } of user.entriesAfterCheckpoint(id)) bytes += data.length
    }
    return bytes <= Math.max(0, this.#limits.space.freeBytes / 2)
  }

  async #confirmLastWrite(): Promise<void> {
    const { lastWriteUnconfirmed, remainingBytes } = this.#segments
    if (!lastWriteUnconfirmed || remainingBytes <= 2 * frameHeaderBytes) return
    beginFrame(this.#spare)
    await this.#segments.write(this.#spare, emptyStart)
  }
}

/** Locates a group's live entries in a segment. */
interface Mark {
  readonly segment: number
  /** The first entry that was written to this segment. */
  readonly firstIndex: number
}

class GroupState {
  checkpoint: GroupCheckpoint | undefined
  hardState: HardState = initialHardState
  #lastIndex = 0
  /** Oldest first. */
  #marks: Mark[] = []

  constructor(readonly order: WriteOrder) {}

  static of({ checkpoint, hardState, entries }: RecoveredGroup, oldestSegment: number): GroupState {
    const state = new GroupState(new WriteOrder(entries.at(-1) ?? checkpoint.snapshot, hardState))
    state.order.checkpoint(checkpoint.snapshot.index, true)
    state.checkpoint = checkpoint
    state.hardState = hardState
    const [first] = entries
    if (first === undefined) return state
    state.#lastIndex = entries.at(-1)?.index ?? 0
    state.#marks = [{ segment: oldestSegment, firstIndex: first.index }]
    return state
  }

  /** Whether entries after the checkpoint are in this segment or an older one. */
  needs(segment: number): boolean {
    const [oldest] = this.#marks
    return oldest !== undefined && oldest.segment <= segment
  }

  checkpointed(checkpoint: GroupCheckpoint, replacesLog: boolean): void {
    this.checkpoint = checkpoint
    const { index } = checkpoint.snapshot
    if (replacesLog || this.#lastIndex <= index) this.#marks = []
    while ((this.#marks[1]?.firstIndex ?? Number.POSITIVE_INFINITY) <= index + 1) {
      this.#marks.shift()
    }
  }

  entriesRewritten(): void {
    this.#marks = []
  }

  entriesWritten(firstIndex: number, lastIndex: number, segment: number): void {
    this.#lastIndex = lastIndex
    if (lastIndex <= (this.checkpoint?.snapshot.index ?? 0)) return
    if (this.#marks.at(-1)?.segment !== segment) this.#marks.push({ segment, firstIndex })
  }
}

/** Writes that are flushed together as one frame. */
class Batch {
  readonly frame: ByteWriter
  isSubmitted = false
  readonly #entries: { group: GroupState; firstIndex: number; lastIndex: number }[] = []

  constructor(frame: ByteWriter) {
    this.frame = frame
    beginFrame(frame)
  }

  add(groupId: bigint, group: GroupState, { checkpoint, entries }: GroupWrite): void {
    if (checkpoint !== undefined) {
      const { snapshot, state, replacesLog } = checkpoint
      group.checkpointed(checkpoint, replacesLog)
      this.#section(groupId, replacesLog ? 'replacement' : 'checkpoint', () => {
        putSnapshot(this.frame, snapshot)
        this.frame.uint32(state.length)
        this.frame.bytes(state)
      })
    }
    this.#section(groupId, 'records', () => {
      for (const entry of entries) writeEntry(this.frame, entry)
      writeHardState(this.frame, group.hardState)
    })
    const firstIndex = entries[0]?.index
    const lastIndex = entries.at(-1)?.index
    if (firstIndex === undefined || lastIndex === undefined) return
    this.#entries.push({ group, firstIndex, lastIndex })
  }

  addRemoval(groupId: bigint): void {
    this.#section(groupId, 'removal', () => {})
  }

  addFirstNeeded(segment: number): void {
    this.#section(sharedGroupId, 'removal', () => this.frame.uint53(segment))
  }

  finish(segment: number): void {
    for (const { group, firstIndex, lastIndex } of this.#entries) {
      group.entriesWritten(firstIndex, lastIndex, segment)
    }
  }

  #section(groupId: bigint, kind: keyof typeof sectionKind, write: () => void): void {
    const { frame } = this
    frame.uint64(groupId)
    frame.uint8(sectionKind[kind])
    frame.uint32(0)
    const start = frame.length
    write()
    frame.uint32At(start - 4, frame.length - start)
  }
}

interface SectionVisitor {
  groupOf(id: bigint): RecordVisitor & {
    checkpointed(checkpoint: GroupCheckpoint, replacesLog: boolean): void
  }
  remove(id: bigint): void
  firstNeeded?(segment: number): void
}

/** Reads a verified frame payload. @throws MetastoreError `log-corrupt` */
export function readSections(payload: Buffer, visitor: SectionVisitor): void {
  const reader = new ByteReader(payload)
  while (reader.remaining > 0) {
    const id = reader.uint64()
    const kind = reader.uint8()
    const section = new ByteReader(reader.bytes(reader.uint32()))
    if (kind === sectionKind.removal) {
      if (id === sharedGroupId) visitor.firstNeeded?.(section.uint53())
      else visitor.remove(id)
    } else if (kind === sectionKind.records) readRecords(section, visitor.groupOf(id))
    else if (kind === sectionKind.checkpoint || kind === sectionKind.replacement) {
      const snapshot = takeSnapshot(section)
      const state = Buffer.from(section.bytes(section.uint32()))
      visitor.groupOf(id).checkpointed({ snapshot, state }, kind === sectionKind.replacement)
    } else throw new MetastoreError('log-corrupt')
  }
}

/** The state of all groups, accumulated during replay. */
class Replay implements SectionVisitor {
  readonly groups = new Map<bigint, ReplayedGroup>()
  readonly removed = new Set<bigint>()
  announcedFirst = 0
  #problem: string | undefined

  /** Returns a description of any problem with the payload, or throws `log-corrupt`. */
  read(payload: Buffer): string | undefined {
    readSections(payload, this)
    return this.#problem
  }

  groupOf(id: bigint): ReplayedGroup {
    const group =
      this.groups.get(id) ??
      new ReplayedGroup(() => {
        this.#problem ??= `entries of group ${id.toString(16)} have a gap`
      })
    this.groups.set(id, group)
    return group
  }

  remove(id: bigint): void {
    this.groups.delete(id)
    this.removed.add(id)
  }

  firstNeeded(segment: number): void {
    this.announcedFirst = Math.max(this.announcedFirst, segment)
  }
}

class ReplayedGroup {
  readonly #onGap: () => void
  #checkpoint: GroupCheckpoint | undefined
  #hardState = initialHardState
  #entries: Entry[] = []

  constructor(onGap: () => void) {
    this.#onGap = onGap
  }

  /** Returns undefined if the group's data is incomplete. */
  recovered(): RecoveredGroup | undefined {
    const checkpoint = this.#checkpoint
    const first = this.#entries[0]?.index
    if (checkpoint === undefined) return undefined
    if (first !== undefined && first !== checkpoint.snapshot.index + 1) return undefined
    const lastIndex = this.#entries.at(-1)?.index ?? checkpoint.snapshot.index
    const isContiguous = lastIndex === checkpoint.snapshot.index + this.#entries.length
    invariant(isContiguous, 'replayed entries are contiguous')
    // Copy, so that the entries do not pin the large read buffers.
    const entries = this.#entries.map((entry) => ({ ...entry, data: Buffer.from(entry.data) }))
    return { checkpoint, hardState: this.#hardState, entries }
  }

  checkpointed(checkpoint: GroupCheckpoint, replacesLog: boolean): void {
    this.#checkpoint = checkpoint
    const { index } = checkpoint.snapshot
    this.#entries = replacesLog ? [] : this.#entries.filter((entry) => entry.index > index)
  }

  /**
   * The first entry's predecessors may have been in removed segments; a later checkpoint covers
   * them.
   */
  entry(entry: Entry): void {
    const first = this.#entries[0]?.index ?? entry.index
    const position = entry.index - first
    if (position > this.#entries.length) this.#onGap()
    this.#entries.splice(Math.max(position, 0))
    this.#entries.push(entry)
  }

  hardState(hardState: HardState): void {
    this.#hardState = hardState
  }

  snapshot(): void {
    throw new MetastoreError('log-corrupt')
  }

  configuration(): void {
    throw new MetastoreError('log-corrupt')
  }
}
