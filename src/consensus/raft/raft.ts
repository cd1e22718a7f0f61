import { invariant } from '../../base/errors/errors.js'
import {
  applyChange,
  type ConfigurationChange,
  leaveJoint,
  proposeChange,
} from './configuration-change.js'
import { campaign, reportDown, tickTransfer, transferLeadership } from './election.js'
import type { RaftOptions } from './options.js'
import { type LeaderState, RaftState } from './raft-state.js'
import {
  addRead,
  beginReadRound,
  blockedReadRound,
  confirmByRequest,
  mayBeginReadRound,
} from './read-index.js'
import {
  advanceCommit,
  hasAppendsToSend,
  hasSnapshotTargets,
  isCommitUpdateDeferred,
  propose,
  sendAppends,
  sendHeartbeats,
  sendSnapshot,
  takeSnapshotTargets,
} from './replication.js'
import { step, validate } from './step.js'
import {
  type BasicStatus,
  type ChangeResult,
  type Configuration,
  type Entry,
  type HardState,
  type LogStatus,
  type MemberId,
  type MemberProgress,
  type Message,
  noMember,
  type Proposal,
  type ProposeResult,
  type ReadRequester,
  type Ready,
  type SnapshotMetadata,
  type SoftState,
  type TransferResult,
} from './types.js'

/**
 * One member of a Raft group, with no I/O or clock. The driver feeds it ticks, messages and
 * proposals. After each call, it checks {@link hasReady} and processes the result of {@link ready}
 * as described in {@link Ready}.
 *
 * The driver may take the next Ready before finishing earlier ones. Self-addressed messages (the
 * member's own vote, counted only once durable) go through {@link step} like any other.
 */
export class Raft {
  readonly #member: RaftState
  /** The last hard state returned in a Ready. */
  #lastHardState: HardState
  #lastSoftState: SoftState = { role: 'follower', leaderId: noMember }

  /**
   * @throws MetastoreError `log-corrupt` if the hard state, log and applied index are inconsistent
   */
  constructor(options: RaftOptions) {
    this.#member = new RaftState(options)
    this.#lastHardState = options.hardState
  }

  /** Called at regular intervals: timeouts are counted in ticks. */
  tick(): void {
    const member = this.#member
    const { leaderState } = member
    if (leaderState === undefined) {
      if (member.tickElectionTimer()) campaign(member)
      return
    }
    leaderState.ticksSinceHeartbeat += 1
    if (leaderState.ticksSinceHeartbeat >= member.heartbeatTicks)
      sendHeartbeats(member, leaderState)
    tickTransfer(member, leaderState)
    if (member.permitHolder !== undefined) tickPermits(member, leaderState)
    if (member.checkQuorum) checkQuorum(member, leaderState)
  }

  /**
   * Starts an election, unless this member is the leader, is not a voter, or has an unapplied
   * configuration change.
   */
  campaign(): void {
    campaign(this.#member)
  }

  /**
   * Appends all proposals to the leader's log, or none. Proposal n gets index `firstIndex` + n, and
   * is lost if an entry of another term is committed there. If another member forwarded them,
   * that `forwarder` learns of their commit immediately despite `deferCommitUpdates`.
   */
  propose(proposals: readonly Proposal[], forwarder?: MemberId): ProposeResult {
    return propose(this.#member, proposals, forwarder)
  }

  /**
   * Appends a membership change to the leader's log. It takes effect on each member when its driver
   * calls {@link applyConfigurationChange}.
   */
  proposeConfigurationChange(change: ConfigurationChange, attachment?: unknown): ChangeResult {
    return proposeChange(this.#member, change, attachment)
  }

  /**
   * Call for a committed `configuration` entry, before {@link applied}. To reject the change, skip
   * this call on every member. Returns the resulting configuration.
   * @throws MetastoreError `log-corrupt` if the entry is malformed
   */
  applyConfigurationChange(entry: Entry): Configuration {
    return applyChange(this.#member, entry)
  }

  /**
   * Requests the index that must be applied before serving a linearizable read. If this returns
   * true, a later Ready contains a {@link ReadState} with `requestId`, unless leadership is lost
   * first. Returns false if this member is not the leader or too many reads are pending.
   *
   * With a `requester`, the result is valid only for reads that reached it before it asked. With
   * `earlyCommit`, that index may never be committed, so the requester must ask again after a while.
   */
  readIndex(requestId: number, requester?: ReadRequester): boolean {
    const member = this.#member
    const { leaderState } = member
    if (leaderState === undefined) return false
    if (requester && confirmByRequest(member, leaderState, requestId, requester)) return true
    return addRead(member, leaderState, requestId)
  }

  /** The oldest ReadIndex round that waits only because a follower may have committed early, or 0. */
  get blockedReadRound(): number {
    const { leaderState } = this.#member
    return leaderState === undefined ? 0 : blockedReadRound(leaderState)
  }

  /**
   * Starts transferring leadership to another voter. Proposals are rejected during the transfer,
   * which is aborted after one election timeout; {@link status} shows the outcome. A leader that is
   * being removed keeps rejecting proposals after a failed transfer.
   */
  transferLeadership(to: MemberId): TransferResult {
    const { leaderState } = this.#member
    if (leaderState === undefined) return 'not-leader'
    return transferLeadership(this.#member, leaderState, to)
  }

  /** Whether `deferCommitUpdates` is withholding the commit index from any member. */
  get commitUpdateDeferred(): boolean {
    const { leaderState } = this.#member
    return leaderState !== undefined && isCommitUpdateDeferred(this.#member, leaderState)
  }

  /** Makes the next Ready send the commit index to all members, despite `deferCommitUpdates`. */
  sendCommitUpdate(): void {
    const { leaderState } = this.#member
    if (leaderState === undefined) return
    const index = leaderState.permits.committable()
    leaderState.commitUpdates.markUrgent(index, index)
  }

  /** Gives up leadership, if this member has it, without naming a successor. */
  stepDown(): void {
    if (this.#member.role === 'leader') this.#member.stepDown()
  }

  /** Lets a follower vote as if it had no leader, until it hears from the leader again. */
  forgetLeader(): void {
    this.#member.forgetLeader()
  }

  /**
   * Reports that a member appears to be down. If it is this follower's leader, a failover begins:
   * the follower may vote at once, and should {@link campaign} while {@link isFailingOver}. Returns
   * how many voters should campaign before it, or undefined if it should not campaign.
   *
   * A false report is harmless unless a quorum makes it, which costs an election. Needs `preVote`.
   */
  reportDown(id: MemberId): number | undefined {
    this.#member.leaderState?.permits.exclude(id)
    return reportDown(this.#member, id)
  }

  /** True from {@link reportDown} until a leader or a new term appears, or two election timeouts. */
  get isFailingOver(): boolean {
    return this.#member.isFailingOver
  }

  /**
   * Returns why an incoming message is invalid, or undefined. Invalid messages must not be passed
   * to {@link step}.
   */
  validate(message: Message): string | undefined {
    return validate(this.#member, message)
  }

  /**
   * Processes a message for this member. Messages may be lost, delayed, reordered or duplicated.
   */
  step(message: Message): void {
    invariant(message.to === this.#member.id, 'the message is addressed to this member')
    step(this.#member, message)
  }

  hasReady(): boolean {
    const { log, outbox, leaderState } = this.#member
    return (
      !outbox.isEmpty ||
      log.hasUnstable ||
      log.hasEntriesToApply ||
      this.#hardStateChanged() ||
      this.#softStateChanged() ||
      (leaderState !== undefined && this.#leaderHasWork(leaderState))
    )
  }

  /** Returns all pending work for the driver. */
  ready(): Ready {
    const { log, outbox, leaderState, limits } = this.#member
    if (leaderState !== undefined) this.#doLeaderWork(leaderState)
    const snapshotTargets = leaderState === undefined ? [] : takeSnapshotTargets(leaderState)
    const snapshot = log.takeSnapshot()
    const entries = log.takeUnstable()
    const mustSync = entries.length > 0 || snapshot !== undefined || this.#mustSyncHardState()
    return {
      softState: this.#takeSoftState(),
      hardState: this.#takeHardState(),
      mustSync,
      snapshot,
      entries,
      committedEntries: log.takeEntriesToApply(limits.maxCommittedBytes),
      messages: outbox.takeMessages(),
      messagesAfterPersist: outbox.takeMessagesAfterPersist(),
      readStates: outbox.takeReadStates(),
      snapshotTargets,
    }
  }

  /**
   * Reports that a Ready's entries or snapshot are durable. `index` and `term` identify the last
   * entry or the snapshot. Call once per such Ready, in order.
   */
  persisted(index: number, term: number): void {
    const { log, leaderState } = this.#member
    log.stableTo(index, term)
    this.#member.permitHolder?.commit()
    if (leaderState === undefined) return
    leaderState.tracker.ownLogStable(log.stable)
    advanceCommit(this.#member, leaderState)
  }

  /**
   * Reports that the state machine has applied all entries up to `index`, or installed the snapshot
   * at `index`.
   */
  applied(index: number): void {
    const { log, leaderState } = this.#member
    log.appliedTo(index)
    if (leaderState !== undefined) leaveJoint(this.#member, leaderState)
  }

  /**
   * Call for each of `snapshotTargets`. Emits a `snapshot-request` with the metadata; the driver
   * attaches the data.
   */
  sendSnapshot(to: MemberId, snapshot: SnapshotMetadata): void {
    const { leaderState } = this.#member
    if (leaderState !== undefined) sendSnapshot(this.#member, leaderState, to, snapshot)
  }

  /**
   * Reports whether the snapshot for `to` arrived. Another is sent if the member still needs one.
   */
  reportSnapshot(to: MemberId, arrived: boolean): void {
    this.#member.leaderState?.tracker.get(to)?.snapshotReported(arrived)
  }

  /** Drops the entries up to `index` from memory. They must be applied and durable. */
  compact(index: number): void {
    this.#member.log.compact(index)
  }

  /** The progress of the other members. Empty unless this member is the leader. */
  progress(): MemberProgress[] {
    const { leaderState } = this.#member
    if (leaderState === undefined) return []
    return [...leaderState.tracker.others()].map(([id, progress]) => ({
      id,
      state: progress.state,
      match: progress.match,
      next: progress.next,
      appendsInFlight: progress.inflights.count,
      active: progress.isActive,
      sentRound: leaderState.lastReadRound,
      confirmedRound: progress.confirmedReadRound,
    }))
  }

  /**
   * Returns all entries after `index`, including uncommitted ones, but none that a snapshot has
   * replaced. While one is being installed, the applied index lies before the start of the log.
   */
  entriesAfter(index: number): Entry[] {
    const { log } = this.#member
    return log.slice(Math.max(index + 1, log.firstIndex), log.lastIndex, Number.POSITIVE_INFINITY)
  }

  get configuration(): Configuration {
    return this.#member.configuration
  }

  /**
   * Index of the entry or snapshot that established {@link configuration}; at least the applied
   * index at startup.
   */
  get configurationIndex(): number {
    return this.#member.configurationIndex
  }

  get term(): number {
    return this.#member.term
  }

  /** A live, allocation-free view of the log fields of {@link status}. */
  get logStatus(): LogStatus {
    return this.#member.log
  }

  get lastTerm(): number {
    return this.#member.log.lastTerm
  }

  status(): BasicStatus {
    const { id, term, leaderId, reportedRole: role, log, leaderState } = this.#member
    return {
      id,
      term,
      leaderId,
      role,
      commit: log.commit,
      applied: log.applied,
      lastIndex: log.lastIndex,
      unappliedBytes: log.unappliedBytes,
      leadTransferee: leaderState?.transfer?.to ?? noMember,
    }
  }

  #leaderHasWork(leaderState: LeaderState): boolean {
    return (
      mayBeginReadRound(this.#member, leaderState) ||
      hasAppendsToSend(this.#member, leaderState) ||
      hasSnapshotTargets(leaderState)
    )
  }

  #doLeaderWork(leaderState: LeaderState): void {
    if (mayBeginReadRound(this.#member, leaderState)) beginReadRound(this.#member, leaderState)
    sendAppends(this.#member, leaderState)
  }

  #termOrVoteChanged(): boolean {
    const { term, vote } = this.#member
    return term !== this.#lastHardState.term || vote !== this.#lastHardState.vote
  }

  #mustSyncHardState(): boolean {
    return this.#member.isCommittingChange ? this.#hardStateChanged() : this.#termOrVoteChanged()
  }

  #hardStateChanged(): boolean {
    return this.#termOrVoteChanged() || this.#member.log.commit !== this.#lastHardState.commit
  }

  #takeHardState(): HardState | undefined {
    if (!this.#hardStateChanged()) return undefined
    const { term, vote, log } = this.#member
    invariant(log.commit >= this.#lastHardState.commit, 'the commit index never decreases')
    this.#lastHardState = { term, vote, commit: log.commit }
    return this.#lastHardState
  }

  #softStateChanged(): boolean {
    const { reportedRole, leaderId } = this.#member
    return reportedRole !== this.#lastSoftState.role || leaderId !== this.#lastSoftState.leaderId
  }

  #takeSoftState(): SoftState | undefined {
    if (!this.#softStateChanged()) return undefined
    const { reportedRole: role, leaderId } = this.#member
    this.#lastSoftState = { role, leaderId }
    return this.#lastSoftState
  }
}

function tickPermits({ configuration, log }: RaftState, leaderState: LeaderState): void {
  const { permits, pendingChangeIndex } = leaderState
  // `pendingChangeIndex` also covers the entries of earlier terms, which two copies do not commit.
  const isSettled = log.applied >= pendingChangeIndex && configuration.votersOutgoing.length === 0
  permits.tick(configuration, isSettled)
}

/**
 * Steps down after an election timeout without hearing from a quorum, since another leader may have
 * been elected.
 */
function checkQuorum(member: RaftState, leaderState: LeaderState): void {
  leaderState.ticksSinceQuorumCheck += 1
  if (leaderState.ticksSinceQuorumCheck < member.electionTicks) return
  leaderState.ticksSinceQuorumCheck = 0
  if (!leaderState.tracker.takeQuorumActive()) member.stepDown()
}
