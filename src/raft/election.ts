import { emptyBuffer } from '../base/bytes.js'
import { findOwnRemoval } from './configuration-change.js'
import type { LeaderState, Member } from './member.js'
import { countVotes, isVoter } from './quorum.js'
import { type MemberId, type Message, noMember, type TransferResult } from './types.js'

type VoteRequest = Extract<Message, { type: 'vote-request' }>
type VoteResponse = Extract<Message, { type: 'vote-response' }>
type PreVoteRequest = Extract<Message, { type: 'pre-vote-request' }>
type PreVoteResponse = Extract<Message, { type: 'pre-vote-response' }>

/** Begins an election. With `preVote` the member first asks whether it could win. */
export function campaign(member: Member): void {
  if (!mayCampaign(member)) return
  if (member.preVote) requestPreVotes(member)
  else requestVotes(member, false)
}

/** The leader has asked this member to take over. */
export function campaignForTransfer(member: Member): void {
  if (mayCampaign(member)) requestVotes(member, true)
}

/**
 * Whether to ignore a vote request of a higher term because there is a leader. This member does not even take over
 * the term, for that would end the leader's. Should the sender really be in a later term, the leader learns it from the
 * answer to its next heartbeat.
 */
export function ignoresVoteRequest(member: Member, message: Message): boolean {
  if (!member.heardFromLeaderRecently) return false
  if (message.type === 'pre-vote-request') return true
  return message.type === 'vote-request' && member.checkQuorum && !message.transfer
}

/** A member votes once in a term, and only for a candidate whose log is up-to-date (Raft paper, figure 2). */
export function handleVoteRequest(member: Member, message: VoteRequest): void {
  const free = member.vote === noMember && member.leaderId === noMember
  const granted =
    (free || member.vote === message.from) &&
    member.log.isUpToDate(message.lastIndex, message.lastTerm)
  if (granted) member.voteFor(message.from)
  sendVote(member, message.from, granted)
}

export function handleVoteResponse(member: Member, message: VoteResponse): void {
  if (member.role !== 'candidate') return
  member.recordVote(message.from, !message.reject)
  const result = countVotes(member.configuration, member.votes)
  if (result === 'won') becomeLeader(member)
  if (result === 'lost') member.becomeFollower(member.term, noMember)
}

/** The question is about the next term, in which this member has not voted yet. */
export function handlePreVoteRequest(member: Member, message: PreVoteRequest): void {
  const granted =
    !member.heardFromLeaderRecently && member.log.isUpToDate(message.lastIndex, message.lastTerm)
  member.outbox.send({
    type: 'pre-vote-response',
    from: member.id,
    to: message.from,
    term: member.term,
    reject: !granted,
  })
}

export function handlePreVoteResponse(member: Member, message: PreVoteResponse): void {
  if (member.role !== 'pre-candidate') return
  member.recordVote(message.from, !message.reject)
  countPreVotes(member)
}

/**
 * Transfers leadership (Raft thesis 3.10). The leader takes no more proposals, brings the other member's log up to
 * date and then tells it to campaign at once. A transfer to somebody else ends.
 */
export function transferLeadership(
  member: Member,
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

/** Tells the member to campaign once it has the whole log, because then it can win. */
export function continueTransfer(member: Member, { tracker, transfer }: LeaderState): void {
  if (transfer === undefined) return
  if (tracker.get(transfer.to)?.match !== member.log.lastIndex) return
  const { id: from, term } = member
  member.outbox.send({ type: 'timeout-now', from, to: transfer.to, term })
}

/**
 * A leader whose own removal is in its log hands over to `to`, if that is a voter with the whole log. If the leader
 * committed the removal itself, the others might never hear of that commit, and wait for its vote.
 */
export function handOverIfRemoved(member: Member, leaderState: LeaderState, to: MemberId): void {
  if (leaderState.ownRemovalIndex === 0 || leaderState.transfer !== undefined) return
  const hasWholeLog = leaderState.tracker.get(to)?.match === member.log.lastIndex
  if (hasWholeLog && member.configuration.voters.includes(to)) {
    transferLeadership(member, leaderState, to)
  }
}

/** Gives up a leadership transfer that has not ended within an election timeout. */
export function tickTransfer(member: Member, leaderState: LeaderState): void {
  const { transfer } = leaderState
  if (transfer === undefined) return
  transfer.ticks += 1
  if (transfer.ticks >= member.electionTicks) leaderState.transfer = undefined
}

/**
 * A member with a configuration change to apply does not campaign: it would count the votes by the old configuration,
 * in which a quorum may not be one any more.
 */
function mayCampaign(member: Member): boolean {
  if (member.role === 'leader' || !isVoter(member.configuration, member.id)) return false
  return !member.log.hasUnappliedChange
}

/** The member also sends itself its vote, so that this counts only when it is durable. */
function requestVotes(member: Member, transfer: boolean): void {
  member.becomeCandidate()
  for (const voter of votersOf(member)) {
    if (voter === member.id) sendVote(member, voter, true)
    else member.outbox.send({ ...requestTo(voter, member), type: 'vote-request', transfer })
  }
}

function requestPreVotes(member: Member): void {
  member.becomePreCandidate()
  member.recordVote(member.id, true)
  for (const voter of votersOf(member)) {
    if (voter === member.id) continue
    member.outbox.send({ ...requestTo(voter, member), type: 'pre-vote-request' })
  }
  countPreVotes(member)
}

function countPreVotes(member: Member): void {
  const result = countVotes(member.configuration, member.votes)
  if (result === 'won') requestVotes(member, false)
  if (result === 'lost') member.becomeFollower(member.term, noMember)
}

/**
 * A new leader appends an empty entry. Entries of earlier terms are committed only together with one of its own term
 * (Raft paper, 5.4.2), so without it they might wait for the next proposal.
 */
function becomeLeader(member: Member): void {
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

function votersOf(member: Member): Set<MemberId> {
  const { voters, votersOutgoing } = member.configuration
  return new Set([...voters, ...votersOutgoing])
}

function requestTo(to: MemberId, { id: from, term, log }: Member) {
  return { from, to, term, lastIndex: log.lastIndex, lastTerm: log.lastTerm }
}

function sendVote(member: Member, to: MemberId, granted: boolean): void {
  const { id: from, term } = member
  member.outbox.send({ type: 'vote-response', from, to, term, reject: !granted })
}
