import { hasCode, invariant, type MetastoreError } from '../../base/errors/errors.js'
import {
  type Entry,
  entriesLost,
  type LogPosition,
  type LogStatus,
  type MemberId,
  type Message,
  noMember,
  type Raft,
  type ReadState,
  type Ready,
  type SnapshotMetadata,
  type SoftState,
} from '../raft/index.js'
import type { PeerMessage, Transport } from './transport.js'

/** What differs between the key-value group and a partition. {@link ReadyLoop} orders the calls. */
export interface ReadyHost {
  /** Called before a valid message is passed to Raft. Returns false to drop it. */
  admits(message: Message): boolean
  /** Passes queued requests to Raft. Called before each Ready is taken. */
  submitWaiting?(): void
  /** Passes a received snapshot to Raft, if one is waiting. Called when no Ready is pending. */
  submitSnapshot?(): boolean

  roleChanged(state: SoftState): void
  leaderChanged(leaderId: MemberId, term: number): void
  /** Starts a transfer for each `snapshot-request` and returns the remaining messages. */
  sendSnapshotsAmong(messages: readonly Message[]): readonly PeerMessage[]
  /** Replaces the state. Returns a promise if that is asynchronous. */
  installSnapshot(snapshot: SnapshotMetadata): Promise<void> | undefined
  /** Called once the state is replaced, before the log is. */
  snapshotInstalled(snapshot: SnapshotMetadata): void
  /** Writes the snapshot position, entries and hard state. Writes must complete in order. */
  persist(ready: Ready): Promise<void>
  /** Called once Raft knows that entries are durable, which need not produce a Ready. */
  entriesPersisted?(): void
  /** Called once a snapshot has durably replaced the log. */
  logReplaced?(): void
  confirmReads(states: readonly ReadState[]): void
  /** Applies committed entries, now or later, and reports them to `Raft.applied`. */
  apply(entries: readonly Entry[]): void
  /** Called with the followers that need entries that were compacted. */
  snapshotsNeeded(members: readonly MemberId[]): void
  readyProcessed?(ready: Ready): void

  /** Called with an invalid message, which is dropped. */
  dropped?(message: Message, problem: string): void
  /** Called with a message that shows that the log has lost acknowledged entries. It is dropped. */
  entriesLost?(message: Message): void
  /** Called when a write gave up waiting for disk space. The write is never acknowledged. */
  outOfSpace(error: MetastoreError): void
  /** Called when the group cannot continue. */
  failed(cause: unknown): void
}

interface ReadyLoopOptions {
  readonly memberId: MemberId
  readonly raft: Raft
  readonly transport: Transport | undefined
  readonly scheduler: ReadyScheduler
}

/**
 * Drives one Raft group: for each Ready, sends its messages, persists its entries and applies its
 * committed entries. A process may have thousands, so it holds no timers or closures.
 */
export class ReadyLoop {
  readonly #host: ReadyHost
  readonly #memberId: MemberId
  readonly #raft: Raft
  readonly #transport: Transport | undefined
  readonly #scheduler: ReadyScheduler
  #leaderId = noMember
  #writesStarted = 0
  #lastWriteCompleted = 0
  #scheduled = false
  #running = false
  /** While a snapshot is being installed, no Ready is taken. */
  #installing = false
  #stopped = false

  constructor(host: ReadyHost, { memberId, raft, transport, scheduler }: ReadyLoopOptions) {
    this.#host = host
    this.#memberId = memberId
    this.#raft = raft
    this.#transport = transport
    this.#scheduler = scheduler
  }

  /** Runs `step` unless the loop has stopped. Any exception is fatal. */
  guard(step: () => void): void {
    if (this.#stopped) return
    try {
      step()
    } catch (error) {
      this.#host.failed(error)
    }
  }

  /** Passes a peer's message to Raft. Returns false if it was dropped. */
  step(message: Message): boolean {
    const problem = this.#raft.validate(message)
    if (problem === entriesLost) this.#host.entriesLost?.(message)
    else if (problem !== undefined) this.#host.dropped?.(message, problem)
    if (problem !== undefined || !this.#host.admits(message)) return false
    this.#raft.step(message)
    return true
  }

  /**
   * Runs the loop at the end of the event loop turn, so that the turn's proposals share one append
   * and one write.
   */
  schedule(): void {
    if (this.#scheduled || this.#stopped) return
    this.#scheduled = true
    this.#scheduler.add(this)
  }

  /** Called by the scheduler. */
  runScheduled(): void {
    this.#scheduled = false
    this.run()
  }

  /** Processes all pending Readys. Any exception is fatal. */
  run(): void {
    if (this.#running || !this.#isActive) return
    this.#running = true
    try {
      do this.#processAll()
      while (this.#isActive && this.#host.submitSnapshot?.())
    } catch (error) {
      this.#host.failed(error)
    } finally {
      this.#running = false
    }
  }

  /** Handles a failed write. A full disk is survivable; any other error is fatal. */
  storageFailed(error: unknown): void {
    if (hasCode(error, 'no-space')) this.#host.outOfSpace(error)
    else this.#host.failed(error)
  }

  /** Idempotent. */
  stop(): void {
    this.#stopped = true
  }

  get #isActive(): boolean {
    return !this.#stopped && !this.#installing
  }

  #processAll(): void {
    this.#host.submitWaiting?.()
    while (this.#isActive && this.#raft.hasReady()) {
      this.#process(this.#raft.ready())
      this.#host.submitWaiting?.()
    }
  }

  #process(ready: Ready): void {
    assertReady(ready, this.#raft.logStatus)
    const { softState, messages, snapshot } = ready
    if (softState !== undefined) this.#changeRole(softState)
    if (messages.length > 0) this.#transport?.send(this.#host.sendSnapshotsAmong(messages))
    if (snapshot === undefined) this.#persistAndApply(ready)
    else this.#install(ready, snapshot)
  }

  #changeRole(state: SoftState): void {
    this.#host.roleChanged(state)
    if (state.leaderId === this.#leaderId) return
    this.#leaderId = state.leaderId
    this.#host.leaderChanged(state.leaderId, this.#raft.term)
  }

  /** Replaces the state before the log, so that a crash never leaves the log ahead of the state. */
  #install(ready: Ready, snapshot: SnapshotMetadata): void {
    const finish = () => {
      this.#installing = false
      this.#raft.applied(snapshot.index)
      this.#host.snapshotInstalled(snapshot)
      this.#persistAndApply(ready)
      this.run()
    }
    invariant(!this.#installing, 'one snapshot is installed at a time')
    this.#installing = true
    const installing = this.#host.installSnapshot(snapshot)
    if (installing === undefined) finish()
    else {
      installing.then(
        () => this.guard(finish),
        (error) => this.#host.failed(error),
      )
    }
  }

  #persistAndApply(ready: Ready): void {
    const { readStates, committedEntries, snapshotTargets } = ready
    this.#persist(ready)
    if (readStates.length > 0) this.#host.confirmReads(readStates)
    if (committedEntries.length > 0) this.#host.apply(committedEntries)
    // A snapshot captured now is sent with the next Ready, before that one's entries are applied.
    if (snapshotTargets.length > 0) this.#host.snapshotsNeeded(snapshotTargets)
    this.#host.readyProcessed?.(ready)
  }

  /** Appends to the log, then sends the messages that depend on the write. */
  #persist(ready: Ready): void {
    const { snapshot, hardState, entries, messagesAfterPersist } = ready
    const last = entries.at(-1) ?? snapshot
    if (last === undefined && hardState === undefined && messagesAfterPersist.length === 0) return
    const write = ++this.#writesStarted
    const finish = () => {
      invariant(write > this.#lastWriteCompleted, 'writes complete in the order they were started')
      this.#lastWriteCompleted = write
      this.#persisted(last, messagesAfterPersist)
      if (snapshot !== undefined) this.#host.logReplaced?.()
    }
    this.#host.persist(ready).then(
      () => this.guard(finish),
      (error) => this.storageFailed(error),
    )
  }

  #persisted(last: LogPosition | undefined, messages: readonly Message[]): void {
    const others: Message[] = []
    if (last !== undefined) {
      this.#raft.persisted(last.index, last.term)
      this.#host.entriesPersisted?.()
    }
    for (const message of messages) {
      if (message.to === this.#memberId) this.#raft.step(message)
      else others.push(message)
    }
    if (others.length === 0) this.run()
    else {
      this.#transport?.send(others)
      // The transport writes after this callback, so applying an early commit now would delay the leader.
      this.schedule()
    }
  }
}

/** Checks what the loop relies on, independently of the core that produced it. */
function assertReady(ready: Ready, log: LogStatus): void {
  const { snapshot, entries, committedEntries, messages } = ready
  const lastWritten = entries.at(-1) ?? snapshot
  const lastCommitted = committedEntries.at(-1)
  invariant(log.applied <= log.commit, 'only committed entries have been applied')
  if (lastWritten !== undefined) {
    invariant(lastWritten.index === log.lastIndex, 'a write reaches the end of the log')
  }
  if (lastCommitted !== undefined) {
    invariant(snapshot === undefined, 'no entries are applied together with a snapshot')
    invariant(lastCommitted.index <= log.commit, 'only committed entries are applied')
    invariant(lastCommitted.index <= log.stable, 'only durable entries are applied')
  }
  for (const { type } of messages) {
    const isPromise =
      type === 'append-response' || type === 'vote-response' || type === 'vote-request'
    invariant(!isPromise, 'votes and acknowledgements wait for the write')
  }
}

/** Runs all scheduled loops in one deferred callback, so that they can share a write. */
export class ReadyScheduler {
  readonly #defer: (callback: () => void) => void
  #loops: ReadyLoop[] = []

  constructor(defer: (callback: () => void) => void) {
    this.#defer = defer
  }

  add(loop: ReadyLoop): void {
    if (this.#loops.push(loop) === 1) this.#defer(this.#runAll)
  }

  readonly #runAll = (): void => {
    const loops = this.#loops
    this.#loops = []
    for (const loop of loops) loop.runScheduled()
  }
}
