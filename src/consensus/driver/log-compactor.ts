import { urgentGainBytes } from '../../base/disk/disk-guard.js'
import { isNoSpace } from '../../base/disk/io-errors.js'
import { invariant } from '../../base/errors/errors.js'
import type { LogPosition, SnapshotMetadata, StoredLog } from '../raft/index.js'
import type { LogStorage } from '../wal/log-storage.js'
import { isSingleMember } from './applier.js'
import type { NodeContext } from './context.js'
import type { SnapshotCapture } from './state-machine.js'

/** The interval between snapshots that are taken to free disk space. */
const shrinkIntervalMs = 2000
/** Segments kept only for lagging followers take at most this share of the free space. */
const maxFreeShare = 1 / 8

interface LogCompactorOptions
  extends Pick<
    NodeContext,
    | 'raft'
    | 'log'
    | 'space'
    | 'snapshots'
    | 'clock'
    | 'stateMachine'
    | 'onFailure'
    | 'snapshotThresholdBytes'
    | 'catchUpBytes'
  > {
  readonly lastSnapshotBytes: number
  readonly retention: LogRetention
  /** The oldest index from which a follower resumes after a snapshot, or Infinity. */
  readonly oldestNeededIndex: () => number
}

/**
 * Bounds the log in memory and on disk. Entries are removed once the state machine has persisted
 * them and no follower is expected to need them. Also writes the snapshots of an in-memory state
 * machine.
 */
export class LogCompactor {
  readonly #options: LogCompactorOptions
  /** The state is persisted outside the log up to this index. */
  #durableIndex = 0
  #compactedIndex = 0
  #tailIndex = 0
  #keptBytes = 0
  #appendedAtSnapshot = 0
  #snapshotIndex: number
  #lastSnapshotBytes: number
  /** The state's largest size since the newest snapshot began, and since the one before. */
  #peakBytes = 0
  #earlierPeakBytes = 0
  #nextShrinkMs = 0
  #saving: Promise<void> | undefined
  #stopped = false

  constructor(options: LogCompactorOptions) {
    this.#options = options
    this.#lastSnapshotBytes = options.lastSnapshotBytes
    if (options.snapshots !== undefined) this.#reportSizes(0)
    this.#peakBytes = this.#stateBytes
    const { stateMachine, raft } = options
    this.#snapshotIndex = stateMachine.appliedIndex
    raft.compact(this.#localOnlyIndex)
    if (stateMachine.persistence === 'in-memory') return
    stateMachine.onDurable((index) => this.#advanceDurable(index))
  }

  /** Called after each batch is applied. */
  afterApply(applied: LogPosition): void {
    const { raft, log, retention, oldestNeededIndex } = this.#options
    const isSingle = isSingleMember(raft.configuration)
    const { index } = applied
    raft.compact(Math.min(index, this.#localOnlyIndex))
    const compactIndex = retention.advance(index, log.appendedBytes, isSingle, oldestNeededIndex())
    if (compactIndex !== undefined || retention.tailIndex !== this.#tailIndex) this.#compactMemory()
    if (compactIndex !== undefined) this.#compactStorage()
    if (this.#snapshotIsDue) this.#startSnapshot(applied)
  }

  /**
   * Called on every tick. While space is short, keeps no entries on disk for followers, and takes
   * snapshots early, so that deleted data frees its space.
   */
  tick(nowMs: number, appliedIfIdle: LogPosition | undefined): void {
    const { space, snapshots } = this.#options
    this.#peakBytes = Math.max(this.#peakBytes, this.#stateBytes)
    if (nowMs < this.#nextShrinkMs) return
    if (space.isLow('records')) this.#compactStorage()
    if (snapshots === undefined || appliedIfIdle === undefined || this.#saving !== undefined) return
    if (!this.#snapshotFreesSpace) return
    this.#startSnapshot(appliedIfIdle)
    // A large state is saved less often: at most a tenth of the time.
    void this.#whenSaved(() => {
      const tookMs = this.#options.clock.nowMs() - nowMs
      this.#nextShrinkMs = nowMs + Math.max(shrinkIntervalMs, 10 * tookMs)
    })
  }

  /** Called after a snapshot from the leader replaces the state and the log. */
  snapshotInstalled({ index }: LogPosition): void {
    const { log, snapshots, retention } = this.#options
    retention.restart(index, log.appendedBytes)
    this.#snapshotIndex = index
    this.#appendedAtSnapshot = log.appendedBytes
    if (snapshots === undefined) return
    this.#lastSnapshotBytes = snapshots.newestBytes
    this.#reportSizes(0)
    this.#advanceDurable(snapshots.compactIndex)
  }

  /** Cancels a snapshot that is being written. Idempotent. */
  async stop(): Promise<void> {
    this.#stopped = true
    await this.#saving
  }

  async #whenSaved(then: () => void): Promise<void> {
    await this.#saving
    then()
  }

  get #localOnlyIndex(): number {
    return this.#options.stateMachine.localOnlyIndex ?? 0
  }

  get #snapshotIsDue(): boolean {
    const { snapshots, snapshotThresholdBytes, log } = this.#options
    if (snapshots === undefined || this.#saving !== undefined || this.#stopped) return false
    // After a downgrade, this member could not apply that entry again either.
    if (this.#snapshotIndex < this.#localOnlyIndex) return true
    const newBytes = log.appendedBytes - this.#appendedAtSnapshot
    return newBytes > Math.max(snapshotThresholdBytes, this.#lastSnapshotBytes)
  }

  get #stateBytes(): number {
    return this.#options.stateMachine.sizeBytes ?? 0
  }

  /** Whether space is short, and a snapshot would free enough of it. */
  get #snapshotFreesSpace(): boolean {
    const { space, log } = this.#options
    const hasNewEntries = log.appendedBytes !== this.#appendedAtSnapshot
    if (hasNewEntries && space.isLow('records')) return true
    if (!space.isNearlyFull) return false
    // A snapshot at the same index replaces the newest one, and leaves the one before.
    const heldBytes = Math.max(this.#peakBytes, hasNewEntries ? this.#earlierPeakBytes : 0)
    const bytes = this.#stateBytes
    return heldBytes - bytes >= urgentGainBytes(bytes)
  }

  #startSnapshot(applied: LogPosition): void {
    invariant(this.#saving === undefined, 'one snapshot is written at a time')
    this.#earlierPeakBytes = this.#peakBytes
    this.#peakBytes = this.#stateBytes
    this.#appendedAtSnapshot = this.#options.log.appendedBytes
    this.#snapshotIndex = applied.index
    const capture = this.#options.stateMachine.capture()
    invariant(capture.index === applied.index, 'a snapshot is labelled with the index of its state')
    const { configuration } = this.#options.raft
    this.#saving = this.#save(capture, { ...applied, configuration })
      .catch((error) => {
        // On a full disk the log is kept instead. The next snapshot may succeed.
        if (!isNoSpace(error) && !this.#stopped) this.#options.onFailure(error)
      })
      .finally(() => {
        capture.close()
        this.#reportSizes(0)
        this.#saving = undefined
      })
  }

  async #save(capture: SnapshotCapture, metadata: SnapshotMetadata): Promise<void> {
    const { snapshots } = this.#options
    if (snapshots === undefined) return
    const stoppable = {
      index: capture.index,
      chunks: this.#untilStopped(capture.chunks),
      close: () => {},
    }
    this.#lastSnapshotBytes = await snapshots.save(stoppable, metadata)
    this.#advanceDurable(snapshots.compactIndex)
  }

  async *#untilStopped(chunks: AsyncIterable<Buffer>): AsyncGenerator<Buffer> {
    let writtenBytes = 0
    for await (const chunk of chunks) {
      if (this.#stopped) throw new Error('the node is shutting down')
      writtenBytes += chunk.length
      this.#reportSizes(writtenBytes)
      yield chunk
    }
  }

  #reportSizes(writtenBytes: number): void {
    this.#options.space.trackSnapshots(this.#lastSnapshotBytes, writtenBytes)
  }

  #advanceDurable(index: number): void {
    this.#durableIndex = index
    this.#compactStorage()
  }

  /**
   * Where the WAL can serve the retained entries, memory keeps only their tail and what a responsive
   * follower still needs.
   */
  #compactMemory(): void {
    const { raft, retention, space, catchUpBytes, oldestNeededIndex } = this.#options
    this.#tailIndex = retention.tailIndex
    const walServes = catchUpBytes > 0 && !space.isLow('records')
    let index = walServes ? Math.min(this.#tailIndex, oldestNeededIndex()) : 0
    for (const { active, match } of raft.progress()) if (active) index = Math.min(index, match)
    raft.compact(Math.max(index, retention.compactIndex))
  }

  /**
   * Compacts the on-disk log, retaining entries that followers may need so that they survive a
   * restart.
   */
  #compactStorage(): void {
    const { raft, log, retention, space, catchUpBytes } = this.#options
    const retainsNone = isSingleMember(raft.configuration) || space.isLow('records')
    const index = retainsNone
      ? this.#durableIndex
      : Math.min(this.#durableIndex, retention.compactIndex)
    const keepBytes = retainsNone ? 0 : Math.min(catchUpBytes, space.freeBytes * maxFreeShare)
    if (this.#stopped || (index <= this.#compactedIndex && keepBytes >= this.#keptBytes)) return
    this.#compactedIndex = Math.max(this.#compactedIndex, index)
    this.#keptBytes = keepBytes
    log.compact(this.#compactedIndex, keepBytes).catch((error) => {
      if (!this.#stopped) this.#options.onFailure(error)
    })
  }
}

/** Limits the retained entries by size too: 10,000 of the largest would be 15 GB. */
export const maxRetainedBytes = 64 * 1024 * 1024
/** The newest retained entries, which stay in memory in case leadership changes. */
const tailBytes = 4 * 1024 * 1024
/**
 * The limit while a follower receives a snapshot. Removing the subsequent entries would immediately
 * force another snapshot.
 */
const maxBytesDuringSnapshot = 256 * 1024 * 1024
/** Entries are removed in batches of this size to amortize the cost. */
const maxStepEntries = 256
const stepBytes = 1024 * 1024
/** Fits the tail, which can be a step longer at each end. */
export const tailPoolBytes = tailBytes + 2 * stepBytes

/** A log index and the total bytes appended at the time it was applied. */
interface Mark {
  readonly index: number
  readonly appendedBytes: number
}

const emptyLog: StoredLog = { previous: { index: 0, term: 0 }, entries: [] }

/**
 * Decides how many applied entries to retain for lagging followers: the last `catchUpEntries`, up
 * to 64 MiB, and none in a single-member group. Either limit may be exceeded by one step.
 */
export class LogRetention {
  /**
   * Candidate start points for the retained entries, one per step, oldest first. The first is the
   * current one.
   */
  readonly #marks: Mark[] = []
  /** Marks for recovered entries that are not yet applied. */
  readonly #unappliedMarks: Mark[] = []
  readonly #catchUpEntries: number
  readonly #stepEntries: number
  #tailIndex = 0

  /** `stored` is the recovered log, and `applied` is the applied index at startup. */
  constructor(catchUpEntries: number, stored: StoredLog = emptyLog, applied = 0) {
    this.#catchUpEntries = catchUpEntries
    this.#stepEntries = Math.max(1, Math.min(maxStepEntries, catchUpEntries >> 3))
    let appendedBytes = 0
    for (const { index, data } of stored.entries) if (index <= applied) appendedBytes -= data.length
    let last: Mark = { index: stored.previous.index, appendedBytes }
    this.#marks.push(last)
    for (const { index, data } of stored.entries) {
      appendedBytes += data.length
      if (!this.#isStep(last, index, appendedBytes)) continue
      last = { index, appendedBytes }
      if (index <= applied) this.#marks.push(last)
      else this.#unappliedMarks.push(last)
    }
    this.#findTail()
  }

  /** Entries up to this index can be removed. */
  get compactIndex(): number {
    return this.#first.index
  }

  /** About 4 MiB of applied entries follow this index, or all that are retained. */
  get tailIndex(): number {
    return this.#tailIndex
  }

  /**
   * Called once entries up to `index` are applied. `appendedBytes` is
   * {@link LogStorage.appendedBytes}. Entries after `oldestNeededIndex` are retained for a follower
   * that is receiving a snapshot. Returns the new {@link compactIndex}, or undefined if there is
   * too little to remove.
   */
  advance(
    index: number,
    appendedBytes: number,
    isSingle: boolean,
    oldestNeededIndex = Number.POSITIVE_INFINITY,
  ): number | undefined {
    if (!this.#reach(index, appendedBytes)) return undefined
    const last = this.#last
    const maxEntries = isSingle ? 0 : this.#catchUpEntries
    const maxBytes = isSingle ? 0 : maxRetainedBytes
    let begin = 0
    while (begin < this.#marks.length - 1) {
      const mark = this.#marks[begin] as Mark
      const bytes = last.appendedBytes - mark.appendedBytes
      if (last.index - mark.index <= maxEntries && bytes <= maxBytes) break
      const next = this.#marks[begin + 1] as Mark
      if (next.index > oldestNeededIndex && bytes <= maxBytesDuringSnapshot) break
      begin++
    }
    this.#marks.splice(0, begin)
    this.#findTail()
    return begin === 0 ? undefined : this.compactIndex
  }

  /** Called when a snapshot has replaced all entries up to `index`. */
  restart(index: number, appendedBytes: number): void {
    this.#marks.splice(0, this.#marks.length, { index, appendedBytes })
    this.#unappliedMarks.length = 0
    this.#findTail()
  }

  #findTail(): void {
    const start = this.#last.appendedBytes - tailBytes
    const mark = this.#marks.findLast(({ appendedBytes }) => appendedBytes <= start)
    this.#tailIndex = (mark ?? this.#first).index
  }

  /** Adds the marks that `index` has reached. Returns false if there was none. */
  #reach(index: number, appendedBytes: number): boolean {
    const before = this.#marks.length
    while (this.#unappliedMarks.length > 0 && (this.#unappliedMarks[0] as Mark).index <= index) {
      this.#marks.push(this.#unappliedMarks.shift() as Mark)
    }
    const isNew =
      this.#unappliedMarks.length === 0 && this.#isStep(this.#last, index, appendedBytes)
    if (isNew && index > this.#last.index) this.#marks.push({ index, appendedBytes })
    return this.#marks.length > before
  }

  #isStep(last: Mark, index: number, appendedBytes: number): boolean {
    return (
      index - last.index >= this.#stepEntries || appendedBytes - last.appendedBytes >= stepBytes
    )
  }

  get #first(): Mark {
    return this.#marks[0] as Mark
  }

  get #last(): Mark {
    return this.#marks.at(-1) as Mark
  }
}
