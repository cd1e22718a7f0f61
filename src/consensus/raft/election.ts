import { emptyBuffer } from '../../base/encoding/bytes.js'
import { findOwnRemoval } from './configuration-change.js'
import { countVotes, isVoter } from './quorum.js'
import type { LeaderState, RaftState } from './raft-state.js'
import { type MemberId, type Message, noMember, type TransferResult } from './types.js'

type VoteRequest = Extract<Message, { type: 'vote-request' }>
type VoteResponse = Extract<Message, { type: 'vote-response' }>
type PreVoteRequest = Extract<Message, { type: 'pre-vote-request' }>
type PreVoteResponse = Extract<Message, { type: 'pre-vote-response' }>

/** Starts an election, preceded by a PreVote round if `preVote` is set. */
export function campaign(member: RaftState): void {
  if (!mayCampaign(member)) return
  if (member.preVote) requestPreVotes(member)
  else requestVotes(member, false)
}

/** See `Raft.reportDown`. */
export function reportDown(member: RaftState, id: MemberId): number | undefined {
  if (!member.preVote || member.role !== 'follower' || member.leaderId !== id) return undefined
  member.beginFailover()
  const voters = voterIdsOf(member)
  if (!voters.has(member.id)) return undefined
  return [...voters].filter((voter) => voter !== id && voter < member.id).length
}

/** Campaigns at the leader's request. */
export function campaignForTransfer(member: RaftState): void {
  if (mayCampaign(member)) requestVotes(member, true)
}

/**
 * Whether to ignore a higher-term vote request because the leader is alive. The term is not adopted
 * either, since that would depose the leader. If the sender really is in a later term, the leader
 * finds out from its next heartbeat response.
 */
export function ignoresVoteRequest(member: RaftState, message: Message): boolean {
  if (!member.heardFromLeaderRecently) return false
  if (message.type === 'pre-vote-request') return true
  return message.type === 'vote-request' && member.checkQuorum && !message.transfer
}

/**
 * A member votes once per term, and only for a candidate whose log is up to date (Raft paper,
 * figure 2).
 */
export function handleVoteRequest(member: RaftState, message: VoteRequest): void {
  const free = member.vote === noMember && member.leaderId === noMember
  const granted =
    (free || member.vote === message.from) &&
    member.log.isUpToDate(message.lastIndex, message.lastTerm)
  if (granted) member.voteFor(message.from)
  sendVote(member, message.from, granted)
}

export function handleVoteResponse(member: RaftState, message: VoteResponse): void {
  if (member.role !== 'candidate') return
  member.recordVote(message.from, !message.reject)
  const result = countVotes(member.configuration, member.votes)
  if (result === 'won') becomeLeader(member)
  if (result === 'lost') member.becomeFollower(member.term, noMember)
}

/**
 * A pre-vote concerns the next term, in which this member has not voted yet. In a failover, all
 * voters campaign at almost the same time. To avoid a split vote, the worse of two candidates
 * withdraws, and the better one campaigns at once, since the other is evidently free to vote.
 */
export function handlePreVoteRequest(member: RaftState, message: PreVoteRequest): void {
  const competes = member.isFailingOver && mayCampaign(member)
  const takesOver = competes && isBetterCandidate(member, message)
  const granted =
    !takesOver &&
    !member.heardFromLeaderRecently &&
    member.log.isUpToDate(message.lastIndex, message.lastTerm)
  member.outbox.send({
    type: 'pre-vote-response',
    from: member.id,
    to: message.from,
    term: member.term,
    reject: !granted,
  })
  if (takesOver) requestPreVotes(member)
  else if (competes) member.becomeFollower(member.term, noMember)
}

/** The more recent log wins, then the lower ID. */
function isBetterCandidate({ id, log }: RaftState, other: PreVoteRequest): boolean {
  const isTie = other.lastIndex === log.lastIndex && other.lastTerm === log.lastTerm
  return isTie ? id < other.from : !log.isUpToDate(other.lastIndex, other.lastTerm)
}

export function handlePreVoteResponse(member: RaftState, message: PreVoteResponse): void {
  if (member.role !== 'pre-candidate') return
  member.recordVote(message.from, !message.reject)
  countPreVotes(member)
}

/**
 * Transfers leadership (Raft thesis 3.10). The leader stops accepting proposals, brings the
 * transferee up to date, then sends it TimeoutNow. Aborts any transfer to another member.
 */
export function transferLeadership(
  member: RaftState,
  leaderState: LeaderState,
  to: MemberId,
): TransferResult {
  if (to === member.id) return 'done'
  if (!isVoter(member.configuration, to)) return 'not-voter'
  if (leaderState.transfer?.to === to) return 'started'
  leaderState.transfer = { to, ticks: 0 }
  const progress = leaderState.tracker.get(to)
  if (progress !== undefined) progress.mustSendAppend ||= progress.match < member.log.lastIndex
  continueTransfer(member, leaderState)
  return 'started'
}

/** Sends TimeoutNow once the transferee has caught up and can win the election. */
export function continueTransfer(member: RaftState, { tracker, transfer }: LeaderState): void {
  if (transfer === undefined) return
  if (tracker.get(transfer.to)?.match !== member.log.lastIndex) return
  const { id: from, term } = member
  member.outbox.send({ type: 'timeout-now', from, to: transfer.to, term })
}

/**
 * If the leader's own removal is in its log, transfers leadership to `to`, provided it is a
 * caught-up voter. If the leader committed the removal itself, the others might never learn of the
 * commit and would wait for its vote.
 */
export function handOverIfRemoved(member: RaftState, leaderState: LeaderState, to: MemberId): void {
  if (leaderState.ownRemovalIndex === 0 || leaderState.transfer !== undefined) return
  const hasWholeLog = leaderState.tracker.get(to)?.match === member.log.lastIndex
  if (hasWholeLog && member.configuration.voters.includes(to)) {
    transferLeadership(member, leaderState, to)
  }
}

/** Aborts a leadership transfer that has not completed within an election timeout. */
export function tickTransfer(member: RaftState, leaderState: LeaderState): void {
  const { transfer } = leaderState
  if (transfer === undefined) return
  transfer.ticks += 1
  if (transfer.ticks >= member.electionTicks) leaderState.transfer = undefined
}

/**
 * A member with an unapplied configuration change does not campaign, because it would count votes
 * against a stale configuration.
 */
function mayCampaign(member: RaftState): boolean {
  if (member.role === 'leader' || !isVoter(member.configuration, member.id)) return false
  return !member.log.hasUnappliedChange
}

/** The candidate sends its own vote as a message, so that it is counted only once durable. */
function requestVotes(member: RaftState, transfer: boolean): void {
  member.becomeCandidate()
  for (const voter of voterIdsOf(member)) {
    if (voter === member.id) sendVote(member, voter, true)
    else member.outbox.send({ ...requestTo(voter, member), type: 'vote-request', transfer })
  }
}

function requestPreVotes(member: RaftState): void {
  member.becomePreCandidate()
  member.recordVote(member.id, true)
  for (const voter of voterIdsOf(member)) {
    if (voter === member.id) continue
    member.outbox.send({ ...requestTo(voter, member), type: 'pre-vote-request' })
  }
  countPreVotes(member)
}

function countPreVotes(member: RaftState): void {
  const result = countVotes(member.configuration, member.votes)
  if (result === 'won') requestVotes(member, false)
  if (result === 'lost') member.becomeFollower(member.term, noMember)
}

/**
 * A new leader appends an empty entry. Entries from earlier terms commit only along with one from
 * the current term (Raft paper, 5.4.2), so they would otherwise wait for the next proposal.
 */
function becomeLeader(member: RaftState): void {
  const leaderState = member.becomeLeader()
  leaderState.ownRemovalIndex = findOwnRemoval(member)
  leaderState.tracker.ownLogStable(member.log.stable)
  member.log.append({
    index: member.log.lastIndex + 1,
    term: member.term,
    kind: 'normal',
    data: emptyBuffer,
  })
}

function voterIdsOf(member: RaftState): Set<MemberId> {
  const { voters, votersOutgoing } = member.configuration
  return new Set([...voters, ...votersOutgoing])
}

function requestTo(to: MemberId, { id: from, term, log }: RaftState) {
  return { from, to, term, lastIndex: log.lastIndex, lastTerm: log.lastTerm }
}

function sendVote(member: RaftState, to: MemberId, granted: boolean): void {
  const { id: from, term } = member
  member.outbox.send({ type: 'vote-response', from, to, term, reject: !granted })
}
