import { decodeChange } from './configuration-change.js'
import {
  campaignForTransfer,
  continueTransfer,
  handlePreVoteRequest,
  handlePreVoteResponse,
  handleVoteRequest,
  handleVoteResponse,
  handOverIfRemoved,
  ignoresVoteRequest,
} from './election.js'
import { isMember } from './quorum.js'
import type { LeaderState, RaftState } from './raft-state.js'
import { completeReads } from './read-index.js'
import {
  handleAppendRequest,
  handleAppendResponse,
  handleHeartbeatRequest,
  handleHeartbeatResponse,
  handleSnapshotRequest,
} from './replication.js'
import { type Entry, type Message, noMember } from './types.js'

type AppendRequest = Extract<Message, { type: 'append-request' }>
type HeartbeatRequest = Extract<Message, { type: 'heartbeat-request' }>
type SnapshotRequest = Extract<Message, { type: 'snapshot-request' }>
type FollowerResponse = Extract<Message, { type: 'append-response' | 'heartbeat-response' }>

/** Applies the term rules (Raft paper, figure 2), then dispatches the message. */
export function step(member: RaftState, message: Message): void {
  if (message.term < member.term) {
    respondToStaleTerm(member, message)
    return
  }
  if (message.term > member.term) {
    if (ignoresVoteRequest(member, message)) return
    member.becomeFollower(message.term, isFromLeader(message) ? message.from : noMember)
  }
  if (message.type === 'append-response' || message.type === 'heartbeat-response') {
    const { leaderState } = member
    // A member that has stepped down ignores the response.
    if (leaderState !== undefined) handleFollowerResponse(member, leaderState, message)
  } else {
    handleOther(member, message)
  }
}

function handleFollowerResponse(
  member: RaftState,
  leaderState: LeaderState,
  message: FollowerResponse,
): void {
  const progress = leaderState.tracker.get(message.from)
  if (progress === undefined) return
  progress.recentActive = true
  const { match } = progress
  if (message.type === 'append-response')
    handleAppendResponse(member, leaderState, message, progress)
  else handleHeartbeatResponse(member, leaderState, message, progress)
  const acknowledges = message.type === 'append-response' || progress.match > match
  if (acknowledges && leaderState.transfer?.to === message.from)
    continueTransfer(member, leaderState)
  completeReads(member, leaderState)
  handOverIfRemoved(member, leaderState, message.from)
}

function handleOther(member: RaftState, message: Exclude<Message, FollowerResponse>): void {
  switch (message.type) {
    case 'vote-request':
      handleVoteRequest(member, message)
      return
    case 'vote-response':
      handleVoteResponse(member, message)
      return
    case 'pre-vote-request':
      handlePreVoteRequest(member, message)
      return
    case 'pre-vote-response':
      handlePreVoteResponse(member, message)
      return
    case 'append-request':
      handleAppendRequest(member, message)
      return
    case 'heartbeat-request':
      handleHeartbeatRequest(member, message)
      return
    case 'snapshot-request':
      handleSnapshotRequest(member, message)
      return
    case 'timeout-now':
      campaignForTransfer(member)
      return
  }
}

/**
 * Responds to a stale request so that its sender learns the current term. Stale responses are
 * ignored.
 */
function respondToStaleTerm(member: RaftState, message: Message): void {
  const { id, term, outbox } = member
  const address = { from: id, to: message.from, term }
  if (message.type === 'vote-request') {
    outbox.send({ ...address, type: 'vote-response', reject: true })
  } else if (message.type === 'pre-vote-request') {
    outbox.send({ ...address, type: 'pre-vote-response', reject: true })
  } else if (isFromLeader(message)) {
    outbox.send({ ...address, type: 'heartbeat-response', readRound: 0 })
  }
}

function isFromLeader(message: Message): boolean {
  return (
    message.type === 'append-request' ||
    message.type === 'heartbeat-request' ||
    message.type === 'snapshot-request' ||
    message.type === 'timeout-now'
  )
}

/** The largest accepted term or index, leaving headroom for further growth. */
const maxNumber = 2 ** 52

/** The largest accepted term increase, so that one bad message cannot exhaust the terms. */
const maxTermStep = 2 ** 32

const outOfRange = 'field out of range'

/**
 * Validates an incoming message against the current state. Returns the reason if no correct member
 * could have sent it; such a message would violate the core's invariants.
 */
export function validate(member: RaftState, message: Message): string | undefined {
  if (message.to !== member.id) return 'addressed to another member'
  if (message.from === member.id) return 'sender and recipient are the same member'
  if (message.from === noMember) return 'missing sender'
  if (!areInRange(message.term)) return 'term out of range'
  if (message.term - member.term > maxTermStep) return 'term is too far ahead'
  switch (message.type) {
    case 'vote-request':
    case 'pre-vote-request':
      return areInRange(message.lastIndex, message.lastTerm) ? undefined : outOfRange
    case 'vote-response':
    case 'pre-vote-response':
      return validateResponder(member, message)
    case 'append-response':
      if (!areInRange(message.index, message.hintIndex, message.hintTerm)) return outOfRange
      return validateResponder(member, message) ?? validateFollowerResponse(member, message)
    case 'heartbeat-response':
      if (!areInRange(message.readRound, message.report?.stable ?? 0, message.report?.token ?? 0))
        return outOfRange
      return validateResponder(member, message) ?? validateFollowerResponse(member, message)
    case 'append-request':
      return validateLeader(member, message) ?? validateAppend(member, message)
    case 'heartbeat-request':
      if (!areInRange(message.commit, message.readRound)) return outOfRange
      return validateLeader(member, message) ?? validateHeartbeat(member, message)
    case 'snapshot-request':
      return validateLeader(member, message) ?? validateSnapshot(member, message)
    case 'timeout-now':
      return validateLeader(member, message)
    default:
      return 'unknown message type'
  }
}

/**
 * Responses must come from known members. Requests may come from a member whose addition is not yet
 * applied here.
 */
function validateResponder({ configuration }: RaftState, { from }: Message): string | undefined {
  return isMember(configuration, from) ? undefined : 'sender is not a member'
}

/**
 * A follower accepts an append with its commit index if that is higher, and a leader has all committed
 * entries. This response therefore shows that a majority has lost some, as by returning on old disks.
 */
export const followerAhead = "the follower has committed entries beyond the end of the leader's log"

/** The same loss as {@link followerAhead}, as the follower sees it. */
export const leaderLacksCommitted = "the leader's log contradicts a committed entry"

function validateFollowerResponse(
  member: RaftState,
  message: FollowerResponse,
): string | undefined {
  const { leaderState, log, term } = member
  if (leaderState === undefined || message.term !== term) return undefined
  const sent =
    message.type === 'append-response'
      ? message.index <= log.lastIndex
      : message.readRound <= leaderState.lastReadRound
  if (sent) return undefined
  const isAccepted = message.type === 'append-response' && !message.reject
  return isAccepted ? followerAhead : 'response to a request that was never sent'
}

function validateLeader(member: RaftState, { from, term }: Message): string | undefined {
  const { leaderId } = member
  if (term !== member.term || leaderId === noMember || leaderId === from) return undefined
  return 'another member is the leader of this term'
}

/**
 * Reported for a heartbeat that commits beyond the local log. The leader only sends a commit index
 * that this member has acknowledged, so the member must have lost entries.
 */
export const entriesLost = 'commit index is beyond the end of the local log'

function validateHeartbeat(
  member: RaftState,
  { term, commit }: HeartbeatRequest,
): string | undefined {
  const beyond = term >= member.term && commit > member.log.lastIndex
  return beyond ? entriesLost : undefined
}

function validateAppend(member: RaftState, message: AppendRequest): string | undefined {
  const { previousIndex, previousTerm, entries, commit, term } = message
  const permitted = message.permit?.lastIndex ?? 0
  if (!areInRange(previousIndex, previousTerm, commit, permitted)) return outOfRange
  if (permitted > previousIndex + entries.length) return 'the permit is beyond the append'
  if (previousTerm > term) return 'entry term exceeds the message term'
  let index = previousIndex
  let lastTerm = previousTerm
  for (const entry of entries) {
    index += 1
    if (entry.index !== index) return 'entry indexes are not contiguous'
    if (!areInRange(entry.term) || entry.term < lastTerm) return 'entry terms decrease'
    if (entry.term > term) return 'entry term exceeds the message term'
    if (entry.kind === 'configuration' && !isReadable(entry))
      return 'malformed configuration change'
    lastTerm = entry.term
  }
  return term < member.term ? undefined : validateAgainstCommitted(member, message)
}

/** The leader of the current term or a later one has all committed entries. */
function validateAgainstCommitted(member: RaftState, message: AppendRequest) {
  const { log } = member
  const { previousIndex, previousTerm, entries } = message
  if (contradictsCommitted(member, previousIndex, previousTerm)) return leaderLacksCommitted
  for (const entry of entries) {
    const { index, term } = entry
    if (index > log.lastIndex) break
    if (contradictsCommitted(member, index, term)) return leaderLacksCommitted
    // A voter on an old disk forgets its vote, so a term can get a second leader. The local entry
    // may be committed even above the commit index, which lags after a crash.
    if (log.hasOtherVersionOf(entry)) return leaderLacksCommitted
  }
  return undefined
}

/** Terms never decrease along a log, which also bounds those of compacted and later entries. */
function contradictsCommitted({ log }: RaftState, index: number, term: number): boolean {
  if (index > log.commit) return term < (log.termAt(log.commit) ?? 0)
  const known = log.termAt(index)
  return known === undefined ? term > (log.termAt(log.firstIndex - 1) ?? term) : term !== known
}

function validateSnapshot(member: RaftState, message: SnapshotRequest): string | undefined {
  const { index, term, configuration } = message.snapshot
  if (!areInRange(index, term) || index === 0) return outOfRange
  if (term > message.term) return 'snapshot term exceeds the message term'
  if (configuration.voters.length === 0) return 'snapshot has no voters'
  const isCurrent = message.term >= member.term
  return isCurrent && contradictsCommitted(member, index, term) ? leaderLacksCommitted : undefined
}

function isReadable(entry: Entry): boolean {
  try {
    decodeChange(entry.data)
    return true
  } catch {
    return false
  }
}

function areInRange(...values: readonly number[]): boolean {
  return values.every((value) => Number.isSafeInteger(value) && value >= 0 && value <= maxNumber)
}
