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
import type { LeaderState, Member } from './member.js'
import { isMember } from './quorum.js'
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
/** The answers to what a leader sends. */
type FollowerResponse = Extract<Message, { type: 'append-response' | 'heartbeat-response' }>

/** Takes in a message: first compares the terms, as all members do (Raft paper, figure 2), then handles it. */
export function step(member: Member, message: Message): void {
  if (message.term < member.term) {
    answerOldTerm(member, message)
    return
  }
  if (message.term > member.term) {
    if (ignoresVoteRequest(member, message)) return
    member.becomeFollower(message.term, isFromLeader(message) ? message.from : noMember)
  }
  if (message.type === 'append-response' || message.type === 'heartbeat-response') {
    const { leaderState } = member
    // Without a leader state this member has stepped down, and needs the answer no more.
    if (leaderState !== undefined) handleFollowerResponse(member, leaderState, message)
  } else {
    handleOther(member, message)
  }
}

function handleFollowerResponse(
  member: Member,
  leaderState: LeaderState,
  message: FollowerResponse,
): void {
  const progress = leaderState.tracker.get(message.from)
  if (progress === undefined) return
  progress.recentActive = true
  if (message.type === 'append-response') {
    handleAppendResponse(member, leaderState, message, progress)
    if (leaderState.transfer?.to === message.from) continueTransfer(member, leaderState)
  } else {
    handleHeartbeatResponse(member, leaderState, message, progress)
    completeReads(member, leaderState)
  }
  handOverIfRemoved(member, leaderState, message.from)
}

function handleOther(member: Member, message: Exclude<Message, FollowerResponse>): void {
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

/** Answers a request of an old term, so that its sender learns the present one. Old responses are ignored. */
function answerOldTerm(member: Member, message: Message): void {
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

/** The largest term or index that is accepted. It leaves room for all that can still come. */
const maxNumber = 2 ** 52

/** The largest step to a higher term that is accepted, so that one wrong number cannot use up all terms. */
const maxTermStep = 2 ** 32

const outOfRange = 'field out of range'

/**
 * Checks a message from outside against the present state of `member`. Returns what is wrong with it when no working
 * member could have sent it; such a message would break the invariants of the core.
 */
export function validate(member: Member, message: Message): string | undefined {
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
      if (!areInRange(message.readRound)) return outOfRange
      return validateResponder(member, message) ?? validateFollowerResponse(member, message)
    case 'append-request':
      return validateLeader(member, message) ?? validateAppend(member, message)
    case 'heartbeat-request':
      if (!areInRange(message.commit, message.readRound)) return outOfRange
      return validateLeader(member, message) ?? validateHeartbeat(member, message)
    case 'snapshot-request':
      return validateLeader(member, message) ?? validateSnapshot(message)
    case 'timeout-now':
      return validateLeader(member, message)
    default:
      return 'unknown message type'
  }
}

/**
 * A response comes from somebody whom this member has asked, so from a member that it knows. A request may come from
 * one that was added by a change that this member has not applied yet.
 */
function validateResponder({ configuration }: Member, { from }: Message): string | undefined {
  return isMember(configuration, from) ? undefined : 'sender is not a member'
}

function validateFollowerResponse(member: Member, message: FollowerResponse): string | undefined {
  const { leaderState, log, term } = member
  if (leaderState === undefined || message.term !== term) return undefined
  const sent =
    message.type === 'append-response'
      ? message.index <= log.lastIndex
      : message.readRound <= leaderState.lastReadRound
  return sent ? undefined : 'response to a request that was never sent'
}

function validateLeader(member: Member, { from, term }: Message): string | undefined {
  const { leaderId } = member
  if (term !== member.term || leaderId === noMember || leaderId === from) return undefined
  return 'another member is the leader of this term'
}

/**
 * What is wrong with a heartbeat that commits more than this member has. A leader commits here only what this member has
 * acknowledged, so the member has lost a part of its log.
 */
export const entriesLost = 'commit index is beyond the end of the local log'

function validateHeartbeat(member: Member, { term, commit }: HeartbeatRequest): string | undefined {
  const beyond = term >= member.term && commit > member.log.lastIndex
  return beyond ? entriesLost : undefined
}

function validateAppend(member: Member, message: AppendRequest): string | undefined {
  const { previousIndex, previousTerm, entries, commit, term } = message
  if (!areInRange(previousIndex, previousTerm, commit)) return outOfRange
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

/**
 * The leader of the present term or a later one has all committed entries, so its next entry cannot have a lower term
 * than the last committed one.
 */
function validateAgainstCommitted({ log }: Member, { previousIndex, entries }: AppendRequest) {
  const firstUncommitted = entries[log.commit - previousIndex]
  const committedTerm = log.termAt(log.commit) ?? 0
  const goesBack = firstUncommitted !== undefined && firstUncommitted.term < committedTerm
  return goesBack ? 'entry term is below the last committed term' : undefined
}

function validateSnapshot(message: SnapshotRequest): string | undefined {
  const { index, term, configuration } = message.snapshot
  if (!areInRange(index, term) || index === 0) return outOfRange
  if (term > message.term) return 'snapshot term exceeds the message term'
  return configuration.voters.length === 0 ? 'snapshot has no voters' : undefined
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
