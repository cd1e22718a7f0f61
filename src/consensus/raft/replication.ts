import { invariant } from '../../base/errors/errors.js'
import type { Progress } from './progress.js'
import type { LeaderState, RaftState } from './raft-state.js'
import type {
  Entry,
  MemberId,
  Message,
  Proposal,
  ProposalRejection,
  ProposeResult,
  SnapshotMetadata,
} from './types.js'

type AppendRequest = Extract<Message, { type: 'append-request' }>
type AppendResponse = Extract<Message, { type: 'append-response' }>
type HeartbeatRequest = Extract<Message, { type: 'heartbeat-request' }>
type HeartbeatResponse = Extract<Message, { type: 'heartbeat-response' }>
type SnapshotRequest = Extract<Message, { type: 'snapshot-request' }>

/** `forwarder` is the member that forwarded the proposals, if any. */
export function propose(
  member: RaftState,
  proposals: readonly Proposal[],
  forwarder: MemberId | undefined,
): ProposeResult {
  let sizeBytes = 0
  for (const proposal of proposals) sizeBytes += proposal.data.byteLength
  const rejection = rejectionOf(member, sizeBytes)
  if (rejection !== undefined) return rejection
  const { log, term, leaderState } = member
  const firstIndex = log.lastIndex + 1
  let index = firstIndex
  for (const { data, attachment } of proposals) {
    log.append({ index, term, kind: 'normal', data, attachment })
    index += 1
  }
  if (forwarder !== undefined)
    leaderState?.tracker.get(forwarder)?.forwarded(firstIndex, log.lastIndex)
  return { outcome: 'accepted', firstIndex, term }
}

/**
 * Returns why proposals of `sizeBytes` would be rejected, or undefined if they would be accepted.
 */
export function rejectionOf(member: RaftState, sizeBytes: number): ProposalRejection | undefined {
  const { log, limits, leaderState } = member
  if (leaderState === undefined) return { outcome: 'not-leader' }
  const isLeaving = leaderState.transfer !== undefined || leaderState.ownRemovalIndex > 0
  if (isLeaving) return { outcome: 'transferring' }
  if (log.uncommittedBytes > 0 && log.uncommittedBytes + sizeBytes > limits.maxUncommittedBytes) {
    return { outcome: 'too-much-uncommitted' }
  }
  return undefined
}

export function hasAppendsToSend(member: RaftState, leaderState: LeaderState): boolean {
  const commit = leaderState.commitUpdates.indexToSend(leaderState.permits.committable())
  return lacksAppend(member, leaderState, commit)
}

/** Whether a deferred commit update is pending for any member. */
export function isCommitUpdateDeferred(member: RaftState, leaderState: LeaderState): boolean {
  const commit = leaderState.permits.committable()
  const sent = leaderState.commitUpdates.indexToSend(commit)
  return sent < commit && lacksAppend(member, leaderState, commit)
}

/** Whether any member needs an append, given that all should learn of `commit` once they may. */
function lacksAppend(member: RaftState, leaderState: LeaderState, commit: number): boolean {
  for (const [id, progress] of leaderState.tracker.others()) {
    if (needsAppend(member, progress, commit, leaderState.permits.committable(id))) return true
  }
  return false
}

function needsAppend(
  { log }: RaftState,
  progress: Progress,
  commit: number,
  committable: number,
): boolean {
  const wanted = progress.awaitsCommit(committable) ? committable : Math.min(commit, committable)
  return progress.shouldSendAppend(log.lastIndex, wanted)
}

/** Sends each member at most one append. Remaining entries follow in a later Ready. */
export function sendAppends(member: RaftState, leaderState: LeaderState): void {
  const commit = leaderState.commitUpdates.indexToSend(leaderState.permits.committable())
  leaderState.commitUpdates.sent(commit)
  for (const [id, progress] of leaderState.tracker.others()) {
    const committable = leaderState.permits.committable(id)
    if (needsAppend(member, progress, commit, committable))
      sendAppend(member, leaderState, id, progress)
  }
}

function sendAppend(
  member: RaftState,
  leaderState: LeaderState,
  to: MemberId,
  progress: Progress,
): void {
  const { log } = member
  progress.compacted(log.firstIndex)
  const previousIndex = progress.next - 1
  const previousTerm = log.termAt(previousIndex)
  invariant(previousTerm !== undefined, 'the entry preceding an append is in the log')
  const last = progress.maySendEntries ? log.lastIndex : previousIndex
  const entries = log.slice(progress.next, last, member.limits.maxAppendBytes)
  const { permits } = leaderState
  const request: AppendRequest = {
    type: 'append-request',
    from: member.id,
    to,
    term: member.term,
    previousIndex,
    previousTerm,
    entries,
    commit: log.commit,
    permit: permits.issue(to, previousIndex + entries.length),
  }
  if (member.isCommittingChange) member.outbox.sendAfterPersist(request)
  else member.outbox.send(request)
  let bytes = 0
  for (const entry of entries) bytes += entry.data.byteLength
  progress.sent(progress.next + entries.length, bytes, permits.committable(to))
}

export function handleAppendRequest(member: RaftState, message: AppendRequest): void {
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
  const { permit } = message
  const isPermitted = permit !== undefined && member.permitHolder?.accept(permit) === true
  // The entries up to `last` were acknowledged when they arrived. If that response was lost, the
  // leader repeats this append after a heartbeat, and gets a response because `last` is committed.
  const isCommitUpdate =
    message.entries.length === 0 &&
    (log.commit === last || (isPermitted && permit.lastIndex === last))
  if (isCommitUpdate && member.deferCommitUpdates) return
  acceptAppend(member, message.from, last)
}

/**
 * Returns the entries not yet committed here; the others are present or compacted. Strips
 * attachments, which belong to the leader's process and only survive in-memory transports.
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
function acceptAppend(member: RaftState, to: MemberId, index: number): void {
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

function rejectAppend({ id, term, log, outbox }: RaftState, message: AppendRequest): void {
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
  member: RaftState,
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
    const { firstIndex } = member.log
    // Repeating the entry that seems to match lets the follower compare it: see `hasOtherVersionOf`.
    const repeats = hint.term === message.hintTerm && hint.index >= firstIndex
    progress.rejected(message.index, repeats ? hint.index - 1 : hint.index, firstIndex)
    probeTermStart(member, leaderState, message)
    return
  }
  progress.accepted(message.index, member.log.firstIndex)
  advanceCommit(member, leaderState)
}

/**
 * A follower with older entries in place of this term's first is about to get a snapshot, which
 * would not show the conflict. This append does, so that the follower can tell if they are committed.
 */
function probeTermStart(
  { id: from, term, log, outbox }: RaftState,
  { termStartIndex }: LeaderState,
  { from: to, index, hintIndex, hintTerm }: AppendResponse,
): void {
  const conflicts = hintIndex >= termStartIndex && hintTerm < term
  const isRejectedProbe = index === termStartIndex
  if (!conflicts || isRejectedProbe || termStartIndex >= log.firstIndex) return
  const previous = { previousIndex: termStartIndex, previousTerm: term }
  outbox.send({ type: 'append-request', from, to, term, ...previous, entries: [], commit: 0 })
}

/**
 * Commits entries that are durable on a quorum. Only current-term entries commit by counting
 * replicas: an older entry on a quorum can still be replaced (Raft paper, figure 8).
 */
export function advanceCommit(member: RaftState, leaderState: LeaderState): void {
  const { tracker, ownRemovalIndex } = leaderState
  const match = tracker.quorumMatchIndex()
  invariant(match <= member.log.lastIndex, "the quorum match index is within the leader's log")
  // The next leader commits the removal of this one: see `handOverIfRemoved`.
  const index = ownRemovalIndex > 0 ? Math.min(match, ownRemovalIndex - 1) : match
  if (index > member.log.commit && index >= leaderState.termStartIndex) member.log.commitTo(index)
}

export function sendHeartbeats(member: RaftState, leaderState: LeaderState): void {
  leaderState.ticksSinceHeartbeat = 0
  const readRound = leaderState.readRounds.length > 0 ? leaderState.lastReadRound : 0
  // Heartbeats must not wait for the disk, so they omit a commit that must be durable first.
  const commit = member.isCommittingChange ? member.log.applied : member.log.commit
  for (const [to, progress] of leaderState.tracker.others()) {
    member.outbox.send({
      type: 'heartbeat-request',
      from: member.id,
      to,
      term: member.term,
      commit: Math.min(commit, progress.match),
      readRound,
      revokedToken: leaderState.permits.tokenToRevoke(to),
    })
  }
}

export function handleHeartbeatRequest(member: RaftState, message: HeartbeatRequest): void {
  member.followLeader(message.from)
  member.log.commitTo(message.commit)
  member.outbox.send({
    type: 'heartbeat-response',
    from: member.id,
    to: message.from,
    term: member.term,
    readRound: message.readRound,
    report: member.permitHolder?.report(member.term, message.revokedToken),
  })
}

export function handleHeartbeatResponse(
  member: RaftState,
  leaderState: LeaderState,
  message: HeartbeatResponse,
  progress: Progress,
): void {
  invariant(
    message.readRound <= leaderState.lastReadRound,
    'a response matches a request that the leader sent',
  )
  progress.heartbeatAcknowledged(member.log.lastIndex)
  handleReport(member, leaderState, message, progress)
  // A response confirms its own round and all earlier ones.
  progress.confirmedReadRound = Math.max(progress.confirmedReadRound, message.readRound)
}

/** A report also acknowledges entries, because a repeated append response would wait for the disk. */
function handleReport(
  member: RaftState,
  leaderState: LeaderState,
  { from, readRound, report }: HeartbeatResponse,
  progress: Progress,
): void {
  if (report === undefined) {
    leaderState.permits.exclude(from)
    return
  }
  const synced = leaderState.permits.reported(from, readRound, report)
  if (synced <= progress.match) return
  progress.accepted(synced, member.log.firstIndex)
  advanceCommit(member, leaderState)
}

export function hasSnapshotTargets({ tracker }: LeaderState): boolean {
  for (const [, progress] of tracker.others()) if (progress.needsSnapshot) return true
  return false
}

/** Returns the members that need a snapshot, reporting each need only once. */
export function takeSnapshotTargets({ tracker }: LeaderState): MemberId[] {
  const targets: MemberId[] = []
  for (const [id, progress] of tracker.others()) {
    if (!progress.needsSnapshot) continue
    progress.needsSnapshot = false
    targets.push(id)
  }
  return targets
}

/** A no-op if the member no longer needs a snapshot. */
export function sendSnapshot(
  member: RaftState,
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
 * Replaces the log and state with the leader's snapshot, unless this member already has its
 * entries. The driver handles the data, and the response is sent once it is durable.
 */
export function handleSnapshotRequest(member: RaftState, message: SnapshotRequest): void {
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
