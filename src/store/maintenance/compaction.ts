import { abortable, CancelSource, writeCanceledError } from '../../base/async/cancel-signal.js'
import { Job } from '../../base/async/jobs.js'
import { asProgram } from '../../base/caller.js'
import type { SpaceGuard } from '../../base/disk/disk-guard.js'
import { hasCode, MetastoreError } from '../../base/errors/errors.js'
import { type Logger, logBackgroundError } from '../../base/logging/logger.js'
import { type Clock, pause, type Timer } from '../../base/time/clock.js'
import { type MemberOffset, offsetWindowMs } from '../../base/time/member-offset.js'
import { CompactionRequest, type CompactionResponse } from '../../wire/index.js'
import type { StoreContext } from '../context.js'
import { followLeadership, type LeaderDuties } from '../membership/leadership.js'
import { type RevisionGaps, Sweeper } from '../mvcc/index.js'
import type { CallerOptions, CallOptions } from '../store.js'
import type { SpaceReclaims } from './space-reclaims.js'
import { StoredRetention, type StoredTimes } from './stored-retention.js'

/** A sweep that finds the disk full is repeated at this interval, for a request a few times. */
const sweepRetryMs = 1000
const requestedSweepRetries = 3
/** With this multiple of the engine's size free, there is no hurry to reclaim space. */
const ampleSpaceRatio = 8
/** The same for the memory budget, as a multiple of the memory in use. */
const ampleMemoryRatio = 2
/** A smaller store is hashed and swept too quickly to delay requests. */
const minOffsetBytes = 1024 * 1024

export interface CompactionParts
  extends Pick<
    StoreContext,
    'engine' | 'state' | 'node' | 'proposer' | 'clock' | 'backgroundTurn' | 'onOwnWrite' | 'logger'
  > {
  /** Undefined if history is only compacted on request. */
  readonly autoCompaction: CompactionRetention | undefined
  readonly wallMs: () => number
  readonly space: SpaceGuard
  /** Closed with the compactions. */
  readonly reclaims: SpaceReclaims
  readonly memoryBudgetBytes: () => number
  readonly offset: MemberOffset | undefined
}

/**
 * Compacts history through the Raft log, then removes the compacted rows from local storage in the
 * background.
 */
export class Compactions {
  readonly #parts: CompactionParts
  readonly #space: SpaceReclaims
  readonly #sweeper: Sweeper
  readonly #stopAutomatic: () => void
  readonly #closing = new CancelSource()
  #sweepTimer: Timer | undefined
  #offsetWait: { readonly over: Promise<void>; readonly skip: CancelSource } | undefined
  #physicalRequests = 0
  #defragmenting: Promise<void> | undefined

  constructor(parts: CompactionParts) {
    this.#parts = parts
    this.#space = parts.reclaims
    this.#sweeper = new Sweeper(
      parts.engine,
      parts.state.keyValues,
      parts.backgroundTurn,
      this.#space,
      () => this.#physicalRequests > 0 || this.#isShortOfDisk,
      parts,
    )
    this.#stopAutomatic = this.#startAutomatic()
    parts.state.onCompaction(() => this.#startOffsetWait())
    parts.state.onCompacted(() => void this.#sweepBehind())
  }

  /** Set while the hash, sweep and reclaim of a compaction wait for this member's offset. */
  get offsetWait(): Promise<void> | undefined {
    return this.#offsetWait?.over
  }

  get isDiskFull(): boolean {
    return this.#parts.space.isLow('records')
  }

  /** Ends the {@link offsetWait}, if any. */
  hurry(): void {
    this.#offsetWait?.skip.abort(undefined)
  }

  /** See {@link Store.compact}. */
  async compact(
    init: Partial<CompactionRequest>,
    options: CallerOptions,
  ): Promise<CompactionResponse> {
    const compaction = CompactionRequest.create(init)
    const response: CompactionResponse = await this.#parts.proposer.propose({ compaction }, options)
    if (compaction.physical) {
      this.hurry()
      await abortable(this.#sweep(requestedSweepRetries), options?.signal, writeCanceledError)
    }
    return response
  }

  /** See {@link Store.defragment}. Concurrent requests share one run. */
  async defragment(options?: CallOptions): Promise<void> {
    this.#defragmenting ??= this.#defragment().finally(() => {
      this.#defragmenting = undefined
    })
    await abortable(this.#defragmenting, options?.signal, writeCanceledError)
  }

  /**
   * Stops auto-compaction, and stops the sweep after its current step. The sweep resumes at the
   * next startup. Idempotent.
   */
  async close(): Promise<void> {
    this.#stopAutomatic()
    this.#closing.abort(undefined)
    this.#sweepTimer?.cancel()
    this.hurry()
    await Promise.all([this.#sweeper.close(), this.#space.close()])
  }

  async #defragment(): Promise<void> {
    if (this.#offsetWait !== undefined) {
      this.hurry()
      await this.#sweep(requestedSweepRetries)
    }
    await this.#space.reclaim()
  }

  /** A compaction during the wait does not extend it, so frequent ones cannot starve the sweep. */
  #startOffsetWait(): void {
    const { clock, offset } = this.#parts
    const delayMs = (offset?.() ?? 0) * offsetWindowMs
    if (delayMs === 0 || !this.#mayWait) this.hurry()
    else if (this.#offsetWait === undefined) {
      const skip = new CancelSource()
      const over = pause(clock, delayMs, skip).then(() => {
        this.#offsetWait = undefined
        if (!this.#closing.aborted) void this.#sweepBehind()
      })
      this.#offsetWait = { over, skip }
    }
  }

  get #mayWait(): boolean {
    const { state, space, memoryBudgetBytes } = this.#parts
    if (this.#closing.aborted || state.keyValues.rowBytes < minOffsetBytes) return false
    if (space.isNearlyFull || this.#isShortOfDisk) return false
    // Compacted history occupies memory until it is swept.
    return ampleMemoryRatio * state.keyValues.usageAt(0).footprint.totalBytes <= memoryBudgetBytes()
  }

  get #isShortOfDisk(): boolean {
    const { space, engine } = this.#parts
    return space.freeBytes < ampleSpaceRatio * engine.sizes().totalBytes
  }

  #startAutomatic(): () => void {
    const { autoCompaction, clock, state, node, logger } = this.#parts
    if (autoCompaction === undefined) return () => {}
    const compactor = new AutoCompactor({
      clock,
      schedule: scheduleOf(autoCompaction, storedTimesOf(this.#parts), () => state.keyValues.gaps),
      revision: () => state.revision,
      compactedRevision: () => state.compactedRevision,
      compact: async (revision) => {
        const response = await this.compact({ revision }, asProgram)
        this.#parts.onOwnWrite?.('KV.AutoCompact', { revision }, response)
      },
      logger,
    })
    const release = followLeadership(node, clock, compactor)
    return () => {
      release()
      compactor.close()
    }
  }

  /** The sweep is what frees the disk, so it continues once the engine has resumed. */
  async #sweep(retries: number): Promise<void> {
    for (let left = retries; ; left--) {
      try {
        this.#physicalRequests++
        return await this.#sweeper.sweep().finally(() => this.#physicalRequests--)
      } catch (error) {
        if (left === 0 || !hasCode(error, 'no-space')) throw error
        await pause(this.#parts.clock, sweepRetryMs, this.#closing)
        if (this.#closing.aborted) throw new MetastoreError('server-stopped')
      }
    }
  }

  async #sweepBehind(): Promise<void> {
    if (this.#offsetWait !== undefined) return
    try {
      await this.#sweeper.sweep()
      // The disk may fill up before the next compaction.
      if (this.#sweeper.hasWaste) this.#sweepBehindLater(() => this.#parts.space.isNearlyFull)
    } catch (error) {
      if (hasCode(error, 'server-stopped')) return
      if (hasCode(error, 'no-space')) return this.#sweepBehindLater(() => true)
      logBackgroundError(this.#parts.logger, 'removing compacted revisions', error)
    }
  }

  /** A sweep syncs the engine, so it must not run on every poll. */
  #sweepBehindLater(isDue: () => boolean): void {
    if (this.#closing.aborted) return
    this.#sweepTimer?.cancel()
    this.#sweepTimer = this.#parts.clock.schedule(sweepRetryMs, () => {
      if (isDue()) void this.#sweepBehind()
      else this.#sweepBehindLater(isDue)
    })
  }
}

/** Damaged revision info is reported and counts as unknown, so that sampling still compacts. So do uncertain times. */
export function storedTimesOf({
  state,
  proposer,
  wallMs,
  logger,
}: Pick<CompactionParts, 'state' | 'proposer' | 'wallMs' | 'logger'>): StoredTimes {
  const read = (lookUp: () => number | undefined) => {
    try {
      return lookUp()
    } catch (error) {
      logBackgroundError(logger, 'auto-compaction', error)
      return undefined
    }
  }
  return {
    wallMs,
    timeOf: (revision) =>
      read(() => {
        if (proposer.times.resolver().revisionTimes.uncertain.rangeOf(revision)) return undefined
        return state.keyValues.revisionInfo(revision)?.timeMs || undefined
      }),
    revisionAt: (timeMs) =>
      read(() => {
        const revision = proposer.times.resolver().revisionAt(timeMs)
        // No history precedes revision 1.
        return typeof revision === 'number' && revision > 1 ? revision : undefined
      }),
  }
}

export interface AutoCompactorOptions {
  readonly clock: Clock
  readonly schedule: CompactionSchedule
  readonly revision: () => number
  readonly compactedRevision: () => number
  readonly compact: (revision: number) => Promise<unknown>
  readonly logger: Logger
}

/** Compacts on a schedule while this member is the leader. Followers keep sampling revisions. */
export class AutoCompactor implements LeaderDuties {
  readonly #options: AutoCompactorOptions
  readonly #job: Job
  #leads = false
  #busy = false
  #closed = false

  constructor(options: AutoCompactorOptions) {
    this.#options = options
    this.#anchor()
    this.#job = new Job('auto-compaction', {
      clock: options.clock,
      pauseMs: () => options.schedule.checkMs,
      run: () => this.#look(),
    })
  }

  promote(): void {
    this.#leads = true
    // Only now is this member known to have caught up.
    this.#anchor()
  }

  demote(): void {
    this.#leads = false
  }

  /** Idempotent. */
  close(): void {
    this.#closed = true
    void this.#job.close()
  }

  #anchor(): void {
    const { clock, schedule, revision } = this.#options
    schedule.anchor(clock.nowMs(), revision())
  }

  /** Does not wait for the compaction, so that the sampling continues. */
  #look(): void {
    const { clock, schedule, revision, compactedRevision } = this.#options
    const target = schedule.look(clock.nowMs(), revision())
    if (target === undefined || this.#busy || !this.#leads) return
    if (target <= compactedRevision()) schedule.done(clock.nowMs())
    else void this.#compact(target)
  }

  /** The next check retries a compaction that fails. */
  async #compact(target: number): Promise<void> {
    const { clock, schedule, compact, logger } = this.#options
    this.#busy = true
    try {
      await compact(target)
      schedule.done(clock.nowMs())
    } catch (error) {
      if (hasCode(error, 'compacted')) {
        schedule.done(clock.nowMs())
      } else if (!this.#closed) logBackgroundError(logger, 'auto-compaction', error)
    } finally {
      this.#busy = false
    }
  }
}

/** How much history auto-compaction retains. */
export type CompactionRetention =
  | { readonly mode: 'periodic'; readonly periodMs: number }
  | { readonly mode: 'revision'; readonly revisions: number }

/** Decides when to compact, and to which revision. */
export interface CompactionSchedule {
  /** Interval between checks. */
  readonly checkMs: number
  /** Reports the current revision at startup and on becoming the leader. */
  anchor(nowMs: number, revision: number): void
  /** Returns the revision to compact to, or undefined if no compaction is due. */
  look(nowMs: number, revision: number): number | undefined
  /** Records that the last requested compaction has completed. */
  done(nowMs: number): void
}

const longestIntervalMs = 3_600_000
const looksPerInterval = 10
const revisionCheckMs = 300_000

export function scheduleOf(
  retention: CompactionRetention,
  times: StoredTimes,
  gaps: () => RevisionGaps,
): CompactionSchedule {
  return retention.mode === 'periodic'
    ? new PeriodicSchedule(retention.periodMs, new StoredRetention(times))
    : revisionSchedule(retention.revisions, gaps)
}

/**
 * Retains every version that was current within the last period. Compacts once per interval (the
 * period, capped at one hour) and samples the revision ten times per interval. The samples need
 * no wall clock, so they decide once they cover a period. Until then, the stored times do.
 */
class PeriodicSchedule implements CompactionSchedule {
  readonly checkMs: number
  readonly #periodMs: number
  readonly #intervalMs: number
  /** Sampled revisions, oldest first, going back one period. */
  readonly #seen: { readonly atMs: number; readonly revision: number }[] = []
  readonly #stored: StoredRetention
  #dueMs = Number.NEGATIVE_INFINITY

  constructor(periodMs: number, stored: StoredRetention) {
    this.#stored = stored
    this.#periodMs = periodMs
    this.#intervalMs = Math.min(periodMs, longestIntervalMs)
    this.checkMs = this.#intervalMs / looksPerInterval
  }

  anchor(nowMs: number, revision: number): void {
    this.#stored.anchor(nowMs, revision)
  }

  look(nowMs: number, revision: number): number | undefined {
    this.#seen.push({ atMs: nowMs, revision })
    while ((this.#seen[1]?.atMs ?? nowMs) <= nowMs - this.#periodMs) this.#seen.shift()
    if (nowMs < this.#dueMs) return undefined
    const [oldest] = this.#seen
    if (oldest !== undefined && oldest.atMs + this.#periodMs <= nowMs) return oldest.revision
    return this.#stored.expired(nowMs, this.#periodMs)
  }

  done(nowMs: number): void {
    this.#dueMs = nowMs + this.#intervalMs
  }
}

/** Retains the last `kept` revisions. */
function revisionSchedule(kept: number, gaps: () => RevisionGaps): CompactionSchedule {
  return {
    checkMs: revisionCheckMs,
    anchor: () => {},
    look: (_nowMs, revision) => {
      const target = gaps().before(revision, kept)
      return target > 0 ? target : undefined
    },
    done: () => {},
  }
}
