import { invariant } from '../base/errors.js'
import type { LeaderState, Member } from './member.js'
import type { Progress } from './progress.js'
import type {
  Entry,
  MemberId,
  Message,
  Proposal,
  ProposalRefusal,
  ProposeResult,
  SnapshotMetadata,
} from './types.js'

type AppendRequest = Extract<Message, { type: 'append-request' }>
type AppendResponse = Extract<Message, { type: 'append-response' }>
type HeartbeatRequest = Extract<Message, { type: 'heartbeat-request' }>
type HeartbeatResponse = Extract<Message, { type: 'heartbeat-response' }>
type SnapshotRequest = Extract<Message, { type: 'snapshot-request' }>

/** `forwarded`: the proposals come from another member, which has to learn at once when they are committed. */
export function propose(
  member: Member,
  proposals: readonly Proposal[],
  forwarded: boolean,
): ProposeResult {
  let sizeBytes = 0
  for (const proposal of proposals) sizeBytes += proposal.data.byteLength
  const refusal = refusalOf(member, sizeBytes)
  if (refusal !== undefined) return refusal
  const { log, term, leaderState } = member
  const firstIndex = log.lastIndex + 1
  let index = firstIndex
  for (const { data, attachment } of proposals) {
    log.append({ index, term, kind: 'normal', data, attachment })
    index += 1
  }
  if (forwarded) leaderState?.commitUpdates.markUrgent(firstIndex, log.lastIndex)
  return { outcome: 'accepted', firstIndex, term }
}

/** Why this member takes no proposals of `sizeBytes` now; undefined: it does. */
export function refusalOf(member: Member, sizeBytes: number): ProposalRefusal | undefined {
  const { log, limits, leaderState } = member
  if (leaderState === undefined) return { outcome: 'not-leader' }
  const isLeaving = leaderState.transfer !== undefined || leaderState.ownRemovalIndex > 0
  if (isLeaving) return { outcome: 'transferring' }
  if (log.uncommittedBytes > 0 && log.uncommittedBytes + sizeBytes > limits.maxUncommittedBytes) {
    return { outcome: 'too-much-uncommitted' }
  }
  return undefined
}

export function hasAppendsToSend(member: Member, leaderState: LeaderState): boolean {
  return lacksAppend(member, leaderState, leaderState.commitUpdates.indexToSend(member.log.commit))
}

/** Whether some member does not know the commit index yet, because updates are deferred. */
export function isCommitUpdateDeferred(member: Member, leaderState: LeaderState): boolean {
  const { commit } = member.log
  const sent = leaderState.commitUpdates.indexToSend(commit)
  return sent < commit && lacksAppend(member, leaderState, commit)
}

/** Whether an append has to go to some member, if all should know `commit`. */
function lacksAppend(member: Member, leaderState: LeaderState, commit: number): boolean {
  const { lastIndex } = member.log
  for (const [, progress] of leaderState.tracker.others()) {
    if (progress.shouldSendAppend(lastIndex, commit)) return true
  }
  return false
}

/** Sends each member at most one append. What does not fit into it follows in a later Ready. */
export function sendAppends(member: Member, leaderState: LeaderState): void {
  const { lastIndex } = member.log
  const commit = leaderState.commitUpdates.indexToSend(member.log.commit)
  leaderState.commitUpdates.sent(commit)
  for (const [id, progress] of leaderState.tracker.others()) {
    if (progress.shouldSendAppend(lastIndex, commit)) sendAppend(member, id, progress)
  }
}

function sendAppend(member: Member, to: MemberId, progress: Progress): void {
  const { log } = member
  progress.compacted(log.firstIndex)
  const previousIndex = progress.next - 1
  const previousTerm = log.termAt(previousIndex)
  invariant(previousTerm !== undefined, 'the entry preceding an append is in the log')
  const last = progress.maySendEntries ? log.lastIndex : previousIndex
  const entries = log.slice(progress.next, last, member.limits.maxAppendBytes)
  const request: AppendRequest = {
    type: 'append-request',
    from: member.id,
    to,
    term: member.term,
    previousIndex,
    previousTerm,
    entries,
    commit: log.commit,
  }
  if (member.isCommittingChange) member.outbox.sendAfterPersist(request)
  else member.outbox.send(request)
  let bytes = 0
  for (const entry of entries) bytes += entry.data.byteLength
  progress.sent(progress.next + entries.length, bytes, log.commit)
}

export function handleAppendRequest(member: Member, message: AppendRequest): void {
  member.followLeader(message.from)
  const { log } = member
  const last = message.previousIndex + message.entries.length
  if (last <= log.commit) {
    acceptAppend(member, message.from, log.commit)
    return
  }
  const matches =
    message.previousIndex < log.commit || log.matches(message.previousIndex, message.previousTerm)
  if (!matches) {
    rejectAppend(member, message)
    return
  }
  log.merge(uncommittedEntries(message, log.commit))
  log.commitTo(Math.min(message.commit, last))
  acceptAppend(member, message.from, last)
}

/**
 * The entries that this member has not committed. It has the others already, and may have compacted them. Attachments
 * belong to the leader's process; a message has them only when it was not sent over a network.
 */
function uncommittedEntries(message: AppendRequest, commit: number): Entry[] {
  const uncommitted: Entry[] = []
  for (const entry of message.entries) {
    if (entry.index <= commit) continue
    const { index, term, kind, data, attachment } = entry
    uncommitted.push(attachment === undefined ? entry : { index, term, kind, data })
  }
  return uncommitted
}

/** Tells the leader that this log matches its own up to `index`. */
function acceptAppend(member: Member, to: MemberId, index: number): void {
  member.outbox.send({
    type: 'append-response',
    from: member.id,
    to,
    term: member.term,
    index,
    reject: false,
    hintIndex: 0,
    hintTerm: 0,
  })
}

function rejectAppend({ id, term, log, outbox }: Member, message: AppendRequest): void {
  const { from, previousIndex, previousTerm } = message
  const hint = log.findConflictByTerm(previousIndex, previousTerm)
  outbox.send({
    type: 'append-response',
    from: id,
    to: from,
    term,
    index: previousIndex,
    reject: true,
    hintIndex: hint.index,
    hintTerm: hint.term,
  })
}

export function handleAppendResponse(
  member: Member,
  leaderState: LeaderState,
  message: AppendResponse,
  progress: Progress,
): void {
  invariant(
    message.index <= member.log.lastIndex,
    'a response matches a request that the leader sent',
  )
  if (message.reject) {
    const hint = member.log.findConflictByTerm(message.hintIndex, message.hintTerm)
    progress.rejected(message.index, hint.index, member.log.firstIndex)
    return
  }
  progress.accepted(message.index, member.log.firstIndex)
  advanceCommit(member, leaderState)
}

/**
 * Commits what is durable on a quorum. The leader counts copies only of entries of its own term: an older entry may be
 * on a quorum and still be replaced, until an entry of this term is committed after it (Raft paper, figure 8).
 */
export function advanceCommit(member: Member, leaderState: LeaderState): void {
  const index = leaderState.tracker.quorumMatchIndex()
  invariant(index <= member.log.lastIndex, "the quorum match index is within the leader's log")
  // The next leader commits the removal of this one: see `handOverIfRemoved`.
  if (leaderState.ownRemovalIndex > 0 && index >= leaderState.ownRemovalIndex) return
  if (index > member.log.commit && index >= leaderState.termStartIndex) member.log.commitTo(index)
}

export function sendHeartbeats(member: Member, leaderState: LeaderState): void {
  leaderState.ticksSinceHeartbeat = 0
  const readRound = leaderState.readRounds.length > 0 ? leaderState.lastReadRound : 0
  // Heartbeats must not wait for the disk, so they leave out a commit that has to be durable first.
  const commit = member.isCommittingChange ? member.log.applied : member.log.commit
  for (const [to, progress] of leaderState.tracker.others()) {
    member.outbox.send({
      type: 'heartbeat-request',
      from: member.id,
      to,
      term: member.term,
      commit: Math.min(commit, progress.match),
      readRound,
    })
  }
}

export function handleHeartbeatRequest(member: Member, message: HeartbeatRequest): void {
  member.followLeader(message.from)
  member.log.commitTo(message.commit)
  member.outbox.send({
    type: 'heartbeat-response',
    from: member.id,
    to: message.from,
    term: member.term,
    readRound: message.readRound,
  })
}

export function handleHeartbeatResponse(
  member: Member,
  leaderState: LeaderState,
  message: HeartbeatResponse,
  progress: Progress,
): void {
  invariant(
    message.readRound <= leaderState.lastReadRound,
    'a response matches a request that the leader sent',
  )
  progress.heartbeatAnswered(member.log.lastIndex)
  // An answer confirms all rounds up to its own.
  progress.confirmedReadRound = Math.max(progress.confirmedReadRound, message.readRound)
}

export function hasSnapshotTargets({ tracker }: LeaderState): boolean {
  for (const [, progress] of tracker.others()) if (progress.needsSnapshot) return true
  return false
}

/** The members that need a snapshot, each once for every snapshot that it needs. */
export function takeSnapshotTargets({ tracker }: LeaderState): MemberId[] {
  const targets: MemberId[] = []
  for (const [id, progress] of tracker.others()) {
    if (!progress.needsSnapshot) continue
    progress.needsSnapshot = false
    targets.push(id)
  }
  return targets
}

/** Does nothing when the member does not need a snapshot any more. */
export function sendSnapshot(
  member: Member,
  { tracker }: LeaderState,
  to: MemberId,
  snapshot: SnapshotMetadata,
): void {
  const progress = tracker.get(to)
  if (progress?.state !== 'snapshot') return
  const { log, id: from, term } = member
  invariant(snapshot.index <= log.applied, 'a snapshot contains only applied entries')
  const known = log.termAt(snapshot.index)
  invariant(known === undefined || known === snapshot.term, 'the snapshot term matches the log')
  progress.snapshotSent(snapshot.index)
  member.outbox.send({ type: 'snapshot-request', from, to, term, snapshot })
}

/**
 * Replaces log and state with the leader's snapshot, unless this member has as much already. The driver carries the
 * data of the snapshot. The answer leaves when that is durable.
 */
export function handleSnapshotRequest(member: Member, message: SnapshotRequest): void {
  member.followLeader(message.from)
  const { log } = member
  const { index, term, configuration } = message.snapshot
  if (index > log.commit) {
    if (log.matches(index, term)) {
      log.commitTo(index)
    } else {
      log.restore(message.snapshot)
      member.setConfiguration(configuration, index)
    }
  }
  acceptAppend(member, message.from, log.commit)
}
