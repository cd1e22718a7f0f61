import type { CancelSignal } from '../../base/async/cancel-signal.js'
import { Job } from '../../base/async/jobs.js'
import { program } from '../../base/caller.js'
import { isUnavailable } from '../../base/errors/error-kinds.js'
import { hasCode } from '../../base/errors/errors.js'
import { logBackgroundError } from '../../base/logging/logger.js'
import { pause } from '../../base/time/clock.js'
import { CompactionRequest } from '../../wire/index.js'
import type { StoreContext } from '../context.js'
import { recordedBootstrap } from '../membership/bootstrap-record.js'
import type { Usage } from '../mvcc/index.js'
import { type CompactionSchedule, scheduleOf, storedTimesOf } from './compaction.js'
import { fittingRevision, type Room, roomBelow } from './history-allowance.js'
import type { SpaceReclaims } from './space-reclaims.js'
import type { StoredTimes } from './stored-retention.js'

/** What Kubernetes keeps, so watchers and paginated reads are known to cope with it. */
const leastHistoryMs = 5 * 60_000
const retryMs = 10_000
/** The engine's size and the free space are measured in the background. */
const measureMs = 3000

type Shortage = 'memory' | 'quota' | 'disk'

export interface EarlyCompactionOptions {
  /** Whether the bootstrap record has to allow it. */
  readonly isForNewCluster: boolean
  readonly hasRetention?: boolean
  readonly disk?: (() => Room) | undefined
}

interface EarlyCompactorParts extends StoreContext, EarlyCompactionOptions {
  readonly reclaims: SpaceReclaims
  readonly wallMs: () => number
  readonly memoryBudgetBytes: () => number
}

/**
 * Compacts the oldest history when this member runs short of room. It runs on followers too, since
 * only they know their limits, and proposes an ordinary compaction, which every release applies.
 * It never waits for the continuous backup, which copies the log and reads no history.
 */
export class EarlyCompactor {
  isEnabled = false
  readonly #parts: EarlyCompactorParts
  readonly #times: StoredTimes
  readonly #floor: CompactionSchedule
  readonly #job: Job
  /** The compacted revision up to which the disk's free space is known to include the gain. */
  #reclaimedRevision = 0
  #reclaiming: Promise<void> | undefined

  constructor(parts: EarlyCompactorParts) {
    this.#parts = parts
    this.#times = storedTimesOf(parts)
    this.#floor = scheduleOf(
      { mode: 'periodic', periodMs: leastHistoryMs },
      this.#times,
      () => parts.state.keyValues.gaps,
    )
    this.#floor.anchor(parts.clock.nowMs(), parts.state.revision)
    // A snapshot brings the record and much history at once, which must cause no warning.
    parts.state.onMembers(() => this.#readSetting())
    this.#job = new Job('early compaction', {
      clock: parts.clock,
      run: (closing) =>
        this.#check(closing).catch((error: unknown) => this.#backOff(error, closing)),
    })
  }

  /** How far back the history reaches. Undefined unless it is enabled and history was compacted. */
  get historySeconds(): number | undefined {
    const { compactedRevision } = this.#parts.state
    if (!this.isEnabled || compactedRevision <= 0) return undefined
    const timeMs = this.#times.timeOf(compactedRevision)
    return timeMs && Math.max(1, Math.floor((this.#times.wallMs() - timeMs) / 1000))
  }

  /** Waits for a reclaim in progress, which closing the `SpaceReclaims` cancels. Idempotent. */
  async close(): Promise<void> {
    await this.#job.close()
    await this.#reclaiming
  }

  #readSetting(): void {
    if (this.isEnabled) return
    const { engine, isForNewCluster, hasRetention = false } = this.#parts
    const when = isForNewCluster ? recordedBootstrap(engine)?.compactsEarly : 'always'
    this.isEnabled = when === 'always' || (when === 'withRetention' && hasRetention)
  }

  async #check(signal: CancelSignal): Promise<void> {
    const { state, node, proposer, clock } = this.#parts
    this.#readSetting()
    if (!this.isEnabled) return
    const latest = this.#floor.look(clock.nowMs(), state.revision)
    if (latest === undefined || this.#plan(latest) === undefined) return
    // A member that lags may see a shortage that is over.
    await node.readIndex({ signal })
    const plan = this.#plan(latest)
    if (plan === undefined) return
    const { shortage, revision } = plan
    if (shortage === 'disk' && this.#reclaimedRevision < state.compactedRevision) {
      if (!state.keyValues.canSweep) this.#reclaiming ??= this.#reclaim(signal)
      return
    }
    const compaction = CompactionRequest.create({ revision })
    const response = await proposer.propose({ compaction }, { signal, caller: program })
    this.#parts.onOwnWrite?.('KV.AutoCompact', { revision }, response)
    this.#parts.logger.info('compacted history early to make room', { shortage, revision })
  }

  #plan(latest: number): { shortage: Shortage; revision: number } | undefined {
    const { engine, state, memoryBudgetBytes, disk } = this.#parts
    const { keyValues, compactedRevision } = state
    const used = keyValues.usageAt(compactedRevision)
    const live = keyValues.usageAt(state.revision)
    const fit = (shortage: Shortage, room: Room, bytesOf: (usage: Usage) => number) => {
      const historyBytes = (at: number) => bytesOf(keyValues.usageAt(at)) - bytesOf(live)
      const revision = fittingRevision({ ...room, historyBytes }, compactedRevision, latest)
      return revision > compactedRevision ? { shortage, revision } : undefined
    }
    const compression = () => engine.sizes().inUseBytes / Math.max(1, used.rowBytes)
    const memory = roomBelow(memoryBudgetBytes(), used.footprint.totalBytes)
    const quotaBytes = keyValues.quota.bytes || Number.POSITIVE_INFINITY
    return (
      fit('memory', memory, (usage) => usage.footprint.totalBytes) ??
      fit('quota', roomBelow(quotaBytes, used.quotaBytes), (usage) => usage.quotaBytes) ??
      (disk && fit('disk', disk(), (usage) => usage.rowBytes * Math.min(1, compression())))
    )
  }

  /** History that is already compacted gives up its space before any more does. */
  async #reclaim(signal: CancelSignal): Promise<void> {
    const { reclaims, state, clock } = this.#parts
    const { compactedRevision } = state
    try {
      await reclaims.reclaimFully()
      await pause(clock, measureMs, signal)
      this.#reclaimedRevision = compactedRevision
    } catch (error) {
      await this.#backOff(error, signal)
    }
    this.#reclaiming = undefined
  }

  async #backOff(error: unknown, signal: CancelSignal): Promise<void> {
    // Another member may have compacted first.
    if (isUnavailable(error) || signal.aborted || hasCode(error, 'compacted')) return
    logBackgroundError(this.#parts.logger, 'early compaction', error)
    await pause(this.#parts.clock, retryMs, signal)
  }
}
