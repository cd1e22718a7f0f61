import type { Progress, ProgressTracker } from './progress.js'
import { isQuorumOfTwo } from './quorum.js'
import type { Configuration, MemberId } from './types.js'

/** After more heartbeat intervals than this, a follower counts as silent, or its disk as stalled. */
const patienceHeartbeats = 2

/** What a follower has been told about the leader's disk, and what it has reported about its own. */
class Follower {
  isEnabled = false
  /** The highest `earlyCommit` that was sent to it. */
  allowed = 0
  /** The latest ReadIndex round in which it reported its stable index, and that index. */
  reportedRound = 0
  reportedStable = 0
  ticksSinceReport = Number.POSITIVE_INFINITY
  /** For how long `match` has stayed the same although entries are missing. */
  stalledTicks = 0
  match = 0

  tick({ match }: Progress, lastIndex: number): void {
    this.ticksSinceReport += 1
    this.stalledTicks = match === this.match && match < lastIndex ? this.stalledTicks + 1 : 0
    this.match = match
  }
}

/**
 * The leader's side of early commit: which followers may commit an entry before the leader does,
 * and how far ahead they can be. `README.md` has the rules and the safety argument.
 */
export class EarlyCommits {
  readonly #leaderId: MemberId
  readonly #tracker: ProgressTracker
  readonly #patienceTicks: number
  readonly #followers = new Map<MemberId, Follower>()
  #isEnabled = false
  #highestAllowed = 0

  constructor(leaderId: MemberId, tracker: ProgressTracker, heartbeatTicks: number) {
    this.#leaderId = leaderId
    this.#tracker = tracker
    this.#patienceTicks = patienceHeartbeats * heartbeatTicks
  }

  /** Whether any follower may commit early. */
  get isEnabled(): boolean {
    return this.#isEnabled
  }

  isEnabledFor(id: MemberId): boolean {
    return this.#isEnabled && this.#followers.get(id)?.isEnabled === true
  }

  /**
   * Chooses the followers that may commit early. `isSettled` is whether the leader has committed an
   * entry of its term, and no membership change is in progress.
   */
  tick(configuration: Configuration, lastIndex: number, isSettled: boolean): void {
    let hasStalledVoter = false
    let hasEnabled = false
    for (const [id, progress] of this.#tracker.others()) {
      const follower = this.#followerOf(id)
      const isQuorum = isQuorumOfTwo(configuration, this.#leaderId, id)
      follower.tick(progress, lastIndex)
      follower.isEnabled = isQuorum && follower.ticksSinceReport <= this.#patienceTicks
      hasEnabled ||= follower.isEnabled
      hasStalledVoter ||=
        isQuorum && progress.isActive && follower.stalledTicks > this.#patienceTicks
    }
    this.#isEnabled = isSettled && hasEnabled && !hasStalledVoter
  }

  /** Called when a membership change is appended. */
  suspend(): void {
    this.#isEnabled = false
  }

  /** Excludes a follower until it responds again. */
  reportDown(id: MemberId): void {
    const follower = this.#followers.get(id)
    if (follower === undefined) return
    follower.isEnabled = false
    follower.ticksSinceReport = Number.POSITIVE_INFINITY
  }

  /** Records that a follower was allowed to commit up to `index`. */
  allowed(id: MemberId, index: number): void {
    const follower = this.#followerOf(id)
    follower.allowed = Math.max(follower.allowed, index)
    this.#highestAllowed = Math.max(this.#highestAllowed, index)
  }

  /** Records the stable index in a heartbeat response. */
  reported(id: MemberId, readRound: number, stable: number): void {
    const follower = this.#followerOf(id)
    follower.ticksSinceReport = 0
    if (readRound < follower.reportedRound) return
    follower.reportedRound = readRound
    follower.reportedStable = stable
  }

  /** Returns the highest index that any member can have committed, given the leader's `commit`. */
  commitBound(commit: number): number {
    return Math.max(commit, this.#highestAllowed)
  }

  /** Whether a follower can have committed beyond `commit` before a ReadIndex round began. */
  mayHavePassed(commit: number, readRound: number): boolean {
    for (const { allowed, reportedRound, reportedStable } of this.#followers.values()) {
      if (allowed > commit && (reportedRound < readRound || reportedStable > commit)) return true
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
