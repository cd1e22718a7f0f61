import { MetastoreError } from '../../../base/errors/errors.js'
import { logBackgroundError } from '../../../base/logging/logger.js'
import type { Clock, Timer } from '../../../base/time/clock.js'
import { type MemberId, reachedByQuorum } from '../../raft/index.js'
import type { NodeContext } from '../context.js'

/** Maximum time charged for an isolated stall, unless two heartbeat intervals are longer. */
const stallChargeMs = 200
/** Maximum charge for a consecutive stall, so that time still advances under sustained overload. */
const repeatedStallChargeMs = 500

/**
 * A clock that stops while its owner cannot serve requests. After each call of {@link served} it
 * runs for a limited time only. It needs no timer to notice a stall, so it is already correct for
 * the first callback after a blocked event loop. It never runs faster than the underlying clock.
 */
export class ServingClock implements Clock {
  readonly #clock: Clock
  readonly #intervalMs: number
  /** Underlying clock time at which this clock stops. */
  #stopsAtMs = 0
  #stoppedForMs = 0

  /** `intervalMs` is the normal time between calls to {@link served}. */
  constructor(clock: Clock, intervalMs: number) {
    this.#clock = clock
    this.#intervalMs = intervalMs
    this.#runFrom(clock.nowMs(), stallChargeMs)
  }

  nowMs(): number {
    return Math.min(this.#clock.nowMs(), this.#stopsAtMs) - this.#stoppedForMs
  }

  schedule(delayMs: number, callback: () => void): Timer {
    const dueMs = this.nowMs() + delayMs
    const check = () => {
      const leftMs = dueMs - this.nowMs()
      if (leftMs <= 0) callback()
      else timer = this.#clock.schedule(Math.max(leftMs, this.#shortestWaitMs), check)
    }
    let timer = this.#clock.schedule(delayMs > 0 ? Math.max(delayMs, 1) : 0, check)
    return { cancel: () => timer.cancel() }
  }

  /** Reports that a request could have been served since the last call. */
  served(): void {
    const nowMs = this.#clock.nowMs()
    const stoppedMs = Math.max(0, nowMs - this.#stopsAtMs)
    this.#stoppedForMs += stoppedMs
    this.#runFrom(nowMs, stoppedMs > 0 ? repeatedStallChargeMs : stallChargeMs)
  }

  #runFrom(nowMs: number, forMs: number): void {
    this.#stopsAtMs = nowMs + Math.max(forMs, 2 * this.#intervalMs)
  }

  /** Keeps a timer that is almost due from spinning while the clock is stopped. */
  get #shortestWaitMs(): number {
    return this.#clock.nowMs() >= this.#stopsAtMs ? this.#intervalMs : 1
  }
}

interface LeaderHealthOptions
  extends Pick<
    NodeContext,
    'memberId' | 'raft' | 'clock' | 'logger' | 'tickMs' | 'electionTicks' | 'heartbeatTicks'
  > {
  /** Called once per election timeout while the leader's disk is stalled and a quorum's is not. */
  readonly onDiskStalled: () => void
}

/**
 * Tracks whether this member, as the leader, can serve requests. That needs a running event loop, a
 * heartbeat response from a quorum, a disk that keeps up, and reads that complete.
 * A long apply does not count as a stall.
 */
export class LeaderHealth {
  /** On non-leaders, this clock stops only while the process is paused. */
  readonly clock: ServingClock
  readonly #options: LeaderHealthOptions
  /**
   * Progress toward serving a hypothetical request that arrived when the leader was last known to
   * be healthy.
   */
  readonly #responded = new Set<MemberId>()
  #awaitedIndex = 0
  #stableIndex = 0
  #stalledTicks = 0
  #blockedRound = 0
  #blockedTicks = 0

  constructor(options: LeaderHealthOptions) {
    this.#options = options
    this.clock = new ServingClock(options.clock, options.tickMs * options.heartbeatTicks)
  }

  heartbeatAcknowledged(from: MemberId): void {
    this.#responded.add(from)
  }

  tick(): void {
    const { role, commit } = this.#options.raft.status()
    const { stable } = this.#options.raft.logStatus
    const leads = role === 'leader'
    this.#checkReads()
    if (
      !leads ||
      (stable >= this.#awaitedIndex && this.#blockedTicks === 0 && this.#quorumResponded())
    ) {
      this.clock.served()
      this.#responded.clear()
      this.#awaitedIndex = commit
    }
    this.#checkDisk(leads, commit)
  }

  #quorumResponded(): boolean {
    const { raft, memberId } = this.#options
    const responded = (id: MemberId) => Number(id === memberId || this.#responded.has(id))
    return reachedByQuorum(raft.configuration, responded) === 1
  }

  #checkReads(): void {
    const { raft, electionTicks, logger } = this.#options
    const round = raft.blockedReadRound
    this.#blockedTicks = round > 0 && round === this.#blockedRound ? this.#blockedTicks + 1 : 0
    this.#blockedRound = round
    if (this.#blockedTicks !== electionTicks) return
    logger.warn(
      'linearizable reads are waiting for a write that no reachable follower has stored',
      {
        hint: 'repair the full or stalled disk, or bring back any member that is unreachable',
      },
    )
  }

  /**
   * An entry that is committed but not durable here is durable on a quorum of the others, so one of
   * them would be a better leader. If all disks are slow, nothing commits and the leader stays.
   */
  #checkDisk(leads: boolean, commit: number): void {
    const { raft, electionTicks, onDiskStalled, logger } = this.#options
    const { stable } = raft.logStatus
    const isStalled = leads && commit > stable && stable === this.#stableIndex
    this.#stableIndex = stable
    this.#stalledTicks = isStalled ? this.#stalledTicks + 1 : 0
    if (this.#stalledTicks < electionTicks) return
    this.#stalledTicks = 0
    const message = 'the disk has stalled for an election timeout; transferring leadership'
    logBackgroundError(logger, 'writing the WAL', new MetastoreError('request-timed-out', message))
    onDiskStalled()
  }
}
