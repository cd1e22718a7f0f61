import type { Caller } from '../base/caller.js'
import { asBuffer } from '../base/encoding/bytes.js'
import { invariant, MetastoreError, messageOf } from '../base/errors/errors.js'
import { isPromise } from '../base/runtime/realm.js'
import type { RequestTiming } from '../base/time/request-timing.js'
import { isOlder } from '../base/version.js'
import type {
  AppliedEntry,
  RaftNode,
  RestoredState,
  SnapshotCapture,
  SnapshotSource,
  StateMachine,
} from '../consensus/driver/index.js'
import { type AlarmMember, Command, ResponseHeader } from '../wire/index.js'
import type { EngineReplacement, ReplaceableEngine } from './engine/engine.js'
import type { AppliedLog } from './maintenance/applied-log.js'
import {
  type ApplyOutcome,
  AuthorizedReads,
  type CommandResponse,
  type Compaction,
  KeyValueState,
  type KeyValueStateOptions,
  kindOf,
  type ReadMethod,
  type ReceivedState,
  snapshotMetadataRow,
  specOf,
  thisRelease,
} from './mvcc/index.js'
import type { OperationCounts } from './operation-counts.js'

/**
 * Small entries can copy or return large values, and the log may hold thousands of them. After this
 * many such bytes, apply waits for the disk and hands the responses over.
 */
const maxHeldBytes = 8 * 1024 * 1024

/** Data attached to a local proposal. */
export interface Proposed {
  /** Avoids decoding the entry. */
  readonly command: Command
  readonly timing: RequestTiming | undefined
  /** Returns the outcome of another attempt, or undefined if the rejection is final. */
  retryAfter?(rejection: MetastoreError): Promise<unknown> | undefined
}

interface Applied {
  readonly entry: AppliedEntry
  readonly outcome: ApplyOutcome | undefined
}

/** A partially applied entry. It remains so if applying fails. */
interface PausedEntry {
  readonly ended: Promise<void>
  /** Run once the entry's changes are visible. */
  readonly reads: (() => void)[]
}

/**
 * The WAL keeps an entry until the engine is durable up to it. The engine hurries only for the size
 * of its rows, which large entries that change little never reach.
 */
const maxUnflushedLogBytes = 16 * 1024 * 1024

/** Calls its listeners in the order in which they were added. None is ever replaced. */
class Hook<First = void, Second = void> {
  readonly #listeners: ((first: First, second: Second) => void)[] = []

  add(listener: (first: First, second: Second) => void): void {
    this.#listeners.push(listener)
  }

  emit(first: First, second: Second): void {
    for (const listener of this.#listeners) listener(first, second)
  }
}

/**
 * The Raft state machine. Applies committed commands to the key-value state and, once the changes
 * are visible, delivers events to watchers and responses to waiting callers.
 */
export class ReplicatedState implements StateMachine {
  readonly persistence: 'on-disk' | 'in-memory'
  readonly #engine: ReplaceableEngine
  readonly #options: KeyValueStateOptions
  readonly #state: KeyValueState
  #counts: OperationCounts | undefined
  #log: AppliedLog | undefined
  readonly #responses = new Hook<CommandResponse>()
  readonly #events = new Hook<ApplyOutcome>()
  readonly #restoring = new Hook()
  readonly #restored = new Hook()
  readonly #raised = new Hook()
  readonly #compacted = new Hook()
  readonly #compactions = new Hook<Compaction, number>()
  readonly #alarmChanges = new Hook<readonly AlarmMember[]>()
  readonly #memberChanges = new Hook()
  readonly #topicChanges = new Hook()
  readonly #durable = new Hook<number>()
  #compactedRevision: number
  #membersChanged = false
  #unflushedLogBytes = 0
  /** Copied since apply last waited for the disk. */
  #copiedBytes = 0
  #pausedEntry: PausedEntry | undefined
  /** The alarms last reported to the listeners. */
  #alarms: readonly unknown[] = []

  private constructor(
    engine: ReplaceableEngine,
    state: KeyValueState,
    options: KeyValueStateOptions,
  ) {
    this.#engine = engine
    this.#options = options
    this.#state = state
    this.#compactedRevision = state.compactedRevision
    state.onReadEnd(() => this.#readEnded())
    this.persistence = engine.kind === 'level' ? 'on-disk' : 'in-memory'
  }

  static async open(
    engine: ReplaceableEngine,
    options: KeyValueStateOptions = {},
  ): Promise<ReplicatedState> {
    return new ReplicatedState(engine, await KeyValueState.open(engine, options), options)
  }

  /** To read keys, use {@link readsOf}, which checks the caller's permissions. */
  get keyValues(): Omit<KeyValueState, ReadMethod> {
    return this.#state
  }

  /**
   * Returns a reader that enforces the permissions of `caller`. Do not hold it across an `await`,
   * because authentication may be enabled in between.
   */
  readsOf(caller: Caller): Pick<KeyValueState, ReadMethod> {
    const state = this.#state
    return state.auth.isEnabled ? new AuthorizedReads(state, caller) : state
  }

  /**
   * Runs `read` when no entry is partially applied. Needed for the keys attached to a lease, which
   * cannot be read at a revision.
   * @throws any error from `read`, or from an entry that failed to apply
   */
  async betweenEntries<Result>(read: () => Result): Promise<Result> {
    const paused = this.#pausedEntry
    if (paused === undefined) return read()
    return new Promise((resolve, reject) => {
      // Recurse, so that an error from `read` rejects this promise instead of interrupting `apply`.
      paused.reads.push(() => resolve(this.betweenEntries(read)))
      paused.ended.catch(reject)
    })
  }

  /** Identifies the entry that is partially applied, if any. */
  get partialEntry(): object | undefined {
    return this.#pausedEntry
  }

  /** Reports all subsequently applied commands to `counts`. Call at most once. */
  countIn(counts: OperationCounts): void {
    invariant(this.#counts === undefined, 'applied commands are already being counted')
    this.#counts = counts
  }

  /** Appends all subsequently applied entries to `log`. Call at most once. */
  recordIn(log: AppliedLog): void {
    invariant(this.#log === undefined, 'applied entries are already being recorded')
    this.#log = log
    const restart = () => {
      const { appliedIndex: index, appliedTerm: term, revision, lastTimeMs } = this.#state
      log.restart({ index, term, revision, timeMs: lastTimeMs })
    }
    restart()
    this.#restored.add(restart)
  }

  /**
   * Adds a listener that is called with each response before it is delivered to a local caller.
   */
  onResponses(complete: (response: CommandResponse) => void): void {
    this.#responses.add(complete)
  }

  /** Adds a listener that receives each revision's events when they become visible. */
  onEvents(publish: (outcome: ApplyOutcome) => void): void {
    this.#events.add(publish)
  }

  /** Adds a listener that is called before a snapshot is read into a second copy of the state. */
  onRestoring(listener: () => void): void {
    this.#restoring.add(listener)
  }

  /**
   * Adds a listener that is called after a snapshot replaces the state. No events are emitted for
   * those changes.
   */
  onRestored(restored: () => void): void {
    this.#restored.add(restored)
  }

  /** Adds a listener that is called after revisions were skipped, which emits no events. */
  onRaised(listener: () => void): void {
    this.#raised.add(listener)
  }

  /**
   * Adds a listener that is called immediately, and whenever there may be compacted rows to
   * remove: after a compaction, a snapshot, or a read that pinned such rows.
   */
  onCompacted(listener: () => void): void {
    this.#compacted.add(listener)
    listener()
  }

  /** Adds a listener that receives each compaction and its log index when it becomes visible. */
  onCompaction(listener: (compaction: Compaction, index: number) => void): void {
    this.#compactions.add(listener)
  }

  /**
   * Adds a listener that receives the active alarms: immediately if there are any, and on every
   * change.
   */
  onAlarms(listener: (alarms: readonly AlarmMember[]) => void): void {
    this.#notifyAlarms()
    this.#alarmChanges.add(listener)
    if (this.#alarms.length > 0) listener(this.#state.alarms.list())
  }

  /** Adds a listener that is called when member records change. */
  onMembers(listener: () => void): void {
    this.#memberChanges.add(listener)
  }

  /** Adds a listener that is called when topic metadata may have changed. */
  onTopics(listener: () => void): void {
    this.#topicChanges.add(listener)
  }

  get appliedIndex(): number {
    return this.#state.appliedIndex
  }

  get durableIndex(): number {
    return this.#engine.durablePosition
  }

  get localOnlyIndex(): number | undefined {
    return this.#state.gaps.latest?.index
  }

  get sizeBytes(): number | undefined {
    return this.persistence === 'in-memory' ? this.#engine.sizes().totalBytes : undefined
  }

  get snapshotMetadata(): Buffer | undefined {
    return this.#engine.get(snapshotMetadataRow)
  }

  onDurable(listener: (index: number) => void): void {
    this.#durable.add(listener)
    this.#engine.onDurable((index) => {
      this.#unflushedLogBytes = 0
      this.#durable.emit(index)
    })
  }

  get revision(): number {
    return this.#state.revision
  }

  get compactedRevision(): number {
    return this.#state.compactedRevision
  }

  apply(entries: readonly AppliedEntry[]): void | Promise<void> {
    const applied: Applied[] = []
    let done = 0
    let hasGrant = false
    let responseBytes = 0
    this.#counts?.applying()
    for (const entry of entries) {
      if (this.#copiedBytes > maxHeldBytes || responseBytes > maxHeldBytes) {
        this.#finish(applied)
        return this.#makeRoom().then(() => this.apply(entries.slice(done)))
      }
      const command = commandOf(entry)
      const spec = command && specOf(command)
      // A lease's time is running, so the response to its grant must not wait for a long entry.
      if (hasGrant && spec?.applyInSteps !== undefined) {
        this.#finish(applied.splice(0))
        hasGrant = false
      }
      hasGrant ||= spec?.startsLease === true
      const isAwaited = entry.attachment !== undefined
      const outcome = this.#state.apply(entry.index, entry.term, command, isAwaited)
      done++
      if (isPromise(outcome)) {
        return this.#applyRest(applied, entry, command, outcome, entries.slice(done))
      }
      this.#commandApplied(command, outcome, entry)
      applied.push({ entry, outcome })
      responseBytes += outcome?.responseBytes ?? 0
      // Permission changes take effect immediately, so earlier changes must become visible now: a
      // later entry may yield to readers before it completes.
      if (spec?.commitsAtOnce === true) this.#finish(applied.splice(0))
    }
    this.#finish(applied)
  }

  async #makeRoom(): Promise<void> {
    await this.#options.pause?.()
    if (this.#copiedBytes <= maxHeldBytes) return
    this.#copiedBytes = 0
    await this.#state.drained()
  }

  async #applyRest(
    applied: Applied[],
    waiting: AppliedEntry,
    command: Command | undefined,
    pending: Promise<ApplyOutcome>,
    rest: readonly AppliedEntry[],
  ): Promise<void> {
    const reads: (() => void)[] = []
    const ended = pending.then((outcome) => {
      this.#commandApplied(command, outcome, waiting)
      applied.push({ entry: waiting, outcome })
      this.#finish(applied)
      this.#pausedEntry = undefined
      for (const read of reads) read()
    })
    this.#pausedEntry = { ended, reads }
    if (this.#membersChanged && this.#log !== undefined) this.#log.membershipKnown = ended
    await ended
    await this.apply(rest)
  }

  #commandApplied(
    command: Command | undefined,
    outcome: ApplyOutcome | undefined,
    entry: AppliedEntry,
  ): void {
    this.#counts?.applied(command, outcome, timingOf(entry))
    this.#copiedBytes += outcome?.copiedBytes ?? 0
    const log = this.#log
    const standIn = log?.standIns.next(entry.payload, command, outcome)
    log?.append(entry.term, entry.payload, outcome?.revision, this.#state.lastTimeMs, standIn)
    this.#unflushedLogBytes += entry.payload.length
    if (command === undefined) return
    const spec = specOf(command)
    if (log !== undefined && spec.changesLeasesOrAuth === true) {
      if (!(outcome?.response instanceof MetastoreError)) log.lastChangeIndex = entry.index
    }
    if (spec.changesMembers === true) this.#membersChanged = true
    if (command.header?.keepsTopics === true) this.#topicChanges.emit()
  }

  /**
   * Commits the changes, publishes events and then responds, so that a caller can always read its
   * own write.
   */
  #finish(applied: readonly Applied[]): void {
    const { gaps } = this.#state
    this.#state.commit()
    if (this.#unflushedLogBytes >= maxUnflushedLogBytes) this.#flush()
    this.#counts?.visible()
    for (const { outcome } of applied) {
      if (outcome !== undefined && outcome.eventCount > 0) this.#events.emit(outcome)
    }
    if (this.#state.gaps !== gaps) this.#raised.emit()
    for (const { entry, outcome } of applied) {
      if (outcome === undefined) continue
      const { response, compaction } = outcome
      if (compaction !== undefined) this.#compactions.emit(compaction, entry.index)
      if (response instanceof MetastoreError) {
        rejectOrRetry(entry, response)
        continue
      }
      if (entry.attachment !== undefined) this.#responses.emit(response)
      entry.respond(response)
    }
    this.#options.responseRoom?.handOver()
    this.#notifyAlarms()
    if (this.#membersChanged) {
      this.#membersChanged = false
      this.#memberChanges.emit()
    }
    if (this.#state.compactedRevision === this.#compactedRevision) return
    this.#compactedRevision = this.#state.compactedRevision
    this.#compacted.emit()
  }

  #flush(): void {
    this.#unflushedLogBytes = 0
    // The engine reports its own failure.
    this.#engine.flush().catch(() => {})
  }

  #readEnded(): void {
    if (this.#state.canSweep) this.#compacted.emit()
  }

  #notifyAlarms(): void {
    const { alarms } = this.#state
    if (alarms.all === this.#alarms || alarms.all.length + this.#alarms.length === 0) return
    this.#alarms = alarms.all
    this.#alarmChanges.emit(alarms.list())
  }

  validate(payload: Buffer): string | undefined {
    let command: Command
    try {
      command = Command.decode(payload)
    } catch (error) {
      return messageOf(error)
    }
    if (kindOf(command) === undefined) return 'command is unknown to this version of metastore'
    if (specOf(command).needsConfigurationChange === true) {
      return 'member records cannot change without a Raft configuration change'
    }
    const required = command.header?.requiredVersion ?? ''
    const { version } = this.#options.release ?? thisRelease
    const isTooNew = required !== '' && isOlder(version, required)
    return isTooNew ? `command requires metastore ${required} or later` : undefined
  }

  capture(): SnapshotCapture {
    return { index: this.#state.appliedIndex, ...this.#state.captureRows() }
  }

  async restore(source: SnapshotSource): Promise<RestoredState> {
    this.#restoring.emit()
    const replacement = await this.#engine.replacement()
    try {
      const received = await this.#state.receive(replacement, source)
      this.#check(received, source)
      return {
        install: () => this.#install(replacement, received),
        discard: () => replacement.discard(),
      }
    } catch (error) {
      await replacement.discard()
      throw error
    }
  }

  #check({ applied }: ReceivedState, source: SnapshotSource): void {
    const { appliedIndex, revision } = applied
    // This member may have advanced past the snapshot by now. That is not corruption: the Raft core
    // then ignores the snapshot.
    const overtaken = this.appliedIndex > source.index
    if (appliedIndex === source.index && (overtaken || revision >= this.revision)) return
    const message = `snapshot at index ${source.index} contains unexpected state (index ${appliedIndex}, revision ${revision})`
    throw new MetastoreError('data-corrupt', message)
  }

  #install(replacement: EngineReplacement, received: ReceivedState): Promise<void> {
    return this.#engine.replaceBy(replacement, () => {
      this.#state.install(received)
      this.#compactedRevision = this.#state.compactedRevision
      this.#restored.emit()
      this.#compacted.emit()
      this.#notifyAlarms()
      this.#memberChanges.emit()
      this.#topicChanges.emit()
    })
  }
}

function commandOf(entry: AppliedEntry): Command | undefined {
  if (entry.attachment !== undefined) return (entry.attachment as Proposed).command
  if (entry.payload.length === 0) return undefined
  return Command.decode(asBuffer(entry.payload))
}

/** Retrying from here spares every other write the promise that a `catch` would cost. */
function rejectOrRetry(entry: AppliedEntry, rejection: MetastoreError): void {
  const proposed = entry.settled ? undefined : (entry.attachment as Proposed | undefined)
  const retried = proposed?.retryAfter?.(rejection)
  if (retried === undefined) entry.reject(rejection)
  else entry.respond(retried)
}

function timingOf({ attachment }: AppliedEntry): RequestTiming | undefined {
  return (attachment as Proposed | undefined)?.timing
}

/** Builds response headers: cluster ID, member ID, Raft term and revision. */
export class Headers {
  readonly #clusterId: bigint
  readonly #memberId: bigint
  readonly #state: ReplicatedState
  readonly #node: RaftNode

  constructor(clusterId: bigint, state: ReplicatedState, node: RaftNode) {
    this.#clusterId = clusterId
    this.#memberId = node.status().nodeId
    this.#state = state
    this.#node = node
  }

  /** Returns a header with the current revision. */
  now(): ResponseHeader {
    return this.at(this.#state.revision)
  }

  at(revision: number): ResponseHeader {
    return ResponseHeader.create({
      clusterId: this.#clusterId,
      memberId: this.#memberId,
      revision,
      raftTerm: this.#node.term,
    })
  }

  /**
   * Completes the response header of an applied command. The state machine sets only the revision.
   */
  complete<Response extends { header: ResponseHeader | undefined }>(response: Response): Response {
    response.header = this.at(response.header?.revision ?? 0)
    return response
  }
}
