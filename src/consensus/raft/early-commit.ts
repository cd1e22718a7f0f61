// `README.md` has the rules of early commit, and the safety argument.

import type { RaftLog } from './log.js'
import type { ProgressTracker } from './progress.js'
import { isQuorumOfTwo } from './quorum.js'
import type { CommitPermit, Configuration, MemberId, PermitReport } from './types.js'

/** After more heartbeat intervals than this, a follower counts as silent or lagging. */
const patienceHeartbeats = 2

/** The follower's side: commits the entries that both it and the leader have synced. */
export class PermitHolder {
  readonly #log: RaftLog
  #token: number
  /** The highest index that is permitted in this term and with this token. */
  #index = 0

  /** `token` is random, so that a restart voids the permits in flight. */
  constructor(log: RaftLog, token: number) {
    this.#log = log
    this.#token = token
  }

  /** Called with the permit of an accepted append. Returns whether it is valid. */
  accept({ lastIndex, token }: CommitPermit): boolean {
    if (token !== this.#token) return false
    this.#index = Math.max(this.#index, lastIndex)
    this.commit()
    return true
  }

  /** Called after each sync. */
  commit(): void {
    this.#log.commitTo(Math.min(this.#index, this.#log.stable))
  }

  termChanged(): void {
    this.#index = 0
  }

  /** Handles a heartbeat of `term`, and returns the report for its response. */
  report(term: number, revokedToken: number | undefined): PermitReport {
    if (revokedToken === this.#token) {
      this.#token += 1
      this.#index = 0
    }
    const { stable } = this.#log
    return {
      stable: this.#log.matches(stable, term) ? stable : 0,
      token: this.#token,
      revokedToken,
    }
  }
}

/** What the leader knows of one follower's permits. */
class Follower {
  isEnabled = false
  /** The token of every permit above the leader's commit index. */
  token = 0
  /** The highest index that the follower can have committed with a permit. */
  permitted = 0
  /** The latest ReadIndex round to which it responded with a report. */
  reportedRound = 0
  ticksSinceReport = Number.POSITIVE_INFINITY
}

/** The leader's side: which followers get permits, and how far ahead of the leader they can be. */
export class PermitIssuer {
  readonly #leaderId: MemberId
  readonly #log: RaftLog
  readonly #tracker: ProgressTracker
  readonly #patienceTicks: number
  readonly #followers = new Map<MemberId, Follower>()
  /** The log's last index at each of the last `patienceTicks` ticks, oldest first. */
  readonly #recentEnds: number[]
  #isEnabled = false

  constructor(leaderId: MemberId, log: RaftLog, tracker: ProgressTracker, heartbeatTicks: number) {
    this.#leaderId = leaderId
    this.#log = log
    this.#tracker = tracker
    this.#patienceTicks = patienceHeartbeats * heartbeatTicks
    this.#recentEnds = Array<number>(this.#patienceTicks).fill(0)
  }

  isEnabledFor(id: MemberId): boolean {
    return this.#isEnabled && this.#followers.get(id)?.isEnabled === true
  }

  /** The highest index that an append can let a follower commit now: `id`, or else any follower. */
  committable(id?: MemberId): number {
    const { stable, commit } = this.#log
    if (stable <= commit) return commit
    return (id === undefined ? this.#isEnabled : this.isEnabledFor(id)) ? stable : commit
  }

  /** Returns the permit, if any, for an append that ends at `lastIndex`. */
  issue(id: MemberId, lastIndex: number): CommitPermit | undefined {
    const index = Math.min(this.committable(id), lastIndex)
    if (index <= this.#log.commit) return undefined
    const follower = this.#followerOf(id)
    follower.permitted = Math.max(follower.permitted, index)
    return { lastIndex: index, token: follower.token }
  }

  /**
   * Chooses the followers that get permits. `isSettled` is whether the leader has applied all
   * entries of earlier terms, and no membership change is in progress.
   */
  tick(configuration: Configuration, isSettled: boolean): void {
    this.#recentEnds.push(this.#log.lastIndex)
    const dueIndex = this.#recentEnds.shift() ?? 0
    let hasLaggingVoter = false
    let hasEnabled = false
    for (const [id, progress] of this.#tracker.others()) {
      const follower = this.#followerOf(id)
      follower.ticksSinceReport += 1
      const isQuorum = isQuorumOfTwo(configuration, this.#leaderId, id)
      const isSilent = follower.ticksSinceReport > this.#patienceTicks
      const isLagging = progress.isActive && progress.match < dueIndex
      follower.isEnabled = isQuorum && !isSilent && progress.state === 'replicate'
      hasEnabled ||= follower.isEnabled
      hasLaggingVoter ||= isQuorum && isLagging
    }
    this.#isEnabled = isSettled && hasEnabled && !hasLaggingVoter
  }

  /** Called when a membership change is appended. */
  suspend(): void {
    this.#isEnabled = false
  }

  /** Stops a follower's permits until it reports again. */
  exclude(id: MemberId): void {
    const follower = this.#followers.get(id)
    if (follower === undefined) return
    follower.isEnabled = false
    follower.ticksSinceReport = Number.POSITIVE_INFINITY
  }

  /** The token for a heartbeat to revoke, if the follower gets no more permits but may hold one. */
  tokenToRevoke(id: MemberId): number | undefined {
    const follower = this.#followers.get(id)
    const mayHold = follower !== undefined && follower.permitted > this.#log.commit
    return mayHold && !this.isEnabledFor(id) ? follower.token : undefined
  }

  /** Records a heartbeat response's report. Returns the index that it acknowledges. */
  reported(id: MemberId, readRound: number, { stable, token, revokedToken }: PermitReport): number {
    const follower = this.#followerOf(id)
    const synced = Math.min(follower.permitted, stable)
    follower.reportedRound = Math.max(follower.reportedRound, readRound)
    if (revokedToken === follower.token) follower.permitted = synced
    if (follower.permitted <= this.#log.commit) follower.token = token
    if (token === follower.token) follower.ticksSinceReport = 0
    else this.exclude(id)
    return synced
  }

  /** The highest index that any member can have committed in this term. */
  commitBound(): number {
    let bound = this.#log.commit
    for (const { permitted } of this.#followers.values()) bound = Math.max(bound, permitted)
    return bound
  }

  /**
   * Whether a follower can have passed the leader's commit index before a ReadIndex round began. One
   * that has reported since cannot, because the leader commits what a report acknowledges.
   */
  mayBeAhead(readRound: number): boolean {
    for (const { permitted, reportedRound } of this.#followers.values()) {
      if (permitted > this.#log.commit && reportedRound < readRound) return true
    }
    return false
  }

  #followerOf(id: MemberId): Follower {
    const known = this.#followers.get(id)
    if (known !== undefined) return known
    const follower = new Follower()
    this.#followers.set(id, follower)
    return follower
  }
}
