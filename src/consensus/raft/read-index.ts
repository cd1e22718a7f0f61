import { isQuorumOfTwo } from './quorum.js'
import type { LeaderState, RaftState } from './raft-state.js'
import { sendHeartbeats } from './replication.js'
import type { ReadRequester } from './types.js'

/**
 * ReadIndex (Raft thesis 6.4) makes reads linearizable without a log entry. The leader records the
 * highest index that can be committed anywhere, and sends heartbeats. Once a quorum responds, no other
 * leader can have acknowledged a write before the read arrived, so it is safe once that index is applied.
 *
 * Reads since the last Ready share one heartbeat round. Rounds are numbered so that late responses
 * cannot confirm a newer one.
 */
export function addRead(member: RaftState, leaderState: LeaderState, requestId: number): boolean {
  if (leaderState.waitingReadCount >= member.limits.maxWaitingReads) return false
  leaderState.newReads.push(requestId)
  leaderState.waitingReadCount += 1
  return true
}

/**
 * A follower's request proves what its heartbeat response would: that it was still in this term
 * after the read arrived. If it forms a quorum with the leader, as in a cluster of three, no round
 * is needed. Returns false if one is.
 */
export function confirmByRequest(
  member: RaftState,
  leaderState: LeaderState,
  requestId: number,
  { from, term }: ReadRequester,
): boolean {
  const { commit } = member.log
  if (term !== member.term || commit < leaderState.termStartIndex) return false
  if (!isQuorumOfTwo(member.configuration, member.id, from)) return false
  const { permits, tracker } = leaderState
  const index = permits.commitBound()
  // Any other follower could wait forever for an uncommitted index.
  if (index > commit && !permits.isEnabledFor(from)) return false
  tracker.get(from)?.readsAt(index)
  member.outbox.addReadState({ requestId, index })
  return true
}

/**
 * Reads wait until the leader has committed an entry in its own term. Until then, its commit index
 * may be stale.
 */
export function mayBeginReadRound(member: RaftState, leaderState: LeaderState): boolean {
  return leaderState.newReads.length > 0 && member.log.commit >= leaderState.termStartIndex
}

export function beginReadRound(member: RaftState, leaderState: LeaderState): void {
  leaderState.lastReadRound += 1
  leaderState.readRounds.push({
    round: leaderState.lastReadRound,
    index: leaderState.permits.commitBound(),
    requestIds: leaderState.newReads,
  })
  leaderState.newReads = []
  leaderState.tracker.own.confirmedReadRound = leaderState.lastReadRound
  sendHeartbeats(member, leaderState)
  completeReads(member, leaderState)
}

/** Completes the rounds that a quorum has confirmed, unless a follower may have been ahead of the leader. */
export function completeReads(member: RaftState, leaderState: LeaderState): void {
  if (leaderState.readRounds.length === 0) return
  const { commit } = member.log
  const confirmed = leaderState.tracker.quorumReadRound()
  while (true) {
    const [oldest] = leaderState.readRounds
    if (oldest === undefined || oldest.round > confirmed) return
    if (oldest.index > commit && leaderState.permits.mayBeAhead(oldest.round)) return
    leaderState.readRounds.shift()
    leaderState.waitingReadCount -= oldest.requestIds.length
    for (const requestId of oldest.requestIds) {
      member.outbox.addReadState({ requestId, index: Math.min(oldest.index, commit) })
    }
  }
}

/** The oldest round that a quorum has confirmed but that waits for a commit, or 0. */
export function blockedReadRound({ readRounds: [oldest], tracker }: LeaderState): number {
  return oldest !== undefined && oldest.round <= tracker.quorumReadRound() ? oldest.round : 0
}
