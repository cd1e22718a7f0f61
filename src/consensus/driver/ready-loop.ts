import type { Clock, Timer } from '../../base/clock.js'
import { hasCode, invariant } from '../../base/errors.js'
import {
  type LogPosition,
  type MemberId,
  type Message,
  noMember,
  type Raft,
  type Ready,
  type SoftState,
} from '../raft/index.js'
import type { LogStorage } from '../wal/log-storage.js'
import { type Applier, isSingleMember } from './applier.js'
import type { LeaderConditions, RoleListeners } from './leadership.js'
import type { RaftNodeOptions } from './options.js'
import type { Proposals } from './proposals.js'
import type { ForwardedReads, LinearizableReads } from './read-index.js'
import type { SnapshotReceiver } from './snapshots/snapshot-receiver.js'
import type { SnapshotSender } from './snapshots/snapshot-sender.js'
import type { Transport } from './transport.js'

interface ReadyLoopOptions {
  readonly memberId: MemberId
  readonly raft: Raft
  readonly log: LogStorage
  readonly transport: Transport | undefined
  readonly clock: Clock
  readonly applier: Applier
  readonly proposals: Proposals
  readonly reads: LinearizableReads
  readonly forwardedReads: ForwardedReads
  readonly roles: RoleListeners
  readonly conditions: LeaderConditions
  readonly snapshotSender: SnapshotSender
  readonly snapshotReceiver: SnapshotReceiver
  readonly onLeaderChange: RaftNodeOptions['onLeaderChange']
  /** Called after the state machine installs a snapshot from the leader. */
  readonly onSnapshotInstalled: (snapshot: LogPosition) => void
  /** Called after `onSnapshotInstalled`, once the log has also been durably replaced. */
  readonly onLogReplaced: () => void
  readonly defer: (callback: () => void) => void
  /** Called when a write failed because the disk is full. */
  readonly onOutOfSpace: () => void
  /** Called on a fatal error. */
  readonly onFailure: (cause: unknown) => void
}

/**
 * Drives Raft: for each Ready, persists its entries, sends its messages and applies its committed
 * entries.
 */
export class ReadyLoop {
  private readonly commitUpdates: CommitUpdateTimer
  private leaderId = noMember
  private scheduled = false
  private running = false
  /** While a snapshot is being installed, no Ready is taken. */
  private installing = false
  private stopped = false

  constructor(private readonly options: ReadyLoopOptions) {
    const { raft, clock } = options
    this.commitUpdates = new CommitUpdateTimer(raft, clock, () => this.schedule())
  }

  /** Runs `step` unless the node has stopped. Any exception is fatal. */
  guard(step: () => void): void {
    if (this.stopped) return
    try {
      step()
    } catch (error) {
      this.options.onFailure(error)
    }
  }

  /**
   * Runs the loop at the end of the event loop turn, so that the turn's proposals share one append
   * and one write.
   */
  schedule(): void {
    if (this.scheduled || this.stopped) return
    this.scheduled = true
    this.options.defer(() => {
      this.scheduled = false
      this.guard(() => this.run())
    })
  }

  /** Processes all pending Readys. */
  run(): void {
    if (this.running || this.installing) return
    const { applier, snapshotReceiver } = this.options
    this.running = true
    try {
      this.processAll()
      while (!this.stopped && !this.installing && applier.isIdle && snapshotReceiver.hasStaged) {
        snapshotReceiver.submitStaged()
        this.processAll()
      }
    } finally {
      this.running = false
    }
  }

  /** Idempotent. */
  stop(): void {
    this.stopped = true
    this.commitUpdates.stop()
  }

  private processAll(): void {
    this.submitWaiting()
    while (!this.stopped && !this.installing && this.options.raft.hasReady()) {
      this.process(this.options.raft.ready())
      this.submitWaiting()
    }
  }

  private submitWaiting(): void {
    const { raft, proposals, reads } = this.options
    if (proposals.hasWaiting) proposals.submit(raft)
    if (reads.hasWaiting) reads.startRound(raft)
  }

  private process(ready: Ready): void {
    const { transport, snapshotSender, snapshotReceiver } = this.options
    const { softState, messages, snapshotTargets, snapshot } = ready
    if (softState !== undefined) this.changeRole(softState)
    if (messages.length > 0) transport?.send(snapshotSender.sendSnapshotsAmong(messages))
    snapshotSender.request(snapshotTargets)
    const install = snapshotReceiver.installerOf(snapshot)
    if (install === undefined) this.storeAndApply(ready)
    else this.install(ready, install)
  }

  private storeAndApply(ready: Ready): void {
    const { reads, forwardedReads, applier } = this.options
    this.store(ready)
    for (const state of ready.readStates) {
      if (!forwardedReads.confirm(state)) reads.confirm(state, applier.applied.index)
    }
    if (ready.committedEntries.length > 0) applier.push(ready.committedEntries)
    this.commitUpdates.readyProcessed(ready.entries.length > 0)
  }

  /** Appends to the log, then sends the messages that depend on the write. */
  private store({ snapshot, hardState, entries, messagesAfterPersist, mustSync }: Ready): void {
    const isEmpty = snapshot === undefined && hardState === undefined && entries.length === 0
    if (isEmpty && messagesAfterPersist.length === 0) return
    const { log, snapshotReceiver, onLogReplaced } = this.options
    const write = { snapshot, entries, hardState, configuration: undefined, mustSync }
    const last = entries.at(-1) ?? snapshot
    const finish = () => {
      this.stored(last, messagesAfterPersist)
      if (snapshot === undefined) return
      snapshotReceiver.installed()
      onLogReplaced()
    }
    log.append(write).then(() => this.guard(finish), this.storeFailed)
  }

  private stored(last: LogPosition | undefined, messages: readonly Message[]): void {
    const { raft, memberId, transport } = this.options
    const others: Message[] = []
    if (last !== undefined) raft.persisted(last.index, last.term)
    for (const message of messages) {
      if (message.to === memberId) raft.step(message)
      else others.push(message)
    }
    if (others.length > 0) transport?.send(others)
    this.run()
  }

  /**
   * After a full disk, the member stores no entries until restarted, but keeps serving reads for as
   * long as it can.
   */
  private readonly storeFailed = (error: unknown): void => {
    const { raft, proposals, onOutOfSpace, onFailure } = this.options
    if (!hasCode(error, 'no-space')) {
      onFailure(error)
      return
    }
    proposals.outOfSpace(error, raft.status().commit, isSingleMember(raft.configuration))
    this.guard(onOutOfSpace)
  }

  /**
   * Installs a snapshot in the state machine, then replaces the log. After a crash between the two
   * steps, recovery finds the log behind the state and replaces it.
   */
  private install(ready: Ready, install: () => Promise<void>): void {
    const { snapshot } = ready
    invariant(snapshot !== undefined, 'the Ready to install has a snapshot')
    this.installing = true
    const finish = () => {
      this.installing = false
      this.options.onSnapshotInstalled(snapshot)
      this.storeAndApply(ready)
      this.run()
    }
    install().then(() => this.guard(finish), this.options.onFailure)
  }

  private changeRole({ role, leaderId }: SoftState): void {
    const { roles, proposals, reads, forwardedReads, raft, conditions } = this.options
    const wasLeader = roles.current === 'leader'
    proposals.leaderChanged(wasLeader)
    if (wasLeader) forwardedReads.leadershipLost()
    if (wasLeader && role !== 'leader') this.options.snapshotSender.leadershipLost()
    reads.leaderChanged()
    const { term } = raft.status()
    roles.change(role, term)
    conditions.check()
    if (leaderId === this.leaderId) return
    this.leaderId = leaderId
    this.options.onLeaderChange?.(leaderId, term)
  }
}

/** Maximum time to wait for new entries to carry the commit index. */
const maxDelayMs = 5

/**
 * Followers normally learn the commit index with the next entries. If none follow soon, this timer
 * sends it separately. Always sending it separately cost 20% of CPU time with one sequential
 * writer.
 */
export class CommitUpdateTimer {
  readonly #raft: Pick<Raft, 'commitUpdateDeferred' | 'sendCommitUpdate'>
  readonly #clock: Clock
  readonly #onDue: () => void
  #timer: Timer | undefined
  #lastAppendMs = Number.NEGATIVE_INFINITY
  #expectsEntries = false
  #stopped = false

  /** `onDue` is called when Raft has messages to send. */
  constructor(
    raft: Pick<Raft, 'commitUpdateDeferred' | 'sendCommitUpdate'>,
    clock: Clock,
    onDue: () => void,
  ) {
    this.#raft = raft
    this.#clock = clock
    this.#onDue = onDue
  }

  /** Called after every Ready. */
  readyProcessed(hadEntries: boolean): void {
    if (this.#stopped) return
    if (hadEntries) {
      const nowMs = this.#clock.nowMs()
      this.#expectsEntries = nowMs - this.#lastAppendMs < maxDelayMs
      this.#lastAppendMs = nowMs
    }
    if (this.#timer === undefined && this.#raft.commitUpdateDeferred) this.#sendOrWait()
  }

  /** Idempotent. */
  stop(): void {
    this.#stopped = true
    this.#timer?.cancel()
    this.#timer = undefined
  }

  /** Waits for more entries only if recent ones arrived in quick succession. */
  #sendOrWait(): void {
    const leftMs = this.#lastAppendMs + maxDelayMs - this.#clock.nowMs()
    if (!this.#expectsEntries || leftMs <= 0) this.#raft.sendCommitUpdate()
    else this.#timer = this.#clock.schedule(leftMs, () => this.#due())
  }

  #due(): void {
    this.#timer = undefined
    if (!this.#raft.commitUpdateDeferred) return
    this.#sendOrWait()
    if (this.#timer === undefined) this.#onDue()
  }
}
