import { abortable, CancelSource, writeCanceledError } from '../../base/cancel-signal.js'
import { type Clock, pause, type Timer } from '../../base/clock.js'
import { hasCode, MetastoreError } from '../../base/errors.js'
import { CompactionRequest, type CompactionResponse } from '../../wire/index.js'
import type { StoreContext } from '../context.js'
import { followLeadership, type LeaderDuties } from '../membership/leadership.js'
import { Sweeper } from '../mvcc/index.js'
import type { CallOptions } from '../store.js'

/** A sweep that finds the disk full is repeated at this interval, for a request a few times. */
const sweepRetryMs = 1000
const requestedSweepRetries = 3

export interface CompactionParts extends StoreContext {
  /** Undefined if history is only compacted on request. */
  readonly autoCompaction: CompactionRetention | undefined
}

/**
 * Compacts history through the Raft log, then removes the compacted rows from local storage in the
 * background.
 */
export class Compactions {
  readonly #parts: CompactionParts
  readonly #sweeper: Sweeper
  readonly #stopAutomatic: () => void
  readonly #closing = new CancelSource()
  #sweepTimer: Timer | undefined
  #defragmenting: Promise<void> | undefined

  constructor(parts: CompactionParts) {
    this.#parts = parts
    this.#sweeper = new Sweeper(parts.engine, parts.state.keyValues, parts.backgroundTurn)
    this.#stopAutomatic = this.#startAutomatic()
    parts.state.onCompacted(() => void this.#sweepBehind())
  }

  /** See {@link Store.compact}. */
  async compact(
    init: Partial<CompactionRequest>,
    options?: CallOptions,
  ): Promise<CompactionResponse> {
    const compaction = CompactionRequest.create(init)
    const response: CompactionResponse = await this.#parts.proposer.propose({ compaction }, options)
    if (compaction.physical) {
      await abortable(this.#sweep(requestedSweepRetries), options?.signal, writeCanceledError)
    }
    return response
  }

  /** See {@link Store.defragment}. Concurrent requests share one run. */
  async defragment(options?: CallOptions): Promise<void> {
    this.#defragmenting ??= this.#parts.engine.reclaim().finally(() => {
      this.#defragmenting = undefined
    })
    await abortable(this.#defragmenting, options?.signal, writeCanceledError)
  }

  /**
   * Stops auto-compaction, and stops the sweep after its current step. The sweep resumes at the
   * next startup. Idempotent.
   */
  close(): Promise<void> {
    this.#stopAutomatic()
    this.#closing.abort(undefined)
    this.#sweepTimer?.cancel()
    return this.#sweeper.close()
  }

  #startAutomatic(): () => void {
    const { autoCompaction, clock, state, node, onBackgroundError } = this.#parts
    if (autoCompaction === undefined) return () => {}
    const compactor = new AutoCompactor({
      clock,
      schedule: scheduleOf(autoCompaction),
      revision: () => state.revision,
      compactedRevision: () => state.compactedRevision,
      compact: (revision) => this.compact({ revision }),
      onFailure: (error) => onBackgroundError('auto-compaction', error),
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
        return await this.#sweeper.sweep()
      } catch (error) {
        if (left === 0 || !hasCode(error, 'no-space')) throw error
        await pause(this.#parts.clock, sweepRetryMs, this.#closing)
        if (this.#closing.aborted) throw new MetastoreError('server-stopped')
      }
    }
  }

  async #sweepBehind(): Promise<void> {
    try {
      do await this.#sweeper.sweep()
      while (this.#sweeper.isPostponed)
    } catch (error) {
      if (hasCode(error, 'server-stopped')) return
      if (hasCode(error, 'no-space')) return this.#sweepBehindLater()
      this.#parts.onBackgroundError('removing compacted revisions', error)
    }
  }

  #sweepBehindLater(): void {
    if (this.#closing.aborted) return
    this.#sweepTimer ??= this.#parts.clock.schedule(sweepRetryMs, () => {
      this.#sweepTimer = undefined
      void this.#sweepBehind()
    })
  }
}

export interface AutoCompactorOptions {
  readonly clock: Clock
  readonly schedule: CompactionSchedule
  readonly revision: () => number
  readonly compactedRevision: () => number
  readonly compact: (revision: number) => Promise<unknown>
  /** Called when a compaction fails. The next check retries it. */
  readonly onFailure: (error: unknown) => void
}

/** Compacts on a schedule while this member is the leader. Followers keep sampling revisions. */
export class AutoCompactor implements LeaderDuties {
  readonly #options: AutoCompactorOptions
  #timer: Timer | undefined
  #leads = false
  #busy = false
  #closed = false

  constructor(options: AutoCompactorOptions) {
    this.#options = options
    this.#look()
  }

  promote(): void {
    this.#leads = true
  }

  demote(): void {
    this.#leads = false
  }

  /** Idempotent. */
  close(): void {
    this.#closed = true
    this.#timer?.cancel()
  }

  #look(): void {
    const { clock, schedule, revision, compactedRevision } = this.#options
    this.#timer = clock.schedule(schedule.checkMs, () => this.#look())
    const target = schedule.look(clock.nowMs(), revision())
    if (target === undefined || this.#busy || !this.#leads) return
    if (target <= compactedRevision()) schedule.done(clock.nowMs())
    else void this.#compact(target)
  }

  async #compact(target: number): Promise<void> {
    const { clock, schedule, compact, onFailure } = this.#options
    this.#busy = true
    try {
      await compact(target)
      schedule.done(clock.nowMs())
    } catch (error) {
      if (hasCode(error, 'compacted')) {
        schedule.done(clock.nowMs())
      } else if (!this.#closed) onFailure(error)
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
  /** Returns the revision to compact to, or undefined if no compaction is due. */
  look(nowMs: number, revision: number): number | undefined
  /** Records that the last requested compaction has completed. */
  done(nowMs: number): void
}

const longestIntervalMs = 3_600_000
const looksPerInterval = 10
const revisionCheckMs = 300_000

export function scheduleOf(retention: CompactionRetention): CompactionSchedule {
  return retention.mode === 'periodic'
    ? new PeriodicSchedule(retention.periodMs)
    : revisionSchedule(retention.revisions)
}

/**
 * Retains every version that was current within the last period. Compacts once per interval (the
 * period, capped at one hour) and samples the revision ten times per interval.
 */
class PeriodicSchedule implements CompactionSchedule {
  readonly checkMs: number
  readonly #periodMs: number
  readonly #intervalMs: number
  /** Sampled revisions, oldest first, going back one period. */
  readonly #seen: { readonly atMs: number; readonly revision: number }[] = []
  #dueMs: number | undefined

  constructor(periodMs: number) {
    this.#periodMs = periodMs
    this.#intervalMs = Math.min(periodMs, longestIntervalMs)
    this.checkMs = this.#intervalMs / looksPerInterval
  }

  look(nowMs: number, revision: number): number | undefined {
    this.#dueMs ??= nowMs + this.#periodMs
    this.#seen.push({ atMs: nowMs, revision })
    while ((this.#seen[1]?.atMs ?? nowMs) <= nowMs - this.#periodMs) this.#seen.shift()
    return nowMs < this.#dueMs ? undefined : this.#seen[0]?.revision
  }

  done(nowMs: number): void {
    this.#dueMs = nowMs + this.#intervalMs
  }
}

/** Retains the last `kept` revisions. */
function revisionSchedule(kept: number): CompactionSchedule {
  return {
    checkMs: revisionCheckMs,
    look: (_nowMs, revision) => (revision > kept ? revision - kept : undefined),
    done: () => {},
  }
}
