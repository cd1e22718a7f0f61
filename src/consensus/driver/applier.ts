import { invariant, MetastoreError, messageOf } from '../../base/errors/errors.js'
import {
  type Configuration,
  decodeChange,
  type Entry,
  isMember,
  type LogPosition,
  type SnapshotMetadata,
} from '../raft/index.js'
import type { NodeContext } from './context.js'
import { payloadOf, proposalDataOf } from './proposals/envelope.js'
import { PendingProposal } from './proposals/proposals.js'
import type { AppliedEntry } from './state-machine.js'

/** Larger batches would delay heartbeats and other callers. */
const maxBatchEntries = 1024

/** A committed entry with no waiter in this process. */
class RemoteEntry implements AppliedEntry {
  readonly index: number
  readonly term: number
  readonly payload: Buffer
  readonly attachment = undefined

  constructor(entry: Entry) {
    this.index = entry.index
    this.term = entry.term
    this.payload = payloadOf(proposalDataOf(entry))
  }

  respond(): void {}

  reject(): void {}
}

interface ApplierOptions extends Pick<NodeContext, 'stateMachine' | 'onFailure' | 'defer'> {
  readonly applied: LogPosition
  /** Looks up the proposal for an entry that has no attachment. */
  readonly proposalOf: (entry: Entry) => PendingProposal | undefined
  /**
   * Applies any membership changes in `entries` and resolves once they are durable. Runs before the
   * state machine applies the entries.
   */
  readonly applyConfigurationChanges: (entries: readonly Entry[]) => Promise<void>
  /** Called after each batch is applied. */
  readonly onApplied: (applied: LogPosition) => void
  /** Called whenever all committed entries are applied. */
  readonly onIdle: () => void
}

/** Applies committed entries to the state machine in order, one batch at a time. */
export class Applier {
  readonly #options: ApplierOptions
  readonly #queue: (readonly Entry[])[] = []
  #busy = false
  #stopped = false
  /** Whether an asynchronous apply or membership change is in progress. */
  #calling = false
  #last: LogPosition
  #onStopped: (() => void)[] = []

  constructor(options: ApplierOptions) {
    this.#options = options
    this.#last = options.applied
  }

  /** The last entry that the state machine has applied. */
  get applied(): LogPosition {
    return this.#last
  }

  /** Whether no entries are queued or being applied. */
  get isIdle(): boolean {
    return !this.#busy && !this.#stopped
  }

  /** Resumes after a snapshot install. The applier must be idle. */
  reset(applied: LogPosition): void {
    invariant(this.isIdle, 'the applier is idle when the state is replaced')
    invariant(applied.index > this.#last.index, 'a snapshot is ahead of the state it replaces')
    const reached = this.#options.stateMachine.appliedIndex === applied.index
    invariant(reached, 'the state machine has installed the snapshot')
    this.#last = applied
  }

  push(entries: readonly Entry[]): void {
    for (let start = 0; start < entries.length; start += maxBatchEntries) {
      const whole = entries.length <= maxBatchEntries
      this.#queue.push(whole ? entries : entries.slice(start, start + maxBatchEntries))
    }
    if (!this.#busy) this.#run()
  }

  /** Drops queued entries and waits for the batch in progress. Idempotent. */
  stop(): Promise<void> {
    this.#stopped = true
    this.#queue.length = 0
    return new Promise((resolve) => {
      if (this.#calling) this.#onStopped.push(resolve)
      else resolve()
    })
  }

  #run(): void {
    const entries = this.#queue.shift()
    this.#busy = entries !== undefined && !this.#stopped
    if (entries === undefined || this.#stopped) return
    if (entries.some(isConfigurationChange)) this.#applyConfigurationChanges(entries)
    else this.#apply(entries)
  }

  #applyConfigurationChanges(entries: readonly Entry[]): void {
    this.#calling = true
    this.#options
      .applyConfigurationChanges(entries)
      .finally(() => this.#endCall())
      .then(
        () => {
          if (!this.#stopped) this.#apply(entries)
        },
        (error) => this.#fail(entries, error),
      )
  }

  #apply(entries: readonly Entry[]): void {
    try {
      const applying = this.#withProposals(entries)
      const outcome = this.#options.stateMachine.apply(applying)
      if (outcome === undefined) this.#finish(applying)
      else this.#finishLater(applying, outcome)
    } catch (error) {
      this.#fail(entries, error)
    }
  }

  #withProposals(entries: readonly Entry[]): AppliedEntry[] {
    let { index: expected, term } = this.#last
    return entries.map((entry) => {
      expected++
      invariant(entry.index === expected, 'entries are applied in order without gaps')
      invariant(entry.term >= term, 'the terms of applied entries never decrease')
      term = entry.term
      const { attachment } = entry
      const proposal =
        attachment instanceof PendingProposal ? attachment : this.#options.proposalOf(entry)
      if (proposal === undefined) return new RemoteEntry(entry)
      proposal.index = entry.index
      proposal.term = entry.term
      return proposal
    })
  }

  #finishLater(applying: readonly AppliedEntry[], outcome: Promise<void>): void {
    this.#calling = true
    outcome
      .finally(() => this.#endCall())
      .then(() => {
        if (!this.#stopped) this.#finish(applying)
      })
      .catch((error) => this.#fail(applying, error))
  }

  #endCall(): void {
    this.#calling = false
    for (const resolve of this.#onStopped.splice(0)) resolve()
  }

  #finish(applied: readonly AppliedEntry[]): void {
    const last = applied.at(-1) ?? this.#last
    const reached = this.#options.stateMachine.appliedIndex === last.index
    invariant(reached, 'the state machine has applied the whole batch')
    this.#last = { index: last.index, term: last.term }
    for (const entry of applied) {
      if (!(entry instanceof PendingProposal)) continue
      entry.releasePayload()
      if (entry.settled) continue
      entry.reject(new MetastoreError('invariant-violated', 'the state machine did not respond'))
    }
    this.#options.onApplied(this.#last)
    this.#busy = this.#queue.length > 0
    if (this.#busy) this.#options.defer(() => this.#run())
    else this.#options.onIdle()
  }

  #fail(entries: readonly { readonly index: number }[], cause: unknown): void {
    this.#queue.length = 0
    this.#stopped = true
    const range = `${entries.at(0)?.index} to ${entries.at(-1)?.index}`
    const code = cause instanceof MetastoreError ? cause.code : 'invariant-violated'
    const message = `applying entries ${range} failed: ${messageOf(cause)}`
    this.#options.onFailure(new MetastoreError(code, message, { cause }))
  }
}

function isConfigurationChange({ kind }: Entry): boolean {
  return kind === 'configuration'
}

type MembershipOptions = Pick<
  NodeContext,
  'memberId' | 'raft' | 'log' | 'stateMachine' | 'onRemoved'
>

/** Applies membership changes and detects this member's removal. */
export class Membership {
  readonly #options: MembershipOptions
  #configuration: Configuration
  /** The last snapshot whose installation began, until a later change supersedes it. */
  #snapshot: SnapshotMetadata | undefined
  #wasMember: boolean
  #removed = false

  constructor(options: MembershipOptions) {
    this.#options = options
    this.#configuration = options.raft.configuration
    this.#wasMember = isMember(this.#configuration, options.memberId)
  }

  /**
   * The latest durable configuration, which is never behind the state machine. A change in the log
   * takes effect before the state machine applies it. A snapshot's configuration takes effect in
   * the same step as its state, because the state machine notifies its listeners in that step.
   */
  get configuration(): Configuration {
    const snapshot = this.#snapshot
    if (snapshot === undefined) return this.#configuration
    const isInstalled = this.#options.stateMachine.appliedIndex >= snapshot.index
    return isInstalled ? snapshot.configuration : this.#configuration
  }

  /**
   * Applies the membership changes among `entries` and resolves once the new configuration is
   * durable. After a crash, the state machine must not be ahead of a change that the log has lost.
   */
  async applyChanges(entries: readonly Entry[]): Promise<void> {
    const { raft, log } = this.#options
    let configuration: Configuration = raft.configuration
    for (const entry of entries) {
      if (entry.kind !== 'configuration') continue
      configuration = raft.applyConfigurationChange(entry)
      // After a crash, the stored configuration may be newer than the entries being replayed.
      this.#wasMember ||= this.#removesThisMember(entry)
    }
    this.#update(configuration)
    await log.append({
      snapshot: undefined,
      entries: [],
      hardState: undefined,
      configuration: { ...configuration, index: raft.configurationIndex },
      mustSync: true,
    })
    this.#configuration = configuration
    this.#snapshot = undefined
  }

  /** Called when the state machine has applied the entries given to {@link applyChanges}. */
  applied(): void {
    if (this.#removed) this.#options.onRemoved()
  }

  /** Called before a snapshot replaces the state. The applier must be idle. */
  installingSnapshot(snapshot: SnapshotMetadata): void {
    this.#configuration = this.configuration
    this.#snapshot = snapshot
  }

  /** Called when a snapshot has replaced state, log and configuration. */
  snapshotInstalled(): void {
    this.#update(this.#options.raft.configuration)
    this.applied()
  }

  #removesThisMember({ data }: Entry): boolean {
    const { memberId } = this.#options
    return decodeChange(data).changes.some(({ kind, id }) => kind === 'remove' && id === memberId)
  }

  #update(configuration: Configuration): void {
    const isStillMember = isMember(configuration, this.#options.memberId)
    this.#removed ||= this.#wasMember && !isStillMember
    this.#wasMember = isStillMember
  }
}

/** Whether the group has no other members that could need log entries. */
export function isSingleMember({ voters, votersOutgoing, learners }: Configuration): boolean {
  return voters.length + votersOutgoing.length + learners.length <= 1
}
