import type { MetastoreError } from '../../base/errors/errors.js'
import { logBackgroundError } from '../../base/logging/logger.js'
import {
  type Entry,
  entriesLost,
  isMember,
  type LogPosition,
  leaderLacksCommitted,
  type MemberId,
  type Message,
  type ReadState,
  type Ready,
  type SnapshotMetadata,
  type SoftState,
} from '../raft/index.js'
import { Applier, Membership } from './applier.js'
import type { BootstrappedNode } from './bootstrap.js'
import type { NodeContext } from './context.js'
import { CommitUpdateTimer } from './leader/commit-updates.js'
import { LeaderHealth } from './leader/leader-health.js'
import { LeaderRequests } from './leader/leader-requests.js'
import { Elections, LeaderConditions, RoleListeners } from './leader/leadership.js'
import { LogSender } from './leader/log-sender.js'
import { LogCompactor } from './log-compactor.js'
import { ProposalEncoder } from './proposals/envelope.js'
import { ForwardedProposals } from './proposals/forwarded-proposals.js'
import { isApplyingBehind, Proposals } from './proposals/proposals.js'
import { ForwardedReads, LinearizableReads } from './read-index.js'
import { type ReadyHost, ReadyLoop, ReadyScheduler } from './ready-loop.js'
import { SnapshotReceiver } from './snapshots/snapshot-receiver.js'
import { SnapshotSender } from './snapshots/snapshot-sender.js'
import { isNodeMessage, type NodeMessage, type PeerMessage } from './transport.js'

/**
 * Just after a disk fills, a read index can name an entry that no follower can store. The leader
 * stops returning such an index after two heartbeats, and the read then asks again and is served.
 */
const fullDiskGraceHeartbeats = 5

/** Wires up a node's components, and connects them to the Ready loop. The node starts them. */
export class NodeComponents implements ReadyHost {
  readonly proposals: Proposals
  readonly reads: LinearizableReads
  /** Rounds that are complete once their index is committed here, before it is applied. */
  readonly commitReads: LinearizableReads
  /** Counts the times that waiting reads were offered to Raft. */
  readBatch = 0
  readonly roles = new RoleListeners()
  readonly conditions: LeaderConditions
  readonly elections: Elections
  readonly health: LeaderHealth
  readonly leaderRequests: LeaderRequests
  readonly logSender: LogSender
  readonly snapshotSender: SnapshotSender
  readonly snapshotReceiver: SnapshotReceiver
  readonly compactor: LogCompactor
  readonly membership: Membership
  readonly applier: Applier
  readonly loop: ReadyLoop
  readonly commitUpdates: CommitUpdateTimer
  readonly #context: NodeContext
  readonly #forwardedProposals: ForwardedProposals
  readonly #forwardedReads: ForwardedReads
  #ticksWithoutSpace = 0

  constructor(context: NodeContext & BootstrappedNode) {
    const { memberId, raft, clock, timeoutMs, transport, tickMs, defer, onWork } = context
    const conditions = new LeaderConditions(raft, clock)
    this.#context = context
    this.conditions = conditions
    this.proposals = this.#createProposals(context)
    this.reads = new LinearizableReads(context)
    this.commitReads = new LinearizableReads(context)
    this.snapshotSender = this.#createSnapshotSender(context)
    this.logSender = this.#createLogSender(context)
    this.snapshotReceiver = this.#createSnapshotReceiver(context)
    this.compactor = this.#createCompactor(context)
    this.membership = new Membership(context)
    this.applier = this.#createApplier(context)
    this.#forwardedReads = new ForwardedReads(context)
    this.#forwardedProposals = new ForwardedProposals(context)
    this.health = this.#createHealth(context)
    const scheduler = new ReadyScheduler(defer)
    this.loop = new ReadyLoop(this, { memberId, raft, transport, scheduler })
    this.commitUpdates = new CommitUpdateTimer(raft, clock, onWork)
    this.elections = this.#createElections(context)
    this.leaderRequests = new LeaderRequests({
      memberId,
      raft,
      clock,
      timeoutMs,
      transport,
      tickMs,
      conditions,
    })
    context.stall.listen({ stalled: (error) => this.outOfSpace(error), resumed: onWork })
  }

  /**
   * Dispatches a peer's message. Responses and node messages from non-members are ignored; they may
   * come from a member that was just removed or added. Raft requests are accepted from any sender.
   */
  receive(message: PeerMessage): void {
    const membersOnly = isNodeMessage(message) || message.type.endsWith('-response')
    if (membersOnly && !isMember(this.#context.raft.configuration, message.from)) return
    if (isNodeMessage(message)) {
      const problem = this.#handleNodeMessage(message)
      if (problem !== undefined) this.dropped(message, problem)
    } else if (message.type === 'snapshot-request') {
      this.dropped(message, 'snapshot request without snapshot data')
    } else if (this.loop.step(message) && message.type === 'append-response') {
      this.logSender.responded(message)
    }
  }

  /** Repeats what this member has forwarded to `peer`, since it may have been lost. */
  connected(peer: MemberId): void {
    this.elections.connected(peer)
    if (this.#context.raft.status().leaderId !== peer) return
    this.proposals.resend(peer)
    this.reads.resend()
    this.commitReads.resend()
    if (this.reads.hasWaiting || this.commitReads.hasWaiting) this.loop.schedule()
  }

  admits(message: Message): boolean {
    const { raft, limits, stall } = this.#context
    if (message.type === 'heartbeat-response') this.health.heartbeatAcknowledged(message.from)
    if (message.type === 'pre-vote-request') {
      this.elections.preVoteRequested(message.from, message.term)
    }
    const hasEntries = message.type === 'append-request' && message.entries.length > 0
    return !hasEntries || (stall.error === undefined && !isApplyingBehind(raft.logStatus, limits))
  }

  submitWaiting(): void {
    if (this.proposals.hasWaiting) this.proposals.submit(this.#context.raft)
    this.readBatch++
    if (this.reads.hasWaiting) this.reads.startRound(this.#context.raft)
    if (this.commitReads.hasWaiting) this.commitReads.startRound(this.#context.raft)
  }

  submitSnapshot(): boolean {
    if (!this.applier.isIdle || !this.snapshotReceiver.hasStaged) return false
    this.snapshotReceiver.submitStaged()
    return true
  }

  roleChanged({ role }: SoftState): void {
    const wasLeader = this.roles.current === 'leader'
    this.proposals.leaderChanged(wasLeader)
    if (wasLeader) this.#forwardedReads.leadershipLost()
    if (wasLeader && role !== 'leader') this.snapshotSender.leadershipLost()
    this.reads.leaderChanged()
    this.commitReads.leaderChanged()
    this.roles.change(role, this.#context.raft.term)
    this.conditions.check()
  }

  leaderChanged(leaderId: MemberId, term: number): void {
    this.elections.leaderChanged(leaderId)
    this.#context.onLeaderChange?.(leaderId, term)
  }

  sendSnapshotsAmong(messages: readonly Message[]): readonly PeerMessage[] {
    return this.snapshotSender.sendSnapshotsAmong(messages)
  }

  /** After a crash before the log is replaced, recovery finds it behind the state and replaces it. */
  installSnapshot(snapshot: SnapshotMetadata): Promise<void> {
    this.membership.installingSnapshot(snapshot)
    return this.snapshotReceiver.install()
  }

  snapshotInstalled({ index, term }: LogPosition): void {
    this.applier.reset({ index, term })
    this.reads.appliedTo(index)
    this.proposals.snapshotInstalled(index)
    this.compactor.snapshotInstalled({ index, term })
    this.#context.logger.info('installed a snapshot from the leader', { index, term })
  }

  persist({ snapshot, entries, hardState, mustSync }: Ready): Promise<void> {
    const write = { snapshot, entries, hardState, configuration: undefined, mustSync }
    return this.#context.log.append(write)
  }

  entriesPersisted(): void {
    this.commitUpdates.logChanged(0)
  }

  logReplaced(): void {
    this.snapshotReceiver.installed()
    this.membership.snapshotInstalled()
  }

  confirmReads(states: readonly ReadState[]): void {
    for (const state of states) {
      if (this.#forwardedReads.confirm(state)) continue
      this.reads.confirm(state, this.applier.applied.index)
      this.commitReads.confirm(state, this.#context.raft.logStatus.commit)
    }
    this.#rejectBlockedReads()
  }

  /** Called on every tick. */
  checkSpace(): void {
    this.#ticksWithoutSpace = this.spaceError === undefined ? 0 : this.#ticksWithoutSpace + 1
    this.#rejectBlockedReads()
  }

  /** On a full disk, a read would wait in vain for an entry that is not stored here yet. */
  #rejectBlockedReads(): void {
    const { raft, heartbeatTicks } = this.#context
    if (this.#ticksWithoutSpace < fullDiskGraceHeartbeats * heartbeatTicks) return
    if (this.spaceError !== undefined) this.reads.rejectAfter(raft.logStatus.stable)
  }

  get spaceError(): MetastoreError | undefined {
    return this.#context.stall.error ?? this.snapshotReceiver.spaceError
  }

  apply(entries: readonly Entry[]): void {
    this.applier.push(entries)
  }

  snapshotsNeeded(members: readonly MemberId[]): void {
    this.logSender.request(members)
  }

  readyProcessed({ entries }: Ready): void {
    this.commitReads.appliedTo(this.#context.raft.logStatus.commit)
    this.snapshotReceiver.readyProcessed()
    this.commitUpdates.logChanged(entries.length)
  }

  dropped(message: PeerMessage, problem: string): void {
    // A snapshot can overtake the append that shows the conflict.
    if (problem === leaderLacksCommitted) this.snapshotReceiver.reject(problem)
    this.#context.onDropped?.(message, problem)
  }

  entriesLost(message: Message): void {
    this.dropped(message, entriesLost)
  }

  /** The member stores no entries until there is space, but serves reads for as long as it can. */
  outOfSpace(error: MetastoreError): void {
    const { raft, logger } = this.#context
    logBackgroundError(logger, 'writing the WAL', error)
    this.proposals.outOfSpace(error, raft.status().commit)
    this.loop.guard(() => void this.elections.tryTransfer())
  }

  failed(cause: unknown): void {
    this.#context.onFailure(cause)
  }

  /** Returns why the message is invalid, or undefined. */
  #handleNodeMessage(message: NodeMessage): string | undefined {
    const { memberId, raft } = this.#context
    if (message.to !== memberId) return 'addressed to another member'
    if (message.from === memberId) return 'sender and recipient are the same member'
    switch (message.type) {
      case 'proposals':
        return this.#forwardedProposals.receive(message)
      case 'proposals-refused':
        this.proposals.handleRejection(message)
        return undefined
      case 'read-index-request':
        this.#forwardedReads.start(message)
        return undefined
      case 'read-index-response':
        this.reads.handleResponse(message, raft.status().applied)
        this.commitReads.handleResponse(message, raft.logStatus.commit)
        this.#rejectBlockedReads()
        return undefined
      case 'process-heartbeat':
        return 'process heartbeat sent to a Raft group'
    }
  }

  #createProposals(context: NodeContext): Proposals {
    return new Proposals({
      memberId: context.memberId,
      raft: context.raft,
      spaceError: () => this.spaceError,
      clock: context.clock,
      limits: context.limits,
      timeoutMs: context.timeoutMs,
      stateStorage: context.stateStorage,
      onWork: context.onWork,
      transport: context.transport,
      encoder: new ProposalEncoder(context.memberId, context.run),
    })
  }

  #createSnapshotSender(context: NodeContext): SnapshotSender {
    return new SnapshotSender({
      raft: context.raft,
      clock: context.clock,
      stateMachine: context.stateMachine,
      transport: context.transport,
      logger: context.logger,
      appliedIfIdle: () => (this.applier.isIdle ? this.applier.applied : undefined),
      onEnded: context.onWork,
    })
  }

  #createLogSender(context: NodeContext): LogSender {
    return new LogSender({
      memberId: context.memberId,
      raft: context.raft,
      log: context.log,
      clock: context.clock,
      transport: context.transport,
      catchUpBytes: context.catchUpBytes,
      logger: context.logger,
      onFailure: context.onFailure,
      sendSnapshot: (to) => {
        this.loop.guard(() => this.snapshotSender.request([to]))
        this.loop.run()
      },
    })
  }

  #createSnapshotReceiver(context: NodeContext): SnapshotReceiver {
    return new SnapshotReceiver({
      raft: context.raft,
      snapshots: context.snapshots,
      clock: context.clock,
      stateMachine: context.stateMachine,
      onDropped: context.onDropped,
      step: (request) => {
        this.loop.guard(() => context.raft.step(request))
        this.loop.schedule()
      },
      onStaged: context.onWork,
    })
  }

  #createCompactor(context: NodeContext & BootstrappedNode): LogCompactor {
    return new LogCompactor({
      raft: context.raft,
      log: context.log,
      space: context.space,
      snapshots: context.snapshots,
      clock: context.clock,
      stateMachine: context.stateMachine,
      onFailure: context.onFailure,
      snapshotThresholdBytes: context.snapshotThresholdBytes,
      catchUpBytes: context.catchUpBytes,
      lastSnapshotBytes: context.lastSnapshotBytes,
      retention: context.retention,
      oldestNeededIndex: () => this.snapshotSender.oldestNeededIndex,
    })
  }

  #createHealth(context: NodeContext): LeaderHealth {
    return new LeaderHealth({
      memberId: context.memberId,
      raft: context.raft,
      clock: context.clock,
      logger: context.logger,
      tickMs: context.tickMs,
      electionTicks: context.electionTicks,
      heartbeatTicks: context.heartbeatTicks,
      onDiskStalled: () => void this.elections.tryTransfer(),
    })
  }

  #createElections(context: NodeContext): Elections {
    return new Elections({
      memberId: context.memberId,
      raft: context.raft,
      clock: context.clock,
      timeoutMs: context.timeoutMs,
      tickMs: context.tickMs,
      electionTicks: context.electionTicks,
      heartbeatTicks: context.heartbeatTicks,
      initialElectionTickAdvance: context.initialElectionTickAdvance,
      isLoader: context.isLoader,
      conditions: this.conditions,
      onWork: context.onWork,
      guard: (step) => this.loop.guard(step),
    })
  }

  #createApplier(context: NodeContext & BootstrappedNode): Applier {
    return new Applier({
      stateMachine: context.stateMachine,
      onFailure: context.onFailure,
      defer: context.defer,
      applied: context.applied,
      proposalOf: (entry) => this.proposals.proposalOf(entry),
      applyConfigurationChanges: (entries) => this.membership.applyChanges(entries),
      onApplied: ({ index, term }) => {
        context.raft.applied(index)
        this.proposals.appliedTo({ index, term })
        this.reads.appliedTo(index)
        this.compactor.afterApply({ index, term })
        this.snapshotSender.startTransfers({ index, term })
        this.loop.run()
        this.membership.applied()
      },
      onIdle: () => {
        if (this.snapshotReceiver.hasStaged) this.loop.schedule()
      },
    })
  }
}
