import {
  confirmationPauseMs,
  encodeRecordRun,
  encodeRecordSegment,
  type Origin,
  type RecordChunk,
  type RecordCursor,
  type RecordRunId,
  type RecordTip,
} from '../format/index.js'
import type { Target } from '../target/index.js'
import { RecordCheck } from './record-check.js'
import type { FedPage, FedPartition } from './record-feed.js'

/** A new writer reads the header of each segment in the last run. */
const maxRunSegments = 1000

export interface RecordRunOptions {
  readonly target: Target
  readonly put: (key: string, bytes: Buffer) => Promise<void>
  readonly dateMs: () => number
  readonly appliedIndex: () => number
}

/** Collects pages, and stores them in a timeline's runs. After a failure, it no longer matches the archive. */
export class RecordRuns {
  readonly origin: Origin
  /** Includes the pages that are not stored yet. */
  readonly cursors: Map<bigint, RecordCursor>
  readonly check: RecordCheck
  /** The partitions whose chain has a hole, and must begin again. */
  readonly broken = new Set<bigint>()
  /** The last file that was stored. */
  lastKey: string | undefined
  pendingBytes = 0
  readonly #options: RecordRunOptions
  #pending: Omit<RecordChunk, 'savedMs' | 'afterMs'>[] = []
  /** The partitions that changed in the last segment. */
  #changed = new Set<bigint>()
  /** The time of the keys when each partition's end was last confirmed. */
  readonly #confirmedMs = new Map<bigint, number>()
  /** The partitions that the next segment confirms, and the date of each. */
  readonly #confirming = new Map<bigint, number>()
  /** The leader revision at which each cursor was last compared with its partition. */
  readonly #leaderRevisions = new Map<bigint, number>()
  #stampMs: number
  #run: RecordRunId | undefined
  #segments = 0

  constructor(options: RecordRunOptions, origin: Origin, tip: RecordTip) {
    this.#options = options
    this.origin = origin
    this.cursors = tip.cursors
    this.check = new RecordCheck(options.target, origin, tip)
    this.#stampMs = tip.lastMs
  }

  /** The run that is being written, if it has any segment. */
  get open(): RecordRunId | undefined {
    return this.#segments > 0 ? this.#run : undefined
  }

  /** Where a partition's next page begins. Undefined if it needs a new chain. */
  resumeAt(groupId: bigint): RecordCursor | undefined {
    return this.broken.has(groupId) ? undefined : this.cursors.get(groupId)
  }

  /**
   * Whether the partition is known to continue its cursor, so that their end offsets tell what is missing.
   * One that an old disk has rewound can grow back to the same offset.
   */
  isContinuedBy({ groupId, epoch, term, leaderRevision }: FedPartition): boolean {
    const cursor = this.resumeAt(groupId)
    if (cursor?.epoch !== epoch || cursor.term !== term) return false
    return cursor.last === undefined || this.#leaderRevisions.get(groupId) === leaderRevision
  }

  /**
   * Returns how many records expired before they could be read.
   * @param isNew is true if the partition was created while the backup ran
   */
  async add(
    groupId: bigint,
    { isRestart, isLast, leaderRevision, ...page }: FedPage,
    isNew: boolean,
  ): Promise<number> {
    this.#leaderRevisions.set(groupId, leaderRevision)
    const before = this.cursors.get(groupId)
    const continued = isRestart ? undefined : before
    if (continued?.isComplete && continued.endOffset === page.endOffset) return 0
    await this.#openRun()
    const dueOffset = continued?.endOffset ?? (isNew && before === undefined ? 0 : page.offset)
    const chunk = {
      ...page,
      groupId,
      sinceMs: continued?.sinceMs ?? Math.max(this.#nextStamp(), (before?.sinceMs ?? 0) + 1),
      isRewind: continued?.isRewind ?? (before?.epoch === page.epoch && before.term === page.term),
      isComplete: isLast || continued?.isComplete === true,
      expired: page.offset - dueOffset,
    }
    const { batches, ...cursor } = chunk
    this.cursors.set(groupId, cursor)
    this.broken.delete(groupId)
    this.#pending.push(chunk)
    for (const { length } of batches) this.pendingBytes += length
    return chunk.expired
  }

  /** Drops what it knows of all other partitions. */
  keepOnly(groupIds: ReadonlySet<bigint>): void {
    for (const known of [this.cursors, this.#confirmedMs, this.#leaderRevisions])
      for (const id of known.keys()) if (!groupIds.has(id)) known.delete(id)
  }

  /** Whether a restore to the keys of this time would take the partition for stale. */
  needsConfirmation(groupId: bigint, keysMs: number): boolean {
    const confirmedMs = this.#confirmedMs.get(groupId) ?? Number.NEGATIVE_INFINITY
    return Math.abs(keysMs - confirmedMs) >= confirmationPauseMs(this.cursors.size)
  }

  /**
   * Records that the partitions had no further records, which tells a quiet one from a stale one.
   * @param seenMs by group ID, the date at which its end was read
   */
  async confirm(seenMs: ReadonlyMap<bigint, number>, keysMs: number): Promise<void> {
    // All at once, so that they stay in step and share one segment.
    if (![...seenMs.keys()].some((id) => this.needsConfirmation(id, keysMs))) return
    await this.#openRun()
    for (const [id, dateMs] of seenMs) {
      this.#confirmedMs.set(id, keysMs)
      this.#confirming.set(id, Math.floor(dateMs))
    }
  }

  async flush(): Promise<void> {
    if (this.#run === undefined || this.#pending.length + this.#confirming.size === 0) return
    const savedMs = this.#nextStamp()
    const afterMs = this.#segments > 0 ? this.#stampMs : 0
    const changed = new Set(this.#pending.map(({ groupId }) => groupId))
    // If the last segment is lost, its cursors here show which offsets it held.
    for (const id of this.#changed) if (!changed.has(id)) this.#repeatCursor(id)
    this.#changed = changed
    // Unlike the stamp, these dates follow a clock that was corrected.
    for (const [id, dateMs] of this.#confirming) {
      const cursor = this.cursors.get(id)
      if (cursor?.last) this.cursors.set(id, { ...cursor, last: { ...cursor.last, dateMs } })
      this.#repeatCursor(id)
    }
    this.#confirming.clear()
    const { key, bytes } = encodeRecordSegment(
      this.#run,
      this.#pending.map((chunk) => ({ ...chunk, savedMs, afterMs })),
    )
    this.#pending = []
    this.pendingBytes = 0
    await this.#store(key, bytes, savedMs)
    this.check.note(this.#run, savedMs)
    this.#segments++
  }

  /** Ends the current run, which only then can expire. Nothing may be pending. */
  async beginRun(): Promise<void> {
    const run = { ...this.origin, startMs: this.#nextStamp() }
    const { key, bytes } = encodeRecordRun(run, this.#options.appliedIndex(), this.cursors.values())
    await this.#store(key, bytes, run.startMs)
    this.check.note(run)
    this.#run = run
    this.#segments = 0
  }

  async #openRun(): Promise<void> {
    if (this.#run === undefined || this.#segments >= maxRunSegments) await this.beginRun()
  }

  #repeatCursor(groupId: bigint): void {
    const cursor = this.cursors.get(groupId)
    if (cursor) this.#pending.push({ ...cursor, offset: cursor.endOffset, expired: 0, batches: [] })
  }

  async #store(key: string, bytes: Buffer, stampMs: number): Promise<void> {
    await this.#options.put(key, bytes)
    this.#stampMs = stampMs
    this.lastKey = key
  }

  #nextStamp(): number {
    return Math.max(this.#stampMs + 1, Math.floor(this.#options.dateMs()))
  }
}
