import { invariant } from '../../../base/errors/errors.js'
import type { Clock } from '../../../base/time/clock.js'
import type { Transport } from '../../../consensus/driver/index.js'
import {
  type LogPosition,
  type MemberId,
  type Message,
  membersOf,
  type Raft,
} from '../../../consensus/raft/index.js'
import { configurationsFrom } from '../group-log.js'
import { historyOf, isBehind, type RebuildSources } from './rebuild-plan.js'
import { type ReplicaReport, type ReportRequest, survey } from './replica-reports.js'

/** How long a restarted replica delays an election to hear from the others. */
const inspectMs = 500

export const lostEntries = 'log entries that this replica had acknowledged are missing'
export const abandonedHistory = 'the partition was restarted from another replica by accept-loss'

interface IntegrityOptions {
  readonly memberId: MemberId
  readonly raft: Raft
  readonly transport: Transport
  readonly clock: Clock
  readonly isPresent: (member: MemberId) => boolean
  readonly isNew: boolean
  /** Set if the replica starts empty in place of a damaged one. */
  readonly sources?: RebuildSources | undefined
  readonly applied: () => LogPosition
  /** Resumes an election: with the delayed request, or else by campaigning. */
  readonly resume: (request: Message | undefined) => void
}

type VoteRequest = Extract<Message, { type: 'vote-request' | 'pre-vote-request' }>

/**
 * Compares a replica's Raft state with what the others know about it, and keeps it out of elections
 * that could lose committed entries if that state is incomplete.
 */
export class Integrity {
  readonly #options: IntegrityOptions
  /** No leader of a later term has had an acknowledgement from this replica. */
  #acknowledgedTerm: number
  /** Set until the replica is rebuilt. */
  #sources: RebuildSources | undefined
  /** A restarted replica may be an old copy, until a leader has brought it up to date. */
  #mayBeOld: boolean
  #inspection: 'due' | 'running' | 'done' = 'due'
  /** The latest entry that another replica has applied. No leader may lack it. */
  #committed: LogPosition = { index: 0, term: 0 }
  readonly #startTerm: number
  /** A record file is being repaired. The Raft state is intact. */
  #isRepairing = false
  #delayed: VoteRequest | undefined

  constructor(options: IntegrityOptions) {
    this.#options = options
    this.#startTerm = options.raft.term
    this.#acknowledgedTerm = options.raft.term
    this.#sources = options.sources
    this.#mayBeOld = !options.isNew
  }

  get isHealthy(): boolean {
    return this.#sources === undefined && !this.#isRepairing
  }

  repairing(): void {
    this.#isRepairing = true
  }

  rebuilt(): void {
    this.#sources = undefined
    this.#isRepairing = false
  }

  /** Called when a peer process starts, and may know more. */
  appeared(): void {
    if (this.#inspection === 'done') this.#inspection = 'due'
  }

  /** Handles a `fence` or `seed` request. Returns false if its term has already begun. */
  enterTerm({ kind, term }: ReportRequest, from: MemberId): boolean {
    const { memberId: to, raft } = this.#options
    if (term <= raft.term) return false
    // Accepting a loss abandons entries that others may have applied.
    if (kind === 'seed') this.#mayBeOld = false
    raft.step({ type: 'heartbeat-response', from, to, term, readRound: 0 })
    return true
  }

  /** Called with the messages that wait for a write. */
  promised(messages: readonly Message[]): void {
    for (const { type, term } of messages) {
      if (type !== 'append-response') continue
      invariant(term >= this.#acknowledgedTerm, 'a replica acknowledges no earlier term')
      this.#acknowledgedTerm = term
    }
  }

  /** Returns the reason if `message` proves that the local log cannot be trusted. */
  damageShownBy(message: Message): string | undefined {
    const { raft } = this.#options
    if (this.isAbandonedBy(message.term)) return abandonedHistory
    if (message.type !== 'heartbeat-request' || message.term < raft.term) return undefined
    // A heartbeat commits only what this replica has acknowledged to that leader.
    return message.commit > 0 && message.term > this.#acknowledgedTerm ? lostEntries : undefined
  }

  isAbandonedBy(term: number): boolean {
    const { raft } = this.#options
    if (historyOf(term) <= historyOf(raft.term)) return false
    return raft.logStatus.lastIndex > 0 || this.#sources !== undefined
  }

  mayVote(request: VoteRequest): boolean {
    if (this.#isRepairing) return false
    const candidate = { index: request.lastIndex, term: request.lastTerm }
    // Too few sources could never elect the leader that rebuilds this replica. It votes as if it had
    // copied their best log, which excludes every candidate that its lost log would have excluded.
    if (this.#sources) return this.#sources.needsVote && !isBehind(candidate, this.#sources.last)
    // A joining replica may be a former voter, and could elect a replica unaware of its own removal.
    if (this.#options.raft.configuration.voters.length === 0) return false
    return this.#allows(candidate, request)
  }

  mayCampaign(): boolean {
    return this.isHealthy && this.#allows(this.report(0).last, undefined)
  }

  report(endOffset: number): ReplicaReport {
    const { raft } = this.#options
    const applied = this.#options.applied()
    const entries = raft.entriesAfter(applied.index)
    const configurations = configurationsFrom(raft.configuration, entries)
    const state = this.#sources ? 'copying' : 'intact'
    const last = entries.at(-1) ?? applied
    return { state, term: raft.term, last, applied, endOffset, sizeBytes: 0, configurations }
  }

  /** The first election after a restart waits until the live replicas have said what is committed. */
  #allows(candidate: LogPosition, request: VoteRequest | undefined): boolean {
    this.#mayBeOld &&= this.#options.applied().term <= this.#startTerm
    if (!this.#mayBeOld) return true
    if (this.#inspection === 'due') this.#inspect()
    if (this.#inspection === 'done') return !isBehind(candidate, this.#committed)
    this.#delayed = request ?? this.#delayed
    return false
  }

  #inspect(): void {
    const { memberId, raft, transport, clock, isPresent, resume } = this.#options
    const others = membersOf(raft.configuration).filter((id) => id !== memberId && isPresent(id))
    this.#inspection = others.length === 0 ? 'done' : 'running'
    if (others.length === 0) return
    const options = { transport, clock, timeoutMs: inspectMs }
    void survey(others, { kind: 'inspect', term: 0 }, options).then(({ reports }) => {
      for (const { state, term, applied } of reports.values()) {
        const counts = state === 'intact' && historyOf(term) === historyOf(raft.term)
        if (counts && isBehind(this.#committed, applied)) this.#committed = applied
      }
      const delayed = this.#delayed
      this.#delayed = undefined
      this.#inspection = 'done'
      resume(delayed)
    })
  }
}
