import { invariant } from '../base/errors.js'
import {
  applyChange,
  type ConfigurationChange,
  leaveJoint,
  proposeChange,
} from './configuration-change.js'
import { campaign, tickTransfer, transferLeadership } from './election.js'
import { type LeaderState, Member } from './member.js'
import type { RaftOptions } from './options.js'
import { addRead, beginReadRound, mayBeginReadRound } from './read-index.js'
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
  type Ready,
  type SnapshotMetadata,
  type SoftState,
  type TransferResult,
} from './types.js'

/**
 * One member of a Raft group. It does no I/O and has no clock: the driver calls it with ticks, messages and proposals.
 * After each call the driver asks {@link hasReady}, takes the work from {@link ready} and does it, as {@link Ready}
 * says.
 *
 * The driver may take the next Ready while it still works on earlier ones. A message that this member sends to itself
 * goes into {@link step} like any other: its own vote, which counts only once it is durable.
 */
export class Raft {
  readonly #member: Member
  /** As in the last Ready that had one. */
  #lastHardState: HardState
  #lastSoftState: SoftState = { role: 'follower', leaderId: noMember }

  /** @throws MetastoreError `log-corrupt` when hard state, log and applied index contradict each other */
  constructor(options: RaftOptions) {
    this.#member = new Member(options)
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
    if (member.checkQuorum) checkQuorum(member, leaderState)
  }

  /** Starts an election, unless this member leads, has no vote, or has a configuration change to apply first. */
  campaign(): void {
    campaign(this.#member)
  }

  /**
   * Appends all proposals to the leader's log, or none. The n-th gets the index `firstIndex` + n. It is lost when
   * `committedEntries` has an entry of another term at that index. `forwarded`: the proposals come from another member,
   * which is told at once when they are committed, in spite of `deferCommitUpdates`.
   */
  propose(proposals: readonly Proposal[], forwarded = false): ProposeResult {
    return propose(this.#member, proposals, forwarded)
  }

  /**
   * Appends a change of the members to the leader's log. Each member changes its configuration when the driver there
   * calls {@link applyConfigurationChange}.
   */
  proposeConfigurationChange(change: ConfigurationChange, attachment?: unknown): ChangeResult {
    return proposeChange(this.#member, change, attachment)
  }

  /**
   * Called for a committed `configuration` entry, before {@link applied}. An application can refuse the change by not
   * calling this, on any member. Returns the configuration that is now in force.
   * @throws MetastoreError `log-corrupt` when the entry cannot be read
   */
  applyConfigurationChange(entry: Entry): Configuration {
    return applyChange(this.#member, entry)
  }

  /**
   * Asks for the index that this member must have applied before it may answer a linearizable read. True: a
   * {@link ReadState} with `requestId` follows in a Ready, but never if this member stops leading before that. False:
   * this member does not lead, or too many reads wait.
   */
  readIndex(requestId: number): boolean {
    const { leaderState } = this.#member
    return leaderState !== undefined && addRead(this.#member, leaderState, requestId)
  }

  /**
   * Begins to hand leadership over to another voter. This member refuses proposals during the transfer, and gives
   * the transfer up after one election timeout. {@link status} shows who leads then. A leader that is being removed goes
   * on refusing proposals, even after a failed transfer.
   */
  transferLeadership(to: MemberId): TransferResult {
    const { leaderState } = this.#member
    if (leaderState === undefined) return 'not-leader'
    return transferLeadership(this.#member, leaderState, to)
  }

  /** With `deferCommitUpdates`: whether some member does not know the commit index of this leader yet. */
  get commitUpdateDeferred(): boolean {
    const { leaderState } = this.#member
    return leaderState !== undefined && isCommitUpdateDeferred(this.#member, leaderState)
  }

  /** Lets the next Ready tell all members the commit index, in spite of `deferCommitUpdates`. */
  sendCommitUpdate(): void {
    const { leaderState, log } = this.#member
    leaderState?.commitUpdates.markUrgent(log.commit, log.commit)
  }

  /** Lets a follower vote as if it had no leader, until it hears from the leader again. */
  forgetLeader(): void {
    this.#member.forgetLeader()
  }

  /**
   * Checks a message from outside. Returns what is wrong with it when no working member could have sent it: then it
   * must not go into {@link step}.
   */
  validate(message: Message): string | undefined {
    return validate(this.#member, message)
  }

  /** Takes in a message for this member. Messages may be lost, delayed, reordered or repeated. */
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

  /** Returns all the work there is for the driver now. */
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
   * The entries or the snapshot of a Ready are durable. `index` and `term` are those of the last entry, or of the
   * snapshot. Called once for each such Ready, in their order.
   */
  persisted(index: number, term: number): void {
    const { log, leaderState } = this.#member
    log.stableTo(index, term)
    if (leaderState === undefined) return
    leaderState.tracker.ownLogStable(log.stable)
    advanceCommit(this.#member, leaderState)
  }

  /** The state machine has applied all committed entries up to `index`, or taken in the snapshot at `index`. */
  applied(index: number): void {
    const { log, leaderState } = this.#member
    log.appliedTo(index)
    if (leaderState !== undefined) leaveJoint(this.#member, leaderState)
  }

  /**
   * Called for each of `snapshotTargets`, with a snapshot that the state machine can provide. Its metadata leaves as a
   * `snapshot-request`; the driver sends the data with it.
   */
  sendSnapshot(to: MemberId, snapshot: SnapshotMetadata): void {
    const { leaderState } = this.#member
    if (leaderState !== undefined) sendSnapshot(this.#member, leaderState, to, snapshot)
  }

  /** The snapshot for `to` has arrived or has failed. The member is sent another one if it still needs it. */
  reportSnapshot(to: MemberId, arrived: boolean): void {
    this.#member.leaderState?.tracker.get(to)?.snapshotReported(arrived)
  }

  /** Drops the entries up to `index` from memory. They must be applied and durable. */
  compact(index: number): void {
    this.#member.log.compact(index)
  }

  /** What the leader knows of the other members; empty when this member does not lead. */
  progress(): MemberProgress[] {
    const { leaderState } = this.#member
    const others = leaderState === undefined ? [] : [...leaderState.tracker.others()]
    return others.map(([id, { state, match, next, inflights, recentActive, wasActive }]) => {
      const active = recentActive || wasActive
      return { id, state, match, next, appendsInFlight: inflights.count, active }
    })
  }

  /** All entries after `index`, which is not compacted, also those that are not committed. */
  entriesAfter(index: number): Entry[] {
    const { log } = this.#member
    return log.slice(index + 1, log.lastIndex, Number.POSITIVE_INFINITY)
  }

  get configuration(): Configuration {
    return this.#member.configuration
  }

  /** The index of the entry or snapshot that made {@link configuration}; at least what was applied at the start. */
  get configurationIndex(): number {
    return this.#member.configurationIndex
  }

  get term(): number {
    return this.#member.term
  }

  /** The log's part of {@link status}. It shows the present values whenever it is read, and costs nothing to get. */
  get logStatus(): LogStatus {
    return this.#member.log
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

/** The leader steps down when it has not heard from a quorum for an election timeout: another may lead by now. */
function checkQuorum(member: Member, leaderState: LeaderState): void {
  leaderState.ticksSinceQuorumCheck += 1
  if (leaderState.ticksSinceQuorumCheck < member.electionTicks) return
  leaderState.ticksSinceQuorumCheck = 0
  if (!leaderState.tracker.takeQuorumActive()) member.stepDown()
}
