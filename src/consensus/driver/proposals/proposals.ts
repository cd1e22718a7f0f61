import { writeCanceledError } from '../../../base/async/cancel-signal.js'
import { maxWaitingRequests } from '../../../base/budgets/fair-budget.js'
import { programClient } from '../../../base/budgets/fair-queue.js'
import { emptyBuffer } from '../../../base/encoding/bytes.js'
import type { ErrorCode } from '../../../base/errors/error-catalogue.js'
import { MetastoreError } from '../../../base/errors/errors.js'
import {
  type ChangeResult,
  type Entry,
  type LogPosition,
  type LogStatus,
  type MemberChange,
  type MemberId,
  noMember,
  type Proposal,
  type Raft,
} from '../../raft/index.js'
import type { NodeContext } from '../context.js'
import type { ProposalLimits, ProposeOptions } from '../options.js'
import { PendingRequest, type PendingRequestOwner, PendingRequests } from '../pending-requests.js'
import type { AppliedEntry } from '../state-machine.js'
import type { NodeMessage } from '../transport.js'
import {
  type Envelope,
  envelopeOf,
  type ProposalEncoder,
  payloadOf,
  proposalDataOf,
} from './envelope.js'
import { InFlightProposals } from './in-flight-proposals.js'
import { PipelineCapacity } from './pipeline-capacity.js'
import { type ThrottledWrite, WriteThrottle } from './write-throttle.js'

type Rejection = Extract<NodeMessage, { type: 'proposals-refused' }>

/** Payload limits per forwarded message. A larger payload is sent alone. */
const maxMessageBytes = 1024 * 1024
const maxMessageCount = 1024
/** Only an embedding program can reach this. The memory budget holds other clients back earlier. */
const maxPendingBytes = 4 * 1024 ** 3

interface ProposalsOptions
  extends Pick<
    NodeContext,
    'memberId' | 'raft' | 'clock' | 'limits' | 'timeoutMs' | 'stateStorage' | 'onWork' | 'transport'
  > {
  readonly encoder: ProposalEncoder
  /** Returns an error while a full disk keeps this member from storing entries. */
  readonly spaceError: () => MetastoreError | undefined
}

/**
 * Tracks local proposals. Each waits for its turn, for a leader, and then for its entry to be
 * applied, all with a deadline. A proposal is resubmitted only if it is definitely lost, so none
 * takes effect twice.
 */
export class Proposals {
  readonly #options: ProposalsOptions
  readonly #pending: PendingRequests<PendingProposal>
  readonly #inFlight = new InFlightProposals<PendingProposal>()
  readonly #capacity = new PipelineCapacity()
  readonly #throttle: WriteThrottle<PendingProposal>
  /** Admitted by the throttle, but not submitted. */
  #waiting: PendingProposal[] = []
  /** Set when the leader rejects proposals. Forwarding resumes on the next tick. */
  #paused = false
  #appliedTerm = 0
  /** Number of proposals that failed for lack of a leader or timed out. */
  failedCount = 0
  /** When entries were last applied while proposals were waiting. */
  progressMs = Number.NEGATIVE_INFINITY

  constructor(options: ProposalsOptions) {
    this.#options = options
    this.#pending = new PendingRequests({ count: maxWaitingRequests, bytes: maxPendingBytes })
    const { clock, raft, limits, stateStorage, onWork } = options
    this.#throttle = new WriteThrottle({
      clock,
      storage: stateStorage,
      capacity: this.#capacity,
      maxCount: limits.count,
      isOverloaded: () => isOverloaded(raft.logStatus, limits),
      onWork,
    })
  }

  /** Number of pending proposals. */
  get count(): number {
    return this.#pending.count
  }

  get hasWaiting(): boolean {
    return this.#waiting.length > 0 || this.#throttle.hasWaiting
  }

  get hasLeader(): boolean {
    return this.#options.raft.status().leaderId !== noMember
  }

  add(envelope: Envelope, attachment: unknown, options: ProposeOptions): Promise<unknown> {
    return this.#admit(envelope, attachment, options, (proposal) => {
      if (this.#throttle.enter(proposal, options.client ?? programClient))
        this.#waiting.push(proposal)
      else proposal.delayed()
    })
  }

  /**
   * Proposes a membership change with a state machine payload. Leader only: the change is neither
   * forwarded nor held for the next leader.
   */
  addChange(
    raft: Raft,
    changes: readonly MemberChange[],
    envelope: Envelope,
    attachment: unknown,
    options: ProposeOptions,
  ): Promise<unknown> {
    return this.#admit(envelope, attachment, options, (proposal) => {
      const { term, role } = raft.status()
      if (!proposal.mayBeSubmitted(term, role === 'leader')) {
        proposal.reject(new MetastoreError('not-leader'))
        return
      }
      const { data: context } = this.#encode(proposal)
      const result = raft.proposeConfigurationChange(
        { changes, transition: 'auto', context },
        proposal,
      )
      if (result.outcome === 'accepted') {
        proposal.index = result.firstIndex
        proposal.submitted()
      } else {
        proposal.reject(new MetastoreError(changeRejections[result.outcome]))
      }
    })
  }

  /** Creates a proposal and passes it to `submit`, unless a limit is exceeded. */
  #admit(
    envelope: Envelope,
    attachment: unknown,
    options: ProposeOptions,
    submit: (proposal: PendingProposal) => void,
  ): Promise<unknown> {
    const { signal } = options
    const rejection = signal?.aborted
      ? writeCanceledError(signal.reason)
      : (this.#options.spaceError() ??
        this.#pending.admissionError(envelope.bytes.length + proposalOverheadBytes))
    if (rejection !== undefined) return Promise.reject(rejection)
    const timeoutMs = Math.min(
      options.timeoutMs ?? this.#options.timeoutMs,
      this.#options.timeoutMs,
    )
    const nowMs = this.#options.clock.nowMs()
    return new Promise((fulfill, fail) => {
      const proposal = new PendingProposal(
        this,
        envelope,
        attachment,
        nowMs,
        timeoutMs,
        options,
        fulfill,
        fail,
      )
      this.#pending.add(proposal)
      submit(proposal)
    })
  }

  /**
   * Submits all admitted proposals, as a single append if this member is the leader. Without a
   * leader, they keep waiting.
   */
  submit(raft: Raft): void {
    this.#throttle.admitWaiting(this.#waiting)
    const { role, term, leaderId, leadTransferee } = raft.status()
    const leads = role === 'leader'
    const batch: PendingProposal[] = []
    for (const proposal of this.#waiting) {
      if (proposal.settled) continue
      if (proposal.mayBeSubmitted(term, leads)) batch.push(proposal)
      else proposal.reject(new MetastoreError('not-leader'))
    }
    this.#waiting = []
    if (batch.length === 0) return
    const canSubmit = leads ? leadTransferee === noMember : leaderId !== noMember && !this.#paused
    if (!canSubmit) this.#waiting = batch
    else if (leads) this.#propose(batch, raft)
    else this.#forward(batch, leaderId, term)
  }

  /**
   * Sends the unanswered messages to `leader` again. They must be identical: the leader recognizes
   * a copy by its first proposal ID, and accepts only one.
   */
  resend(leader: MemberId): void {
    const messages = new Set<NodeMessage>()
    for (const { forwardedIn } of this.#pending) {
      if (forwardedIn?.to === leader) messages.add(forwardedIn)
    }
    if (messages.size > 0) this.#options.transport?.send([...messages])
  }

  /** Looks up the proposal for a committed entry that has no attachment. */
  proposalOf(entry: Entry): PendingProposal | undefined {
    if (this.#inFlight.isEmpty) return undefined
    const counter = this.#options.encoder.ownCounter(proposalDataOf(entry))
    return counter === undefined ? undefined : this.#inFlight.get(counter)
  }

  appliedTo({ index, term }: LogPosition): void {
    if (this.hasWaiting) this.progressMs = this.#options.clock.nowMs()
    const { count } = this
    this.#inFlight.appliedTo(index)
    this.failedCount += count - this.count
    if (term === this.#appliedTerm) return
    this.#appliedTerm = term
    const lost = this.#inFlight.takeForwardedBefore(term)
    for (const proposal of lost) proposal.resetToWaiting()
    this.#waiting = lost.concat(this.#waiting)
  }

  /** Called after a snapshot replaces the state and the log up to `index`. */
  snapshotInstalled(index: number): void {
    this.#inFlight.snapshotInstalled(index)
  }

  /** The leader did not append these proposals, and ignores all copies of the message. */
  handleRejection({ from, run, counters, reason }: Rejection): void {
    if (run !== this.#options.encoder.run) return
    const returned: PendingProposal[] = []
    for (const counter of counters) {
      const proposal = this.#inFlight.get(counter)
      if (proposal === undefined || proposal.forwardedIn?.to !== from) continue
      this.#inFlight.delete(proposal)
      if (reason === 'too-many-requests') proposal.delayed()
      proposal.resetToWaiting()
      returned.push(proposal)
    }
    this.#paused ||= returned.length > 0
    // Proposals from earlier rejections stay ahead. Those that were never submitted stay behind.
    const end = this.#waiting.findLastIndex(({ counter }) => counter !== 0) + 1
    this.#waiting.splice(end, 0, ...returned)
  }

  /**
   * Whether the new leader has the submitted proposals is unknown until its entries are applied.
   */
  leaderChanged(wasLeader: boolean): void {
    this.#paused = false
    this.#capacity.leaderChanged()
    const appended: PendingProposal[] = []
    for (const proposal of this.#pending) {
      if (!proposal.isSubmitted) continue
      const isInOwnLog = wasLeader && proposal.forwardedIn === undefined
      if (isInOwnLog && !proposal.leaderFailed) appended.push(proposal)
      proposal.leaderFailed = true
    }
    if (appended.length > 0) this.#inFlight.addAppended(appended)
  }

  /** Rejects unsubmitted proposals, which will never take effect. */
  rejectWaiting(error: MetastoreError): void {
    for (const proposal of this.#waiting) proposal.reject(error)
    this.#waiting = []
    this.#throttle.rejectWaiting(error)
  }

  /**
   * Handles a full disk. Committed entries are still applied. Uncommitted ones may have reached
   * followers, and are written once there is space, so their outcome is unknown.
   */
  outOfSpace(error: MetastoreError, commit: number): void {
    this.rejectWaiting(error)
    const unknown = new MetastoreError('leader-failed')
    for (const proposal of this.#pending) {
      const isCommitted = proposal.index > 0 && proposal.index <= commit
      if (!isCommitted) proposal.reject(unknown)
    }
  }

  /** Called on every tick. */
  expire(nowMs: number): void {
    this.#paused = false
    const { count } = this
    this.#throttle.tick(nowMs)
    this.#pending.expire(nowMs)
    this.failedCount += count - this.count
  }

  rejectAll(error: MetastoreError): void {
    this.#pending.rejectAll(error)
    this.rejectWaiting(error)
  }

  /** Called by a proposal when it succeeds. */
  applied(proposal: PendingProposal): void {
    this.#throttle.applied(proposal)
  }

  /** Called by a proposal when it is settled. */
  delete(proposal: PendingProposal): void {
    this.#pending.delete(proposal)
    this.#throttle.remove(proposal)
    if (!this.#inFlight.isEmpty) this.#inFlight.delete(proposal)
  }

  #propose(batch: PendingProposal[], raft: Raft): void {
    const result = raft.propose(batch.map((proposal) => this.#encode(proposal)))
    const { outcome } = result
    if (outcome === 'accepted') {
      let index = result.firstIndex
      for (const proposal of batch) {
        proposal.index = index
        index += 1
        proposal.submitted()
      }
      return
    }
    this.#waiting = batch
    if (outcome === 'too-much-uncommitted') for (const proposal of batch) proposal.delayed()
  }

  #forward(batch: PendingProposal[], to: MemberId, term: number): void {
    const { memberId: from, transport } = this.#options
    const messages: NodeMessage[] = []
    let message: NodeMessage | undefined
    let payloads: Uint8Array[] = []
    let bytes = 0
    for (const proposal of batch) {
      const { data } = this.#encode(proposal)
      const isFull = payloads.length === maxMessageCount || bytes + data.length > maxMessageBytes
      if (message === undefined || isFull) {
        payloads = []
        bytes = 0
        message = { type: 'proposals', from, to, term, payloads }
        messages.push(message)
      }
      payloads.push(data)
      bytes += data.length
      proposal.forwardedIn = message
      proposal.forwardedTerm = term
      proposal.submitted()
      this.#inFlight.add(proposal)
    }
    transport?.send(messages)
  }

  #encode(proposal: PendingProposal): Proposal {
    const { encoder } = this.#options
    const data = encoder.encode(proposal.envelope)
    proposal.counter = encoder.counter
    return { data, attachment: proposal }
  }
}

/** Maps Raft's reasons for rejecting a membership change to error codes. */
export const changeRejections: Readonly<
  Record<Exclude<ChangeResult['outcome'], 'accepted'>, ErrorCode>
> = {
  'not-leader': 'not-leader',
  transferring: 'not-leader',
  'too-much-uncommitted': 'too-many-requests',
  'change-pending': 'unhealthy-cluster',
  'change-invalid': 'too-few-started-members',
}

/** Estimated memory overhead per pending proposal, excluding its envelope. */
const proposalOverheadBytes = 48
const noEnvelope: Envelope = { bytes: emptyBuffer }
/** Fraction of the timeout that a proposal may spend waiting for submission. */
const submitShare = 5 / 7

interface ProposalOwner extends PendingRequestOwner {
  readonly hasLeader: boolean
  readonly progressMs: number
  applied(proposal: PendingProposal): void
}

/** A pending proposal. Once committed, it doubles as the entry passed to the state machine. */
export class PendingProposal
  extends PendingRequest<unknown>
  implements AppliedEntry, ThrottledWrite
{
  readonly #owner: ProposalOwner
  readonly #timeoutMs: number
  /** The local log index if appended as leader; later, the index at which it was committed. */
  index = 0
  term = 0
  /** The counter in the {@link ProposalId} that it was last submitted with. */
  counter = 0
  isSubmitted = false
  /** The message that carried it to the leader. Undefined if it is waiting or was appended locally. */
  forwardedIn: NodeMessage | undefined = undefined
  /**
   * The only term in which that leader accepts it. Undefined if it was not forwarded or may be
   * included in a snapshot.
   */
  forwardedTerm: number | undefined = undefined
  /** Set if the leader it was submitted to has stepped down, in which case it may be lost. */
  leaderFailed = false
  place: ThrottledWrite['place'] = undefined
  admittedMs = 0
  loadBytes = 0
  envelope: Envelope
  /** Whether it has had to wait for other writes. */
  #isDelayed = false
  #submitDeadlineMs: number
  /** The end of the caller's own time limit, if it has one. */
  readonly #callerDeadlineMs: number | undefined
  readonly #onlyInTerm: number | undefined
  readonly #outlastsCancel: boolean
  #isCanceled = false

  constructor(
    owner: ProposalOwner,
    envelope: Envelope,
    public attachment: unknown,
    nowMs: number,
    timeoutMs: number,
    options: ProposeOptions,
    fulfill: (value: unknown) => void,
    fail: (error: Error) => void,
  ) {
    const submitDeadlineMs = nowMs + timeoutMs * submitShare
    const sizeBytes = envelope.bytes.length + proposalOverheadBytes
    super(owner, sizeBytes, submitDeadlineMs, options.signal, fulfill, fail)
    this.#owner = owner
    this.#submitDeadlineMs = submitDeadlineMs
    if (options.timeoutMs !== undefined) this.#callerDeadlineMs = nowMs + options.timeoutMs
    this.#onlyInTerm = options.onlyInTerm
    this.#outlastsCancel = options.outlastsCancel === true
    this.#timeoutMs = timeoutMs
    this.envelope = envelope
  }

  get payload(): Buffer {
    return payloadOf(this.envelope.bytes)
  }

  /** Releases the payload after apply, because the log retains this object. */
  releasePayload(): void {
    this.envelope = noEnvelope
    this.attachment = undefined
    this.forwardedIn = undefined
  }

  /** Whether the caller's `onlyInTerm` restriction, if any, allows submission. */
  mayBeSubmitted(term: number, leads: boolean): boolean {
    const only = this.#onlyInTerm
    return only === undefined || (leads && only === term)
  }

  /** Marks the proposal as submitted and waiting to be committed and applied. */
  submitted(): void {
    if (this.#isDelayed) this.#restartTimeout()
    this.isSubmitted = true
    this.deadlineMs = this.#finalDeadlineMs
  }

  /** Marks the proposal as waiting for other writes, which may take as long as they progress. */
  delayed(): void {
    this.#isDelayed = true
    this.deadlineMs = this.#finalDeadlineMs
  }

  /** Moves the start of the timeout to the last progress. Returns false if there was none since. */
  #restartTimeout(): boolean {
    const callerDeadlineMs = this.#callerDeadlineMs ?? Number.POSITIVE_INFINITY
    const startMs = Math.min(this.#owner.progressMs, callerDeadlineMs - this.#timeoutMs)
    const submitDeadlineMs = startMs + this.#timeoutMs * submitShare
    if (submitDeadlineMs <= this.#submitDeadlineMs) return false
    this.#submitDeadlineMs = submitDeadlineMs
    this.deadlineMs = this.#finalDeadlineMs
    return true
  }

  get #finalDeadlineMs(): number {
    return this.#submitDeadlineMs + this.#timeoutMs * (1 - submitShare)
  }

  /** Requeues a proposal that the leader rejected or lost, unless its caller has gone. */
  resetToWaiting(): void {
    // The next attempt gets a new ID. An unsent message may still reference the old envelope, so
    // its ID must not be overwritten.
    this.envelope = envelopeOf(this.payload)
    this.isSubmitted = false
    this.forwardedIn = undefined
    this.forwardedTerm = undefined
    this.leaderFailed = false
    if (!this.#isDelayed) this.deadlineMs = this.#submitDeadlineMs
    if (this.#isCanceled) this.handleEvent()
  }

  override respond(value: unknown): void {
    this.#owner.applied(this)
    super.respond(value)
  }

  override handleEvent(): void {
    this.#isCanceled = true
    if (!this.#outlastsCancel || !this.isSubmitted) super.handleEvent()
  }

  protected override canceledError(reason: unknown): MetastoreError {
    return writeCanceledError(reason)
  }

  override expire(): void {
    if (this.#isDelayed && !this.isSubmitted && this.#restartTimeout()) return
    const late = this.leaderFailed ? 'leader-failed' : 'request-timed-out'
    const hadLeader = this.isSubmitted || (this.#isDelayed && this.#owner.hasLeader)
    this.reject(new MetastoreError(hadLeader ? late : 'no-leader'))
  }
}

/** Maximum number of committed but unapplied entries, as in etcd. */
const maxUnappliedEntries = 5_000

/**
 * Whether the commit or apply backlog is too large to submit proposals. Measured on the log, which
 * also holds abandoned proposals.
 */
export function isOverloaded(status: LogStatus, limits: ProposalLimits): boolean {
  const { lastIndex, commit, applied } = status
  if (commit - applied > maxUnappliedEntries || lastIndex - commit >= limits.count) return true
  return isApplyingBehind(status, limits)
}

/**
 * Whether the apply backlog exceeds the memory limit. A follower then drops appends, and the leader
 * resends them after a heartbeat.
 */
export function isApplyingBehind(
  { unappliedBytes }: LogStatus,
  { bytes }: ProposalLimits,
): boolean {
  return unappliedBytes > bytes
}
