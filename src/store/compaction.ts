import { abortable, writeCanceledError } from '../base/cancel-signal.js'
import type { Clock, Timer } from '../base/clock.js'
import { hasCode } from '../base/errors.js'
import type { Engine } from '../engine/index.js'
import { Sweeper } from '../mvcc/index.js'
import type { RaftNode } from '../node/index.js'
import { CompactionRequest, type CompactionResponse } from '../wire/index.js'
import { followLeadership, type LeaderDuties } from './leadership.js'
import type { Proposer } from './proposer.js'
import type { ReplicatedState } from './replicated-state.js'
import type { CallOptions } from './store.js'

export interface CompactionParts {
  readonly engine: Engine
  readonly state: ReplicatedState
  readonly node: RaftNode
  readonly proposer: Proposer
  readonly clock: Clock
  /** undefined: history is compacted only when somebody asks for it. */
  readonly autoCompaction: CompactionRetention | undefined
  /** Waits between two steps of background work. It waits longer while writes are in progress. */
  readonly backgroundTurn: () => Promise<void>
  readonly onBackgroundError: (what: string, error: unknown) => void
}

/** Compacts the history: through the log, and then, behind the answer, on this member's disk. */
export class Compactions {
  readonly #parts: CompactionParts
  readonly #sweeper: Sweeper
  readonly #stopAutomatic: () => void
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
      await abortable(this.#sweeper.sweep(), options?.signal, writeCanceledError)
    }
    return response
  }

  /** See {@link Store.defragment}. Who asks while one is under way waits for that one. */
  async defragment(options?: CallOptions): Promise<void> {
    this.#defragmenting ??= this.#parts.engine.reclaim().finally(() => {
      this.#defragmenting = undefined
    })
    await abortable(this.#defragmenting, options?.signal, writeCanceledError)
  }

  /** Compacts no more, and ends the sweep after the step under way; the next start goes on with it. Idempotent. */
  close(): Promise<void> {
    this.#stopAutomatic()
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

  async #sweepBehind(): Promise<void> {
    try {
      do await this.#sweeper.sweep()
      while (this.#sweeper.isPostponed)
    } catch (error) {
      if (hasCode(error, 'server-stopped')) return
      this.#parts.onBackgroundError('removing compacted revisions', error)
    }
  }
}

export interface AutoCompactorOptions {
  readonly clock: Clock
  readonly schedule: CompactionSchedule
  readonly revision: () => number
  readonly compactedRevision: () => number
  readonly compact: (revision: number) => Promise<unknown>
  /** Hears why a compaction failed; the next look tries again. */
  readonly onFailure: (error: unknown) => void
}

/** Compacts by a schedule while this member leads. Members that do not lead keep looking. */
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

/** How much history automatic compaction leaves. */
export type CompactionRetention =
  | { readonly mode: 'periodic'; readonly periodMs: number }
  | { readonly mode: 'revision'; readonly revisions: number }

/** When to compact, and up to where. */
export interface CompactionSchedule {
  /** From one look to the next. */
  readonly checkMs: number
  /** The revision to compact now; undefined: none yet. */
  look(nowMs: number, revision: number): number | undefined
  /** What the last look asked for is done. */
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
 * Keeps what was current at any time within the last period. It looks ten times in each interval,
 * which is the period, or an hour when that is shorter, and compacts once in each.
 */
class PeriodicSchedule implements CompactionSchedule {
  readonly checkMs: number
  readonly #periodMs: number
  readonly #intervalMs: number
  /** Revisions seen, the oldest first: one that is a period old, and all after it. */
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

/** Keeps the last revisions, so many of them. */
function revisionSchedule(kept: number): CompactionSchedule {
  return {
    checkMs: revisionCheckMs,
    look: (_nowMs, revision) => (revision > kept ? revision - kept : undefined),
    done: () => {},
  }
}
