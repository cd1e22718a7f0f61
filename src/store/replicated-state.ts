import { asBuffer } from '../base/bytes.js'
import { type Caller, program } from '../base/caller.js'
import { MetastoreError, messageOf } from '../base/errors.js'
import { isPromise } from '../base/realm.js'
import type { RequestTiming } from '../base/request-timing.js'
import { isOlder } from '../base/version.js'
import type { EngineReplacement, ReplaceableEngine } from '../engine/engine.js'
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
  thisRelease,
} from '../mvcc/index.js'
import type {
  AppliedEntry,
  RaftNode,
  RestoredState,
  SnapshotCapture,
  SnapshotSource,
  StateMachine,
} from '../node/index.js'
import { type AlarmMember, Command, ResponseHeader } from '../wire/index.js'
import type { OperationCounts } from './operation-counts.js'

/** What a caller on this member attaches to its proposal. */
export interface Proposed {
  /** Saves decoding it. */
  readonly command: Command
  readonly timing: RequestTiming | undefined
}

interface Applied {
  readonly entry: AppliedEntry
  readonly outcome: ApplyOutcome | undefined
}

/** An entry that is half applied. If applying fails, it stays half applied. */
interface PausedEntry {
  readonly ended: Promise<void>
  /** To be run when its changes are visible. */
  readonly reads: (() => void)[]
}

/**
 * The state machine behind the Raft log. It applies committed commands to the key-value state. When
 * their changes are visible, it hands the events to the watches and the responses to the callers
 * that wait for them.
 */
export class ReplicatedState implements StateMachine {
  readonly persistence: 'on-disk' | 'in-memory'
  readonly #engine: ReplaceableEngine
  readonly #options: KeyValueStateOptions
  readonly #state: KeyValueState
  #counts: OperationCounts | undefined
  #complete: (response: CommandResponse) => void = () => {}
  #publish: (outcome: ApplyOutcome) => void = () => {}
  #restored: () => void = () => {}
  #compacted: () => void = () => {}
  #compactionListener: (compaction: Compaction, index: number) => void = () => {}
  #compactedRevision: number
  #alarmListener: (alarms: readonly AlarmMember[]) => void = () => {}
  #membersListener: () => void = () => {}
  #membersChanged = false
  #pausedEntry: PausedEntry | undefined
  #topicsListener: () => void = () => {}
  /** The alarms that the listener was told last. */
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

  /** Read keys through {@link readsOf}, which checks the rights of the caller. */
  get keyValues(): Omit<KeyValueState, ReadMethod> {
    return this.#state
  }

  /**
   * Reads the current state with the rights of `caller`. Call it directly before the read and not
   * before an `await`: authentication may be turned on meanwhile.
   */
  readsOf(caller: Caller = program): Pick<KeyValueState, ReadMethod> {
    const state = this.#state
    return state.auth.isEnabled ? new AuthorizedReads(state, caller) : state
  }

  /**
   * Runs `read` when no entry is half applied. For the keys of a lease: they cannot be read as of a revision, as other
   * keys can.
   * @throws what `read` throws, and the error of an entry that could not be applied
   */
  async betweenEntries<Result>(read: () => Result): Promise<Result> {
    const paused = this.#pausedEntry
    if (paused === undefined) return read()
    return new Promise((resolve, reject) => {
      // It calls itself, so that an error of `read` rejects this promise and does not stop `apply`.
      paused.reads.push(() => resolve(this.betweenEntries(read)))
      paused.ended.catch(reject)
    })
  }

  /** From now on, `counts` hears of every command that is applied. */
  countIn(counts: OperationCounts): void {
    this.#counts = counts
  }

  /**
   * `complete` is called with each response that a caller on this member waits for, before the
   * caller has it. One listener.
   */
  onResponses(complete: (response: CommandResponse) => void): void {
    this.#complete = complete
  }

  /**
   * `publish` is called with the events of every revision when they become visible. One listener.
   */
  onEvents(publish: (outcome: ApplyOutcome) => void): void {
    this.#publish = publish
  }

  /**
   * `restored` is called when a snapshot has replaced the state. There are no events for what it
   * changed.
   */
  onRestored(restored: () => void): void {
    this.#restored = restored
  }

  /**
   * `listener` is called now, and whenever there may be compacted rows to remove: after compactions,
   * snapshots, and reads that such rows had to wait for. One listener.
   */
  onCompacted(listener: () => void): void {
    this.#compacted = listener
    listener()
  }

  /**
   * `listener` is called with every compaction when it becomes visible, and with the index of its
   * entry. One listener.
   */
  onCompaction(listener: (compaction: Compaction, index: number) => void): void {
    this.#compactionListener = listener
  }

  /**
   * `listener` is called with all active alarms: now, if there are any, and whenever they have
   * changed. One listener.
   */
  onAlarms(listener: (alarms: readonly AlarmMember[]) => void): void {
    this.#alarmListener = listener
    this.#tellAlarms()
  }

  /** `listener` is called when the record of the members has changed. One listener. */
  onMembers(listener: () => void): void {
    this.#membersListener = listener
  }

  /** `listener` is called when records of topics may have changed. One listener. */
  onTopics(listener: () => void): void {
    this.#topicsListener = listener
  }

  get appliedIndex(): number {
    return this.#state.appliedIndex
  }

  get durableIndex(): number {
    return this.#engine.durablePosition
  }

  get snapshotMetadata(): Buffer | undefined {
    return this.#engine.get(snapshotMetadataRow)
  }

  onDurable(listener: (index: number) => void): void {
    this.#engine.onDurable(listener)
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
    this.#counts?.applying()
    for (const entry of entries) {
      const command = commandOf(entry)
      const isAwaited = entry.attachment !== undefined
      const outcome = this.#state.apply(entry.index, entry.term, command, isAwaited)
      done++
      if (isPromise(outcome)) {
        return this.#applyRest(applied, entry, command, outcome, entries.slice(done))
      }
      this.#commandApplied(command, outcome, entry)
      applied.push({ entry, outcome })
      // New rights count at once. The keys as they were before must not be visible any more then,
      // and a later entry may let readers go on before it ends.
      if (command?.changeAuth !== undefined) this.#finish(applied.splice(0))
    }
    this.#finish(applied)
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
    await ended
    await this.apply(rest)
  }

  #commandApplied(
    command: Command | undefined,
    outcome: ApplyOutcome | undefined,
    entry: AppliedEntry,
  ): void {
    this.#counts?.applied(command, outcome, timingOf(entry))
    if ((command?.changeMembers ?? command?.publishMember) !== undefined) {
      this.#membersChanged = true
    }
    if (command?.header?.keepsTopics === true) this.#topicsListener()
  }

  /**
   * First makes the changes visible, then publishes the events, then responds: who has the response
   * can read the write.
   */
  #finish(applied: readonly Applied[]): void {
    this.#state.commit()
    this.#counts?.visible()
    for (const { outcome } of applied) {
      if (outcome !== undefined && outcome.eventCount > 0) this.#publish(outcome)
    }
    for (const { entry, outcome } of applied) {
      if (outcome === undefined) continue
      const { response, compaction } = outcome
      if (compaction !== undefined) this.#compactionListener(compaction, entry.index)
      if (response instanceof MetastoreError) {
        entry.refuse(response)
        continue
      }
      if (entry.attachment !== undefined) this.#complete(response)
      entry.respond(response)
    }
    this.#tellAlarms()
    if (this.#membersChanged) {
      this.#membersChanged = false
      this.#membersListener()
    }
    if (this.#state.compactedRevision === this.#compactedRevision) return
    this.#compactedRevision = this.#state.compactedRevision
    this.#compacted()
  }

  #readEnded(): void {
    if (this.#state.canSweep) this.#compacted()
  }

  #tellAlarms(): void {
    const { alarms } = this.#state
    if (alarms.all === this.#alarms || alarms.all.length + this.#alarms.length === 0) return
    this.#alarms = alarms.all
    this.#alarmListener(alarms.list())
  }

  validate(payload: Buffer): string | undefined {
    let command: Command
    try {
      command = Command.decode(payload)
    } catch (error) {
      return messageOf(error)
    }
    if (kindOf(command) === undefined) return 'command is unknown to this version of metastore'
    if (command.changeMembers !== undefined) {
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

  #check({ progress }: ReceivedState, source: SnapshotSource): void {
    const { appliedIndex, revision } = progress
    // This member may have applied more than the snapshot meanwhile. That is no damage: the Raft
    // core ignores the snapshot then.
    const overtaken = this.appliedIndex > source.index
    if (appliedIndex === source.index && (overtaken || revision >= this.revision)) return
    const message = `snapshot at index ${source.index} contains unexpected state (index ${appliedIndex}, revision ${revision})`
    throw new MetastoreError('data-corrupt', message)
  }

  #install(replacement: EngineReplacement, received: ReceivedState): Promise<void> {
    return this.#engine.replaceBy(replacement, () => {
      this.#state.install(received)
      this.#compactedRevision = this.#state.compactedRevision
      this.#restored()
      this.#compacted()
      this.#tellAlarms()
      this.#membersListener()
      this.#topicsListener()
    })
  }
}

function commandOf(entry: AppliedEntry): Command | undefined {
  if (entry.attachment !== undefined) return (entry.attachment as Proposed).command
  if (entry.payload.length === 0) return undefined
  return Command.decode(asBuffer(entry.payload))
}

function timingOf({ attachment }: AppliedEntry): RequestTiming | undefined {
  return (attachment as Proposed | undefined)?.timing
}

/** Makes the headers of responses: cluster, member, Raft term and revision. */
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

  /** With the current revision. */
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
   * Fills in the header of a response to an applied command. The state machine sets only its
   * revision.
   */
  complete<Response extends { header: ResponseHeader | undefined }>(response: Response): Response {
    response.header = this.at(response.header?.revision ?? 0)
    return response
  }
}
