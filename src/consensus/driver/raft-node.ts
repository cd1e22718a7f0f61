import { unguarded } from '../../base/disk/disk-guard.js'
import { invariant, MetastoreError, messageOf } from '../../base/errors/errors.js'
import { isError } from '../../base/runtime/realm.js'
import type { Clock, Timer } from '../../base/time/clock.js'
import {
  type Configuration,
  type MemberChange,
  type MemberId,
  type MemberProgress,
  noMember,
  type Raft,
  type Role,
} from '../raft/index.js'
import type { CommittedReader, LogStorage } from '../wal/log-storage.js'
import type { WriteStall } from '../wal/write-stall.js'
import { type BootstrappedNode, bootstrap } from './bootstrap.js'
import type { RequestHandler } from './leader/leader-requests.js'
import type { RoleListener } from './leader/leadership.js'
import { NodeComponents } from './node-components.js'
import {
  type NodeSettings,
  type ProposeOptions,
  type RaftNodeOptions,
  type ReadIndexOptions,
  settingsOf,
  type WaitOptions,
} from './options.js'
import {
  type Envelope,
  payloadOf,
  proposalDataOf,
  proposalIdBytes,
  proposalIdOf,
} from './proposals/envelope.js'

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
    node.#start()
    return node
  }

  readonly #raft: Raft
  readonly #log: LogStorage
  readonly #stall: WriteStall
  readonly #components: NodeComponents
  readonly #ticker: Ticker
  #stopped = false
  #closing: Promise<void> | undefined
  readonly #options: RaftNodeOptions

  private constructor(
    options: RaftNodeOptions,
    settings: NodeSettings,
    bootstrapped: BootstrappedNode,
  ) {
    this.#options = options
    this.#raft = bootstrapped.raft
    this.#log = bootstrapped.log
    this.#stall = bootstrapped.stall
    let lastId = 0
    this.#components = new NodeComponents({
      ...options,
      ...settings,
      ...bootstrapped,
      space: options.storage?.space ?? unguarded,
      transport: options.transport,
      limits: settings.proposalLimits,
      timeoutMs: settings.requestTimeoutMs,
      run: options.random.below(0x1_0000_0000),
      nextId: () => ++lastId,
      onWork: () => this.#components.loop.schedule(),
      onFailure: (cause) => this.#fail(cause),
      onRemoved: () => this.stopAfterRemoval(),
    })
    const { loop } = this.#components
    this.#ticker = new Ticker(options.clock, settings.tickMs, () => loop.guard(() => this.#tick()))
  }

  /**
   * Proposes an entry. All changes to the replicated state go through this method. Resolves with
   * the state machine's response once the entry is committed and applied locally. The payload must
   * not be empty. The node takes ownership of the envelope. While too many writes are in flight,
   * proposals take turns by client.
   *
   * Rejects with the state machine's error, or with `no-leader`, `not-leader`, `leader-changed`,
   * `leader-failed`, `too-many-requests`, `request-timed-out`, `request-canceled`, `no-space` or
   * `server-stopped`.
   */
  propose(envelope: Envelope, attachment: unknown, options: ProposeOptions = {}): Promise<unknown> {
    invariant(envelope.bytes.length > proposalIdBytes, 'a proposal has a payload')
    if (this.#closing !== undefined) return Promise.reject(new MetastoreError('server-stopped'))
    const result = this.#components.proposals.add(envelope, attachment, options)
    this.#components.loop.schedule()
    return result
  }

  /**
   * Resolves once this member has applied every write acknowledged before the call, so that a
   * subsequent read is linearizable. Rejects with `no-leader` if a full disk prevents that.
   */
  readIndex(options: ReadIndexOptions = {}): Promise<void> {
    if (this.#closing !== undefined) return Promise.reject(new MetastoreError('server-stopped'))
    const result = this.#components.reads.add(options)
    this.#components.loop.schedule()
    return result
  }

  /**
   * Like {@link readIndex}, but resolves once those writes are committed here, even if a long entry
   * keeps them from being applied.
   */
  confirmCommit(options: ReadIndexOptions = {}): Promise<void> {
    if (this.#closing !== undefined) return Promise.reject(new MetastoreError('server-stopped'))
    const result = this.#components.commitReads.add(options)
    this.#components.loop.schedule()
    return result
  }

  /**
   * A number that changes before Raft starts to confirm a waiting read. Until it does, the result of
   * {@link readIndex} or {@link confirmCommit} also holds for requests that arrived after that call.
   */
  readBatch(): number {
    return this.#components.readBatch
  }

  /** The committed entries after `appliedIndex`, which must be at least the applied index. */
  committedAfter(appliedIndex: number): { readonly index: number; readonly payload: Buffer }[] {
    const { commit } = this.#raft.logStatus
    return this.#raft
      .entriesAfter(appliedIndex)
      .filter(({ index }) => index <= commit)
      .map((entry) => ({ index: entry.index, payload: payloadOf(proposalDataOf(entry)) }))
  }

  /**
   * Returns a reader of the entries after the applied `index` from the WAL, with their payloads as
   * data. Returns undefined if they have been removed.
   */
  readPayloadsAfter(index: number): CommittedReader | undefined {
    const reader = this.#log.readAfter(index)
    if (reader === undefined) return undefined
    return {
      read: async (applied) => {
        const read = await reader.read(applied)
        if (read === undefined) return undefined
        const entries = read.entries.map((each) => ({
          ...each,
          data: payloadOf(proposalDataOf(each)),
        }))
        return { ...read, entries }
      },
    }
  }

  /** The last index that is both committed and durable on this member. */
  get durableCommit(): number {
    const { commit, stable } = this.#raft.logStatus
    return Math.min(commit, stable)
  }

  /**
   * Transfers leadership to another voter and resolves once it is the leader. Proposals wait during
   * the transfer.
   *
   * Rejects with `not-leader`, `bad-leader-transferee`, `leader-changed` if a third member is
   * elected, `request-timed-out`, `server-stopped`, or the signal's reason.
   */
  async transferLeadership(to: MemberId, options: WaitOptions = {}): Promise<void> {
    if (this.#closing !== undefined) throw new MetastoreError('server-stopped')
    await this.#components.elections.transfer(to, options)
  }

  /**
   * Resolves once a leader is known. Rejects with `no-leader` one election timeout after the last
   * one was lost, or at once if there has been none; with `server-stopped`; or with the signal's reason.
   */
  untilElected(options: Pick<WaitOptions, 'signal'> = {}): Promise<void> {
    return this.#components.elections.untilElected(options.signal)
  }

  /**
   * Sends a request to the leader, which may be this member, and resolves with the response. The
   * request is resent if the leader changes, so it may be handled more than once.
   *
   * Rejects with the handler's error, `no-leader` if none is elected in time, `request-timed-out`,
   * `server-stopped`, or the signal's reason.
   */
  forwardToLeader(request: Buffer, options: WaitOptions = {}): Promise<Buffer> {
    return this.#components.leaderRequests.forward(request, options)
  }

  /**
   * Sets the handler for requests forwarded to this leader. Without one, they are rejected with
   * `not-leader`.
   */
  onForwardedRequest(handler: RequestHandler): void {
    this.#components.leaderRequests.setHandler(handler)
  }

  /** The node's current state. The term and leader are never guessed. */
  status(): RaftStatus {
    const { memberId: nodeId } = this.#options
    if (this.#stopped) {
      return { nodeId, term: 0, leaderId: noMember, state: 'unknown', applied: 0, commit: 0 }
    }
    const { term, leaderId, role, applied, commit } = this.#raft.status()
    return { nodeId, term, leaderId, state: role, applied, commit }
  }

  /** The current term. */
  get term(): number {
    return this.#stopped ? 0 : this.#raft.term
  }

  /** A clock that stops while this member is the leader but has no quorum or a stalled disk. */
  get servingClock(): Clock {
    return this.#components.health.clock
  }

  /** Whether this member takes no proposals and stores no entries, because its disk is full. */
  get isOutOfSpace(): boolean {
    return !this.#stopped && this.#components.spaceError !== undefined
  }

  /** Index of the last local log entry, committed or not. */
  get lastIndex(): number {
    return this.#raft.logStatus.lastIndex
  }

  get lastTerm(): number {
    return this.#raft.lastTerm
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
    if (this.#closing !== undefined) return Promise.reject(new MetastoreError('server-stopped'))
    const { proposals, loop } = this.#components
    const result = proposals.addChange(this.#raft, changes, envelope, attachment, options)
    loop.schedule()
    return result
  }

  /** Replication progress of the other members. Empty unless this member is the leader. */
  get followers(): readonly MemberProgress[] {
    return this.#stopped ? [] : this.#raft.progress()
  }

  /** The group's membership as of the last locally applied entry. */
  get configuration(): Configuration {
    return this.#components.membership.configuration
  }

  /**
   * Whether another member is known to have stored or proposed entries. Considers only the
   * follower's progress (on the leader) and the unapplied proposals in the log.
   */
  hasParticipated(id: MemberId): boolean {
    const raft = this.#raft
    if (raft.progress().some((other) => other.id === id && other.match > 0)) return true
    return raft.entriesAfter(raft.logStatus.applied).some(({ kind, data }) => {
      return kind === 'normal' && proposalIdOf(data)?.memberId === id
    })
  }

  /** Counts of pending proposals, and of those that failed for lack of a leader or timed out. */
  get proposalCounts(): { readonly pending: number; readonly failed: number } {
    const { count, failedCount } = this.#components.proposals
    return { pending: count, failed: failedCount }
  }

  /**
   * Calls `listener` with the current role and on every change. Returns a function that removes it.
   */
  onRoleChange(listener: RoleListener): () => void {
    const end = this.#components.roles.add(listener)
    if (!this.#stopped) listener(this.#components.roles.current, this.#raft.status().term)
    return end
  }

  /**
   * Stops accepting requests, transfers leadership (waiting at most one election timeout), rejects
   * pending requests with `server-stopped`, and closes the log. Idempotent.
   */
  close(): Promise<void> {
    this.#closing ??= this.#shutDown()
    return this.#closing
  }

  #start(): void {
    const { loop, elections, leaderRequests, snapshotReceiver } = this.#components
    this.#options.transport?.start({
      receive: (message) => {
        loop.guard(() => this.#components.receive(message))
        loop.schedule()
      },
      connected: (peer) => loop.guard(() => this.#components.connected(peer)),
      refused: (peer) => loop.guard(() => elections.peerDown(peer)),
      receiveSnapshot: (...snapshot) => snapshotReceiver.receive(...snapshot),
      handleRequest: (from, request, signal) => leaderRequests.handle(from, request, signal),
    })
    this.#ticker.start()
    loop.guard(() => {
      elections.start()
      loop.run()
    })
  }

  #tick(): void {
    const nowMs = this.#options.clock.nowMs()
    this.#components.proposals.expire(nowMs)
    const { commit } = this.#raft.logStatus
    this.#components.checkSpace()
    this.#components.reads.tick(nowMs, commit)
    this.#components.commitReads.tick(nowMs, commit)
    this.#raft.tick()
    this.#components.elections.tick()
    this.#components.health.tick()
    this.#components.logSender.tick(nowMs)
    this.#components.snapshotSender.tick(nowMs)
    this.#components.snapshotReceiver.tick(nowMs)
    const { applier, compactor } = this.#components
    compactor.tick(nowMs, applier.isIdle ? applier.applied : undefined)
    this.#components.conditions.check()
    this.#components.loop.run()
  }

  /**
   * Stops this node once its member has been removed from the cluster.
   * @internal
   */
  stopAfterRemoval(): void {
    if (this.#stopped) return
    this.halt()
    this.close().catch(() => {})
    this.#options.onRemoved?.()
  }

  #fail(cause: unknown): void {
    if (this.#stopped) return
    const error = isError(cause) ? cause : new Error(messageOf(cause))
    this.halt()
    this.close().catch(() => {})
    this.#options.onFatal?.(error)
  }

  async #shutDown(): Promise<void> {
    this.#components.proposals.rejectWaiting(new MetastoreError('server-stopped'))
    if (this.#leadsFollowers) await this.#components.elections.tryTransfer()
    this.halt()
    const { logSender, snapshotSender, snapshotReceiver } = this.#components
    const transfers = [logSender.close(), snapshotSender.close(), snapshotReceiver.close()]
    await this.#components.applier.stop()
    await this.#components.compactor.stop()
    await this.#options.transport?.close()
    await Promise.all(transfers)
    await this.#log.close()
  }

  get #leadsFollowers(): boolean {
    return !this.#stopped && this.#raft.progress().length > 0
  }

  /**
   * Stops immediately, like a crash, and rejects all pending requests. Must be followed by
   * {@link close}.
   */
  halt(): void {
    if (this.#stopped) return
    this.#stopped = true
    this.#components.loop.stop()
    this.#components.commitUpdates.stop()
    this.#components.elections.stop()
    this.#ticker.stop()
    this.#stall.close()
    this.#components.roles.clear()
    const error = new MetastoreError('server-stopped')
    this.#components.proposals.rejectAll(error)
    this.#components.reads.rejectAll(error)
    this.#components.commitReads.rejectAll(error)
    this.#components.conditions.rejectAll(error)
    this.#components.leaderRequests.close()
  }
}

/** A point-in-time view of a Raft node's state. */
export interface RaftStatus {
  readonly nodeId: MemberId
  readonly term: number
  /** 0n if no leader is known. */
  readonly leaderId: MemberId
  /** `unknown` for a node that has stopped. `standalone` is never returned. */
  readonly state: Role | 'standalone' | 'unknown'
  readonly applied: number
  readonly commit: number
}

/**
 * Calls `onTick` at a regular interval. Each tick schedules the next, so a suspended process sees
 * one late tick instead of a burst, which would look like a lost leader.
 */
export class Ticker {
  readonly #clock: Clock
  readonly #tickMs: number
  readonly #onTick: () => void
  #timer: Timer | undefined
  #stopped = false

  constructor(clock: Clock, tickMs: number, onTick: () => void) {
    this.#clock = clock
    this.#tickMs = tickMs
    this.#onTick = onTick
  }

  start(): void {
    this.#timer = this.#clock.schedule(this.#tickMs, () => {
      if (this.#stopped) return
      this.start()
      this.#onTick()
    })
  }

  /** Idempotent. */
  stop(): void {
    this.#stopped = true
    this.#timer?.cancel()
  }
}
