import type { Clock, Timer } from '../../base/clock.js'
import { invariant, MetastoreError, messageOf } from '../../base/errors.js'
import { isError } from '../../base/realm.js'
import {
  type Configuration,
  isMember,
  type LogPosition,
  type MemberChange,
  type MemberId,
  type MemberProgress,
  type Message,
  noMember,
  type Raft,
  type Role,
} from '../raft/index.js'
import type { LogStorage } from '../wal/log-storage.js'
import { Applier, Membership } from './applier.js'
import { type BootstrappedNode, bootstrap } from './bootstrap.js'
import { ForwardedProposals } from './forwarded-proposals.js'
import { LeaderHealth } from './leader-health.js'
import { LeaderRequests, type RequestHandler } from './leader-requests.js'
import { Elections, LeaderConditions, type RoleListener, RoleListeners } from './leadership.js'
import { LogCompactor } from './log-compactor.js'
import {
  type NodeSettings,
  type ProposalLimits,
  type ProposeOptions,
  type RaftNodeOptions,
  type ReadIndexOptions,
  settingsOf,
  type WaitOptions,
} from './options.js'
import {
  type Envelope,
  isApplyingBehind,
  isOverloaded,
  ProposalEncoder,
  Proposals,
  proposalIdBytes,
  proposalIdOf,
} from './proposals.js'
import { ForwardedReads, LinearizableReads } from './read-index.js'
import { ReadyLoop } from './ready-loop.js'
import { SnapshotReceiver } from './snapshots/snapshot-receiver.js'
import { SnapshotSender } from './snapshots/snapshot-sender.js'
import { isNodeMessage, type NodeMessage, type PeerMessage } from './transport.js'

/**
 * One member of a Raft group. Connects the Raft core to the WAL, the state machine and the peers.
 */
export class RaftNode {
  /**
   * Opens the log and snapshots, restores the state machine from the newest snapshot, and starts
   * the node. A single voter becomes leader immediately.
   * @throws MetastoreError `log-corrupt`, `data-corrupt`, `data-directory-unusable`, `no-space`,
   * `disk-failed`
   */
  static async open(options: RaftNodeOptions): Promise<RaftNode> {
    const settings = settingsOf(options)
    const node = new RaftNode(options, settings, await bootstrap(options, settings))
    node.start()
    return node
  }

  private readonly raft: Raft
  private readonly log: LogStorage
  private readonly components: NodeComponents
  private readonly ticker: Ticker
  private stopped = false
  private closing: Promise<void> | undefined

  private constructor(
    private readonly options: RaftNodeOptions,
    private readonly settings: NodeSettings,
    bootstrapped: BootstrappedNode,
  ) {
    this.raft = bootstrapped.raft
    this.log = bootstrapped.log
    this.components = new NodeComponents(options, settings, bootstrapped, {
      onFailure: (cause) => this.fail(cause),
      onRemoved: () => this.stopAfterRemoval(),
    })
    const { loop } = this.components
    this.ticker = new Ticker(options.clock, settings.tickMs, () => loop.guard(() => this.tick()))
  }

  /**
   * Proposes an entry. All changes to the replicated state go through this method. Resolves with
   * the state machine's response once the entry is committed and applied locally. The payload must
   * not be empty. The node takes ownership of the envelope.
   *
   * Rejects with the state machine's error, or with `no-leader`, `not-leader`, `leader-changed`,
   * `leader-failed`, `too-many-requests`, `request-timed-out`, `request-canceled`, `no-space` or
   * `server-stopped`.
   */
  propose(envelope: Envelope, attachment: unknown, options: ProposeOptions = {}): Promise<unknown> {
    invariant(envelope.bytes.length > proposalIdBytes, 'a proposal has a payload')
    if (this.closing !== undefined) return Promise.reject(new MetastoreError('server-stopped'))
    if (isOverloaded(this.raft.logStatus, this.settings.proposalLimits)) {
      return Promise.reject(new MetastoreError('too-many-requests'))
    }
    const result = this.components.proposals.add(envelope, attachment, options)
    this.components.loop.schedule()
    return result
  }

  /**
   * Resolves once this member has applied every write acknowledged before the call, so that a
   * subsequent read is linearizable.
   */
  readIndex(options: ReadIndexOptions = {}): Promise<void> {
    if (this.closing !== undefined) return Promise.reject(new MetastoreError('server-stopped'))
    const result = this.components.reads.add(options)
    this.components.loop.schedule()
    return result
  }

  /**
   * Transfers leadership to another voter and resolves once it is the leader. Proposals wait during
   * the transfer.
   *
   * Rejects with `not-leader`, `bad-leader-transferee`, `leader-changed` if a third member is
   * elected, `request-timed-out`, `server-stopped`, or the signal's reason.
   */
  async transferLeadership(to: MemberId, options: WaitOptions = {}): Promise<void> {
    if (this.closing !== undefined) throw new MetastoreError('server-stopped')
    await this.components.elections.transfer(to, options)
  }

  /**
   * Sends a request to the leader, which may be this member, and resolves with the response. The
   * request is resent if the leader changes, so it may be handled more than once.
   *
   * Rejects with the handler's error, `no-leader` if none is elected in time, `request-timed-out`,
   * `server-stopped`, or the signal's reason.
   */
  forwardToLeader(request: Buffer, options: WaitOptions = {}): Promise<Buffer> {
    return this.components.leaderRequests.forward(request, options)
  }

  /**
   * Sets the handler for requests forwarded to this leader. Without one, they are rejected with
   * `not-leader`.
   */
  onForwardedRequest(handler: RequestHandler): void {
    this.components.leaderRequests.setHandler(handler)
  }

  /** The node's current state. The term and leader are never guessed. */
  status(): RaftStatus {
    const { memberId: nodeId } = this.options
    if (this.stopped) {
      return { nodeId, term: 0, leaderId: noMember, state: 'unknown', applied: 0, commit: 0 }
    }
    const { term, leaderId, role, applied, commit } = this.raft.status()
    return { nodeId, term, leaderId, state: role, applied, commit }
  }

  /** The current term. */
  get term(): number {
    return this.stopped ? 0 : this.raft.term
  }

  /** A clock that stops while this member is the leader but cannot serve linearizable requests. */
  get servingClock(): Clock {
    return this.components.health.clock
  }

  /** Index of the last local log entry, committed or not. */
  get lastIndex(): number {
    return this.raft.logStatus.lastIndex
  }

  /**
   * Changes the membership; leader only. The payload travels in the same entry, so the state
   * machine's member list always agrees with Raft. Multiple changes take effect together through
   * joint consensus.
   *
   * Rejects like {@link propose}, with `unhealthy-cluster` while an earlier change is unapplied,
   * and with `too-few-started-members` if no voter would remain.
   */
  changeMembers(
    changes: readonly MemberChange[],
    envelope: Envelope,
    attachment: unknown,
    options: ProposeOptions = {},
  ): Promise<unknown> {
    invariant(envelope.bytes.length > proposalIdBytes, 'a proposal has a payload')
    if (this.closing !== undefined) return Promise.reject(new MetastoreError('server-stopped'))
    const { proposals, loop } = this.components
    const result = proposals.addChange(this.raft, changes, envelope, attachment, options)
    loop.schedule()
    return result
  }

  /** Replication progress of the other members. Empty unless this member is the leader. */
  get followers(): readonly MemberProgress[] {
    return this.stopped ? [] : this.raft.progress()
  }

  /** The group's membership as of the last locally applied entry. */
  get configuration(): Configuration {
    return this.components.membership.configuration
  }

  /**
   * Whether another member is known to have stored or proposed entries. Considers only the
   * follower's progress (on the leader) and the unapplied proposals in the log.
   */
  hasTakenPart(id: MemberId): boolean {
    const { raft } = this
    if (raft.progress().some((other) => other.id === id && other.match > 0)) return true
    return raft.entriesAfter(raft.logStatus.applied).some(({ kind, data }) => {
      return kind === 'normal' && proposalIdOf(data)?.memberId === id
    })
  }

  /** Counts of pending proposals, and of those that failed for lack of a leader or timed out. */
  get proposalCounts(): { readonly pending: number; readonly failed: number } {
    const { count, failedCount } = this.components.proposals
    return { pending: count, failed: failedCount }
  }

  /** Number of pending proposals and reads. */
  get pendingCount(): number {
    return this.components.proposals.count + this.components.reads.count
  }

  /**
   * Calls `listener` with the current role and on every change. Returns a function that removes it.
   */
  onRoleChange(listener: RoleListener): () => void {
    const end = this.components.roles.add(listener)
    if (!this.stopped) listener(this.components.roles.current, this.raft.status().term)
    return end
  }

  /**
   * Stops accepting requests, transfers leadership (waiting at most one election timeout), rejects
   * pending requests with `server-stopped`, and closes the log. Idempotent.
   */
  close(): Promise<void> {
    this.closing ??= this.shutDown()
    return this.closing
  }

  private start(): void {
    const { loop, dispatcher, elections, leaderRequests, snapshotReceiver } = this.components
    this.options.transport?.start({
      receive: (message) => {
        loop.guard(() => dispatcher.receive(message))
        loop.schedule()
      },
      connected: (peer) => loop.guard(() => elections.connected(peer)),
      receiveSnapshot: (...snapshot) => snapshotReceiver.receive(...snapshot),
      handleRequest: (_from, request, signal) => leaderRequests.handle(request, signal),
    })
    this.ticker.start()
    loop.guard(() => {
      elections.start()
      loop.run()
    })
  }

  private tick(): void {
    const nowMs = this.options.clock.nowMs()
    this.components.proposals.expire(nowMs)
    this.components.reads.expire(nowMs)
    this.raft.tick()
    this.components.elections.tick()
    this.components.health.tick()
    this.components.snapshotSender.tick(nowMs)
    this.components.snapshotReceiver.tick(nowMs)
    this.components.conditions.check()
    this.components.loop.run()
  }

  private stopAfterRemoval(): void {
    if (this.stopped) return
    this.halt()
    this.close().catch(() => {})
    this.options.onRemoved?.()
  }

  private fail(cause: unknown): void {
    if (this.stopped) return
    const error = isError(cause) ? cause : new Error(messageOf(cause))
    this.halt()
    this.close().catch(() => {})
    this.options.onFatal?.(error)
  }

  private async shutDown(): Promise<void> {
    this.components.proposals.rejectWaiting(new MetastoreError('server-stopped'))
    if (this.leadsFollowers) await this.components.elections.tryTransfer()
    this.halt()
    const snapshots = [
      this.components.snapshotSender.close(),
      this.components.snapshotReceiver.close(),
    ]
    await this.components.applier.stop()
    await this.components.compactor.stop()
    await this.options.transport?.close()
    await Promise.all(snapshots)
    await this.log.close()
  }

  private get leadsFollowers(): boolean {
    return !this.stopped && this.raft.progress().length > 0
  }

  /**
   * Stops immediately, like a crash, and rejects all pending requests. Must be followed by
   * {@link close}.
   */
  halt(): void {
    if (this.stopped) return
    this.stopped = true
    this.components.loop.stop()
    this.ticker.stop()
    this.components.roles.clear()
    const error = new MetastoreError('server-stopped')
    this.components.proposals.rejectAll(error)
    this.components.reads.rejectAll(error)
    this.components.conditions.rejectAll(error)
    this.components.leaderRequests.close()
  }
}

/** A point-in-time view of a Raft node's state. */
export interface RaftStatus {
  readonly nodeId: MemberId
  readonly term: number
  /** 0n if no leader is known. */
  readonly leaderId: MemberId
  /** `standalone` for a store without Raft; `unknown` for a node that has stopped. */
  readonly state: Role | 'standalone' | 'unknown'
  readonly applied: number
  readonly commit: number
}

/**
 * Calls `onTick` at a regular interval. Each tick schedules the next, so a suspended process sees
 * one late tick instead of a burst, which would look like a lost leader.
 */
export class Ticker {
  #timer: Timer | undefined
  #stopped = false

  constructor(
    private readonly clock: Clock,
    private readonly tickMs: number,
    private readonly onTick: () => void,
  ) {}

  start(): void {
    this.#timer = this.clock.schedule(this.tickMs, () => {
      if (this.#stopped) return
      this.start()
      this.onTick()
    })
  }

  /** Idempotent. */
  stop(): void {
    this.#stopped = true
    this.#timer?.cancel()
  }
}

interface NodeEvents {
  /** Called on a fatal error. */
  readonly onFailure: (cause: unknown) => void
  readonly onRemoved: () => void
}

type CommonOptions = ReturnType<typeof commonOptions>

/** Creates and wires up a node's components. The node starts them. */
class NodeComponents {
  readonly proposals: Proposals
  readonly reads: LinearizableReads
  readonly roles = new RoleListeners()
  readonly conditions: LeaderConditions
  readonly elections: Elections
  readonly health: LeaderHealth
  readonly leaderRequests: LeaderRequests
  readonly snapshotSender: SnapshotSender
  readonly snapshotReceiver: SnapshotReceiver
  readonly compactor: LogCompactor
  readonly membership: Membership
  readonly applier: Applier
  readonly loop: ReadyLoop
  readonly dispatcher: MessageDispatcher

  constructor(
    options: RaftNodeOptions,
    settings: NodeSettings,
    private readonly bootstrapped: BootstrappedNode,
    events: NodeEvents,
  ) {
    const common = commonOptions(options, settings, bootstrapped, events)
    const { memberId, raft, clock, run } = common
    this.proposals = new Proposals({ ...common, encoder: new ProposalEncoder(memberId, run) })
    this.reads = new LinearizableReads(common)
    this.conditions = new LeaderConditions(raft, clock)
    this.snapshotSender = this.createSnapshotSender(common)
    this.snapshotReceiver = this.createSnapshotReceiver(common)
    const oldestNeededIndex = () => this.snapshotSender.oldestNeededIndex
    this.compactor = new LogCompactor({ ...common, oldestNeededIndex })
    this.membership = new Membership(common)
    this.applier = this.createApplier(common)
    const { proposals, reads, roles, conditions, snapshotSender, snapshotReceiver, applier } = this
    const forwardedReads = new ForwardedReads(common)
    const handOver = () => void this.elections.tryTransfer()
    this.health = new LeaderHealth({ ...common, onDiskStalled: handOver })
    this.loop = new ReadyLoop({
      ...{ ...common, proposals, reads, forwardedReads, roles, conditions },
      ...{ snapshotSender, snapshotReceiver, applier },
      onSnapshotInstalled: (snapshot) => this.snapshotInstalled(snapshot),
      onLogReplaced: () => this.membership.snapshotInstalled(),
      onOutOfSpace: handOver,
    })
    this.elections = new Elections({ ...common, conditions, onWork: () => this.loop.schedule() })
    this.leaderRequests = new LeaderRequests({ ...common, conditions, retryMs: settings.tickMs })
    const forwardedProposals = new ForwardedProposals(common)
    this.dispatcher = new MessageDispatcher({
      ...{ ...common, proposals, forwardedProposals, reads, forwardedReads, health: this.health },
    })
  }

  private createSnapshotSender(common: CommonOptions): SnapshotSender {
    return new SnapshotSender({
      ...common,
      applied: () => (this.applier.isIdle ? this.applier.applied : undefined),
      onEnded: () => this.loop.schedule(),
    })
  }

  private createSnapshotReceiver(common: CommonOptions): SnapshotReceiver {
    return new SnapshotReceiver({
      ...common,
      step: (request) => {
        this.loop.guard(() => common.raft.step(request))
        this.loop.schedule()
      },
      onStaged: () => this.loop.schedule(),
    })
  }

  private createApplier(common: CommonOptions): Applier {
    return new Applier({
      ...common,
      proposalOf: (entry) => this.proposals.proposalOf(entry),
      applyConfigurationChanges: (entries) => this.membership.applyChanges(entries),
      onApplied: ({ index, term }) => {
        common.raft.applied(index)
        this.proposals.appliedTo({ index, term })
        this.reads.appliedTo(index)
        this.compactor.afterApply({ index, term })
        this.snapshotSender.startTransfers({ index, term })
        this.loop.guard(() => this.loop.run())
        this.membership.applied()
      },
      onIdle: () => {
        if (this.snapshotReceiver.hasStaged) this.loop.schedule()
      },
    })
  }

  private snapshotInstalled({ index, term }: LogPosition): void {
    this.bootstrapped.raft.applied(index)
    this.applier.reset({ index, term })
    this.reads.appliedTo(index)
    this.proposals.snapshotInstalled(index)
    this.compactor.snapshotInstalled({ index, term })
  }
}

/** Options shared by several components. */
function commonOptions(
  options: RaftNodeOptions,
  settings: NodeSettings,
  bootstrapped: BootstrappedNode,
  events: NodeEvents,
) {
  const { memberId, clock, transport, stateMachine, onDropped, onLeaderChange } = options
  let lastId = 0
  return {
    ...settings,
    ...bootstrapped,
    ...events,
    ...{ memberId, clock, transport, stateMachine, onDropped, onLeaderChange },
    onBackgroundError: options.onBackgroundError ?? (() => {}),
    limits: settings.proposalLimits,
    timeoutMs: settings.requestTimeoutMs,
    /** A random number for this run of the process. */
    run: options.random.below(0x1_0000_0000),
    /** Returns a new id for each ReadIndex round. */
    nextId: () => ++lastId,
  }
}

interface MessageDispatcherOptions {
  readonly memberId: MemberId
  readonly raft: Raft
  readonly proposals: Proposals
  readonly forwardedProposals: ForwardedProposals
  readonly reads: LinearizableReads
  readonly forwardedReads: ForwardedReads
  readonly health: LeaderHealth
  readonly limits: ProposalLimits
  readonly onDropped: RaftNodeOptions['onDropped']
}

/** Validates peer messages and dispatches them to the right component. */
class MessageDispatcher {
  constructor(private readonly options: MessageDispatcherOptions) {}

  receive(message: PeerMessage): void {
    if (this.isFromNonMember(message)) return
    const problem = isNodeMessage(message)
      ? this.handleNodeMessage(message)
      : this.handleRaftMessage(message)
    if (problem !== undefined) this.options.onDropped?.(message, problem)
  }

  /**
   * Responses and node messages from non-members are ignored; they may come from a member that was
   * just removed or added. Raft requests are accepted from any sender.
   */
  private isFromNonMember(message: PeerMessage): boolean {
    const countsForMembers = isNodeMessage(message) || message.type.endsWith('-response')
    return countsForMembers && !isMember(this.options.raft.configuration, message.from)
  }

  /** Returns why the message is invalid, or undefined. */
  private handleNodeMessage(message: NodeMessage): string | undefined {
    const { memberId, raft, proposals, forwardedProposals, reads, forwardedReads } = this.options
    if (message.to !== memberId) return 'addressed to another member'
    if (message.from === memberId) return 'sender and recipient are the same member'
    switch (message.type) {
      case 'proposals':
        return forwardedProposals.receive(message)
      case 'proposals-refused':
        proposals.handleRejection(message)
        return undefined
      case 'read-index-request':
        forwardedReads.start(message)
        return undefined
      case 'read-index-response':
        reads.handleResponse(message, raft.status().applied)
        return undefined
      case 'process-heartbeat':
        return 'process heartbeat sent to a Raft group'
    }
  }

  /** Returns why the message is invalid, or undefined. */
  private handleRaftMessage(message: Message): string | undefined {
    if (message.type === 'snapshot-request') return 'snapshot request without snapshot data'
    const { raft, limits, health } = this.options
    const problem = raft.validate(message)
    if (problem !== undefined) return problem
    if (message.type === 'heartbeat-response') health.heartbeatAcknowledged(message.from)
    const hasEntries = message.type === 'append-request' && message.entries.length > 0
    if (!hasEntries || !isApplyingBehind(raft.logStatus, limits)) raft.step(message)
    return undefined
  }
}
