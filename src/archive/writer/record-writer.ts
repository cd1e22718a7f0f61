import {
  abortable,
  type CancelSignal,
  CancelSource,
  toAbortSignal,
  withLinkedSource,
} from '../../base/async/cancel-signal.js'
import { Job, startJob } from '../../base/async/jobs.js'
import type { DiskSpace } from '../../base/disk/file-system.js'
import { MetastoreError } from '../../base/errors/errors.js'
import { type Logger, RateLimitedLogger } from '../../base/logging/logger.js'
import { type AgreedTime, type Clock, pause, withDeadline } from '../../base/time/clock.js'
import { type MergeTuning, mergeRecordRun, type Origin, RecordReader } from '../format/index.js'
import { isTargetUnavailable } from '../target/index.js'
import { lagSince } from './lag.js'
import type { RecordCheck } from './record-check.js'
import type { FedPage, FedPartition, RecordFeed } from './record-feed.js'
import { findRewound, parallelReads, showsRewind } from './record-rewinds.js'
import { type RecordRunOptions, RecordRuns } from './record-run.js'
import { RecordSpace } from './record-space.js'
import { TargetCalls } from './target-calls.js'

/** Bounds the writer's memory. */
const segmentBytes = 8 * 1024 * 1024
const timeoutMs = 120_000
const maxRetryMs = 10_000
const checkRetryMs = 10 * 60_000
/** Retention deletes whole runs. */
const maxRunMs = 3_600_000

type GroupIds = ReadonlySet<bigint>

export interface RecordWriterOptions extends Omit<RecordRunOptions, 'put'>, AgreedTime {
  readonly clock: Clock
  readonly logger: Logger
  readonly intervalMs: number
  /** The interval between bases. */
  readonly everyMs: number
  readonly merge?: MergeTuning | undefined
  /** Undefined until the cluster has topics. */
  readonly feed: () => RecordFeed | undefined
  /** Undefined for a target that has no limit. */
  readonly targetSpace?: (() => Promise<DiskSpace | undefined>) | undefined
  /** Whether this member archives the records. */
  readonly isWriter: () => boolean
  /** Undefined while the keys need the target. */
  readonly origin: () => Origin | undefined
  /** The time of the last write to the keys. */
  readonly keysMs: () => number
  readonly onStored: (key: string) => void
  /** Called if a partition lacks records that this timeline has. Nothing of the partition is added to it. */
  readonly onRewind: (timeline: string) => void
  readonly onGap?: (() => void) | undefined
}

/** Copies committed topic records to the archive. It reads them like a consumer, so no append waits for it. */
export class RecordWriter {
  failures = 0
  gaps = 0
  readonly #options: RecordWriterOptions
  readonly #closing = new CancelSource()
  /** Makes the next round the last. */
  readonly #draining = new CancelSource()
  /** Ends the waits before the next round. */
  #wake = new CancelSource()
  /** Ends only the wait for new records. */
  #idle: CancelSource | undefined
  /** The callers of {@link flush} that wait for the next round. */
  #flush: PromiseWithResolvers<GroupIds> | undefined
  readonly #calls: TargetCalls
  readonly #warnings: RateLimitedLogger
  readonly #job: Job
  readonly #space = new RecordSpace()
  #runs: RecordRuns | undefined
  /** The partitions in this writer's last round. */
  #known: GroupIds | undefined
  /** No record that is missing from the archive is older. */
  #behindMs: number | undefined
  #roundMs = Number.NEGATIVE_INFINITY
  #runMs = 0
  #failuresInRow = 0
  #nextCheckMs = Number.NEGATIVE_INFINITY
  /** The broken chains that were last reported as a gap. */
  #reported = ''
  /** The runs from this stamp on may have segments to merge. */
  #unmergedMs: number | undefined

  /** Starts immediately. */
  constructor(options: RecordWriterOptions) {
    const { clock, logger, merge } = options
    this.#options = options
    this.#calls = new TargetCalls(clock, this.#closing)
    this.#warnings = new RateLimitedLogger(logger, clock)
    this.#job = new Job('archiving topic records', {
      clock,
      run: () => this.#follow(),
      pauseMs: () =>
        this.#failuresInRow > 0 ? Math.min(500 * 2 ** this.#failuresInRow, maxRetryMs) : undefined,
      onError: (error) => {
        this.#runs = undefined
        this.failures++
        this.#failuresInRow++
        this.#warnings.warn('failed to archive topic records; retrying', { error })
      },
    })
    startJob('merging record segments', {
      clock,
      signal: this.#draining,
      run: () => this.#merge(),
      // A job without a pause would never yield.
      pauseMs: () => merge && Math.max(merge.graceMs, merge.intervalMs),
      onError: (error) => this.#warnings.warn('failed to merge record segments', { error }),
    })
  }

  /** The age of the oldest record that may not be archived, or 0. Only the writer knows. */
  get lagMs(): number {
    const { clock, feed, isWriter } = this.#options
    const partitions = (isWriter() && feed()?.partitions()) || []
    if (partitions.length === 0) return 0
    if (partitions.some((each) => each.isOffline || !this.#runs?.isContinuedBy(each)))
      this.#behindMs ??= clock.nowMs()
    return lagSince(this.#behindMs, clock.nowMs())
  }

  /** Undefined until this member has found the archive's end. */
  get check(): RecordCheck | undefined {
    return this.#runs?.check
  }

  /**
   * Starts a round without waiting for the interval, and returns the partitions that it completed.
   * Stays pending if the round fails, so callers need a deadline.
   */
  async flush(): Promise<GroupIds> {
    if (!this.#options.isWriter()) return new Set()
    this.#flush ??= Promise.withResolvers()
    this.#wake.abort(new MetastoreError('request-canceled'))
    return this.#flush.promise
  }

  /** Call before keys are archived, so that the records do not appear older than them. */
  noteKeys(): void {
    if (this.#needsConfirmation()) this.#idle?.abort(new MetastoreError('request-canceled'))
  }

  /**
   * Calls `onRewind` if that is due. It waits for no round, because rounds pause while the keys lack a base.
   * @throws an error of a target that is unavailable
   */
  async compare(timeline: string, signal: CancelSignal): Promise<void> {
    const { clock, target } = this.#options
    const feed = this.#options.feed()
    const runs = this.#runs?.origin.timeline === timeline ? this.#runs : undefined
    const unknown = feed?.partitions().filter((each) => !runs?.isContinuedBy(each)) ?? []
    if (feed === undefined || unknown.length === 0) return
    const readTip = () =>
      new TargetCalls(clock, signal)
        .run(timeoutMs, (limited) => new RecordReader(target, limited).tip(timeline))
        .catch((error: unknown) => {
          // The rounds report a file that cannot be read, which must not hold up the keys for good.
          if (signal.aborted || isTargetUnavailable(error)) throw error
        })
    const tip = runs ?? (await readTip())
    const rewound = tip && (await findRewound(feed, unknown, tip.cursors, signal))
    if (rewound) this.#noteRewind(rewound, timeline)
  }

  /** Finds out again where the archive ends. The records count as behind until then. */
  forgetEnd(): void {
    this.#runs = undefined
    this.#wake.abort(new MetastoreError('request-canceled'))
  }

  /** Archives the remaining records, for a bounded time. Idempotent. */
  async close(drainMs: number): Promise<void> {
    const stopped = new MetastoreError('server-stopped')
    this.#draining.abort(stopped)
    this.#wake.abort(stopped)
    const deadline = { clock: this.#options.clock, timeoutMs: drainMs }
    await withDeadline(deadline, (signal) => abortable(this.#job.close(), signal)).catch(() => {})
    this.#closing.abort(stopped)
    await this.#job.close()
  }

  async #follow(): Promise<void> {
    const { clock, intervalMs, everyMs, isWriter } = this.#options
    for (let isLast = false; !isLast;) {
      const feed = isWriter() ? this.#options.feed() : undefined
      if (feed === undefined) {
        this.#runs = this.#known = this.#behindMs = undefined
        return
      }
      if (this.#runs === undefined && feed.partitions().length === 0) return
      if (this.lagMs === 0) {
        const isDue = this.#needsConfirmation() || (await this.#awaitChange(feed))
        if (isDue) this.#behindMs ??= clock.nowMs()
      }
      const isBehind = this.lagMs > 0 || this.#flush !== undefined
      if (isBehind)
        await pause(clock, Math.max(0, this.#roundMs + intervalMs - clock.nowMs()), this.#wake)
      isLast = this.#draining.aborted
      const runs = await this.#attach(isBehind)
      if (runs === undefined) return
      await this.#findHoles(runs)
      if (runs.open === undefined) this.#runMs = clock.nowMs()
      else if (clock.nowMs() - this.#runMs >= Math.min(everyMs, maxRunMs)) {
        await runs.beginRun()
        this.#runMs = clock.nowMs()
      }
      const flush = this.#flush
      this.#flush = undefined
      if (!this.#draining.aborted) this.#wake = new CancelSource()
      if (isBehind || flush) {
        const saved = await this.#archive(feed, runs)
        flush?.resolve(saved)
      } else if (feed.partitions().length === 0) this.#behindMs = undefined
      this.#failuresInRow = 0
    }
  }

  #awaitChange(feed: RecordFeed): Promise<boolean> {
    return withLinkedSource(this.#wake, (idle) => {
      this.#idle = idle
      return feed.awaitChange(this.#ends(feed.partitions()), idle)
    }).catch(() => !this.#draining.aborted)
  }

  #needsConfirmation(): boolean {
    const { feed, keysMs } = this.#options
    const partitions = feed()?.partitions() ?? []
    const timeMs = keysMs()
    return partitions.some(({ groupId }) => this.#runs?.needsConfirmation(groupId, timeMs))
  }

  /** Finds where the archive ends, unless that is known. */
  async #attach(checksFiles: boolean): Promise<RecordRuns | undefined> {
    const { target } = this.#options
    const origin = this.#options.origin()
    if (origin === undefined) return undefined
    const key = checksFiles ? this.#runs?.lastKey : undefined
    const isGone =
      key !== undefined &&
      (await this.#calls.run(timeoutMs, (signal) => target.size(key, { signal }))) === undefined
    if (isGone || this.#runs?.origin.timeline !== origin.timeline) {
      this.#runs = undefined
      const tip = await this.#calls.run(timeoutMs, (signal) =>
        new RecordReader(target, signal).tip(origin.timeline),
      )
      const put = async (key: string, bytes: Buffer) => {
        await this.#calls.run(timeoutMs, (signal) => target.put(key, bytes, { signal }))
        this.#options.onStored(key)
      }
      this.#runs = new RecordRuns({ ...this.#options, put }, origin, tip)
      this.#unmergedMs = 0
    }
    return this.#runs
  }

  /** Takes about one interval at most, and continues in the next round. Old files that cannot be read hold up no new record. */
  async #findHoles({ check, cursors, broken }: RecordRuns): Promise<void> {
    const { clock, intervalMs, onGap } = this.#options
    const endMs = clock.nowMs() + intervalMs
    const mayRead = () => !check.hasRead && !this.#flush && !this.#draining.aborted
    while (mayRead() && this.#nextCheckMs <= clock.nowMs() && clock.nowMs() < endMs) {
      const found = await this.#calls
        .run(timeoutMs, (signal) => check.read(signal))
        .catch((error: unknown) => {
          if (this.#closing.aborted || isTargetUnavailable(error)) throw error
          this.#nextCheckMs = clock.nowMs() + checkRetryMs
          this.#warnings.warn('cannot check the archived topic records', { error })
          return []
        })
      const chains = found.filter(
        ({ groupId, sinceMs }) => cursors.get(groupId)?.sinceMs === sinceMs,
      )
      for (const { groupId } of chains) broken.add(groupId)
      const names = chains.map(({ groupId, sinceMs }) => `${groupId}:${sinceMs}`).join()
      if (chains.length === 0 || names === this.#reported) continue
      this.#reported = names
      this.gaps++
      onGap?.()
      this.#warnings.warn('topic records are missing from the backup; archiving them again', {
        partitions: chains.length,
      })
    }
  }

  /** Gives every changed partition a page in turn, so that a long backlog delays no other. Returns those that are complete. */
  async #archive(feed: RecordFeed, runs: RecordRuns): Promise<GroupIds> {
    const { clock, dateMs, intervalMs, origin } = this.#options
    await this.#measureSpace()
    await this.#options.readClocks?.()
    const startMs = clock.nowMs()
    const keysMs = this.#options.keysMs()
    this.#roundMs = startMs
    const { lastKey } = runs
    const all = feed.partitions()
    const ids = new Set(all.map(({ groupId }) => groupId))
    runs.keepOnly(ids)
    const online = all.filter(({ isOffline }) => !isOffline)
    // Records keep arriving during a slow upload, so each end counts as of when it was read.
    const seenMs = new Map(online.map(({ groupId }) => [groupId, dateMs()]))
    const firstOffsets = new Map<bigint, number>()
    const changed = new Set(await feed.findChanged(this.#ends(online), this.#closing))
    const due = online.filter((each) => changed.has(each.groupId) || !runs.isContinuedBy(each))
    // A chain with a hole begins again, so its pages would show no rewind.
    const broken = due.filter(({ groupId }) => runs.broken.has(groupId))
    const rewound = await findRewound(feed, broken, runs.cursors, this.#closing)
    if (rewound) return this.#noteRewind(rewound, runs.origin.timeline)
    const queue = due.map((each) => ({
      ...each,
      pages: feed.pages(each.groupId, runs.resumeAt(each.groupId), this.#closing),
    }))
    const endMs = clock.nowMs() + intervalMs
    for (let turns = 0; queue.length > 0 && origin(); turns += parallelReads) {
      if (turns >= due.length && clock.nowMs() >= endMs) break
      const reading = queue.splice(0, parallelReads).map(async (each) => {
        const next = await each.pages.next().catch((error: unknown) => {
          if (this.#closing.aborted) throw error
          this.#warnings.warn('cannot read topic records for the backup', {
            partition: each.name,
            error,
          })
        })
        const page = next?.value
        // The feed reads the end for its first page, and again if retention moves the start.
        if (page && page.firstOffset !== firstOffsets.get(each.groupId)) {
          firstOffsets.set(each.groupId, page.firstOffset)
          seenMs.set(each.groupId, dateMs())
        }
        return { each, page }
      })
      for (const { each, page } of await Promise.all(reading)) {
        if (page && showsRewind(page, runs.resumeAt(each.groupId)))
          return this.#noteRewind(each, runs.origin.timeline)
        if (page === undefined || !this.#hasRoomFor(each, page)) {
          seenMs.delete(each.groupId)
          continue
        }
        this.#noteGap(
          each,
          await runs.add(each.groupId, page, this.#known?.has(each.groupId) === false),
        )
        if (!page.isLast) queue.push(each)
      }
      if (runs.pendingBytes >= segmentBytes) await runs.flush()
    }
    for (const { groupId } of queue) seenMs.delete(groupId)
    const saved = new Set(seenMs.keys())
    await runs.confirm(seenMs, keysMs)
    await runs.flush()
    this.#known = ids
    if (runs.lastKey !== lastKey) this.#unmergedMs ??= runs.open?.startMs
    if (saved.size < all.length) return saved
    // Records that arrived during the round are as old as its start, at most.
    this.#behindMs = startMs
    const ends = this.#ends(feed.partitions())
    if ((await feed.findChanged(ends, this.#closing)).length === 0) this.#behindMs = undefined
    return saved
  }

  async #measureSpace(): Promise<void> {
    const { targetSpace } = this.#options
    if (targetSpace !== undefined)
      this.#space.measured(await this.#calls.run(timeoutMs, targetSpace))
  }

  #hasRoomFor({ topicId, name: partition }: FedPartition, { batches }: FedPage): boolean {
    if (batches.length === 0 || this.#space.admit(topicId, batches)) return true
    this.#warnings.warn(
      "cannot archive a topic's records: the backup's disk is nearly full, and the rest is kept for keys and other topics; free some space",
      { partition },
    )
    return false
  }

  /** Ends the round, and so returns no partition as complete. */
  #noteRewind({ name: partition }: FedPartition, timeline: string): GroupIds {
    this.#warnings.warn(
      'a partition lacks records that the backup has, as on an old disk; their timeline keeps them',
      { partition, timeline },
    )
    this.#runs = undefined
    this.#options.onRewind(timeline)
    return new Set()
  }

  #noteGap({ name: partition }: FedPartition, records: number): void {
    if (records === 0) return
    this.gaps++
    this.#options.onGap?.()
    this.#warnings.warn('topic records expired before they were archived', { partition, records })
  }

  #ends(partitions: readonly FedPartition[]): Map<bigint, number> {
    const cursors = this.#runs?.cursors
    return new Map(
      partitions.map(({ groupId }) => [groupId, cursors?.get(groupId)?.endOffset ?? -1]),
    )
  }

  /** The pause between two calls is the time for which originals outlast their merge. */
  async #merge(): Promise<void> {
    const { target, origin } = this.#options
    const fromMs = this.#unmergedMs
    const timeline = this.#runs && origin()?.timeline
    if (fromMs === undefined || timeline === undefined) return
    this.#unmergedMs = undefined
    const repeatFrom = (ms: number) => {
      this.#unmergedMs = Math.min(this.#unmergedMs ?? ms, ms)
    }
    await withLinkedSource(this.#draining, async (source) => {
      const signal = toAbortSignal(source)
      for (const run of await new RecordReader(target, signal).runs(timeline)) {
        if (run.startMs < fromMs) continue
        if (!origin() || (await mergeRecordRun(target, run, signal))) repeatFrom(run.startMs)
      }
    }).catch((error: unknown) => {
      repeatFrom(fromMs)
      throw error
    })
  }
}
