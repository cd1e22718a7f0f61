import { readCanceledError } from '../../base/async/cancel-signal.js'
import { maxWaitingRequests } from '../../base/budgets/fair-budget.js'
import { MetastoreError } from '../../base/errors/errors.js'
import { noMember, type Raft, type ReadState } from '../raft/index.js'
import type { NodeContext } from './context.js'
import type { ReadIndexOptions } from './options.js'
import { PendingRequest, PendingRequests } from './pending-requests.js'
import type { NodeMessage } from './transport.js'

type ReadIndexResponse = Extract<NodeMessage, { type: 'read-index-response' }>

type PendingRead = PendingRequest<void>

type LinearizableReadsOptions = Pick<
  NodeContext,
  'memberId' | 'clock' | 'timeoutMs' | 'transport' | 'run' | 'nextId' | 'electionTicks'
>

/**
 * Serves local linearizable reads. Waiting reads share one ReadIndex round, in which the leader
 * confirms its leadership with a quorum and returns a read index. They resolve once that index
 * is applied here. Reads that arrive during a round wait for the next.
 *
 * A follower asks the leader to run the round. Each attempt has a new ID, so a late response cannot
 * confirm newer reads. A follower's read index may name an entry that is never committed, so it asks
 * again while that index is uncommitted: a later round is valid for earlier reads too.
 */
export class LinearizableReads {
  readonly #options: LinearizableReadsOptions
  readonly #pending = new PendingRequests<PendingRead>({
    count: maxWaitingRequests,
    bytes: Number.POSITIVE_INFINITY,
  })
  #waiting: PendingRead[] = []
  #round: PendingRead[] = []
  #roundId = 0
  /** Ticks since the request to the leader. Undefined if this member runs the round itself. */
  #ticksSinceRequest: number | undefined
  /** In ascending order of index. */
  #confirmed: { index: number; readonly reads: PendingRead[] }[] = []
  /** The lowest index that reads waited for at the last tick. */
  #awaitedIndex = 0
  #mustAskAgain = false

  constructor(options: LinearizableReadsOptions) {
    this.#options = options
  }

  get hasWaiting(): boolean {
    return this.#waiting.length > 0 || this.#mustAskAgain
  }

  add({ signal, timeoutMs: requestedMs }: ReadIndexOptions): Promise<void> {
    const rejection = signal?.aborted
      ? readCanceledError(signal.reason)
      : this.#pending.admissionError(0)
    if (rejection !== undefined) return Promise.reject(rejection)
    const timeoutMs = Math.min(requestedMs ?? this.#options.timeoutMs, this.#options.timeoutMs)
    const deadlineMs = this.#options.clock.nowMs() + timeoutMs
    return new Promise((fulfill, fail) => {
      const read = new PendingRequest<void>(this.#pending, 0, deadlineMs, signal, fulfill, fail)
      this.#pending.add(read)
      this.#waiting.push(read)
    })
  }

  /** Starts a round for the waiting reads, unless one is in progress or no leader is known. */
  startRound(raft: Raft): void {
    if (!this.hasWaiting || this.#roundId !== 0) return
    const id = this.#options.nextId()
    const ownRound = raft.readIndex(id)
    if (!ownRound && !this.#askLeader(raft, id)) {
      this.#waiting = this.#waiting.filter(isPending)
      return
    }
    this.#roundId = id
    this.#mustAskAgain = false
    this.#ticksSinceRequest = ownRound ? undefined : 0
    this.#round = this.#waiting
    this.#waiting = []
  }

  /** Called with the leader's response to a follower. */
  handleResponse({ run, requestId, index }: ReadIndexResponse, applied: number): void {
    if (run !== this.#options.run || this.#ticksSinceRequest === undefined) return
    this.confirm({ requestId, index }, applied)
  }

  /** Called when a round was confirmed. */
  confirm({ requestId, index }: ReadState, applied: number): void {
    if (requestId !== this.#roundId) return
    if (index < (this.#confirmed.at(-1)?.index ?? 0)) {
      for (const earlier of this.#confirmed) earlier.index = Math.min(earlier.index, index)
    }
    this.#confirmed.push({ index, reads: this.#round })
    this.#endRound()
    this.appliedTo(applied)
  }

  appliedTo(applied: number): void {
    while (this.#confirmed.length > 0) {
      const [oldest] = this.#confirmed
      if (oldest === undefined || oldest.index > applied) return
      this.#confirmed.shift()
      for (const read of oldest.reads) read.respond()
    }
  }

  /**
   * Fails the confirmed reads that wait for an entry after `index`, which this member has no space
   * for. `no-leader` is the error after which clients of every release try another endpoint.
   */
  rejectAfter(index: number): void {
    const first = this.#confirmed.findIndex((each) => each.index > index)
    if (first < 0) return
    const error = new MetastoreError('no-leader')
    for (const { reads } of this.#confirmed.splice(first)) {
      for (const read of reads) read.reject(error)
    }
  }

  /** Starts over if the round was requested from the leader. */
  resend(): void {
    if (this.#ticksSinceRequest !== undefined) this.leaderChanged()
  }

  /** Abandons the round. Its reads wait for the next leader. */
  leaderChanged(): void {
    this.#waiting = this.#round.concat(this.#waiting)
    this.#endRound()
  }

  /** Also drops settled reads, because a round or an apply may take a long time. */
  tick(nowMs: number, commit: number): void {
    this.#pending.expire(nowMs)
    if (this.#waiting.length > 0) this.#waiting = this.#waiting.filter(isPending)
    if (this.#ticksSinceRequest !== undefined) {
      this.#ticksSinceRequest += 1
      if (this.#ticksSinceRequest >= this.#options.electionTicks) this.leaderChanged()
    }
    this.#confirmed = this.#confirmed
      .map(({ index, reads }) => ({ index, reads: reads.filter(isPending) }))
      .filter(({ reads }) => reads.length > 0)
    const index = this.#confirmed[0]?.index ?? 0
    this.#mustAskAgain = index > commit && index === this.#awaitedIndex
    this.#awaitedIndex = index
  }

  rejectAll(error: MetastoreError): void {
    this.#pending.rejectAll(error)
    this.#waiting = []
    this.#endRound()
    this.#confirmed = []
  }

  #endRound(): void {
    this.#round = []
    this.#roundId = 0
    this.#ticksSinceRequest = undefined
  }

  /** Asks the leader to run a round. Returns false if no leader is known. */
  #askLeader(raft: Raft, requestId: number): boolean {
    const { memberId, run, transport } = this.#options
    const { role, leaderId, term } = raft.status()
    if (role === 'leader' || leaderId === noMember || transport === undefined) return false
    const address = { from: memberId, to: leaderId }
    transport.send([{ ...address, type: 'read-index-request', term, run, requestId }])
    return true
  }
}

function isPending({ settled }: PendingRead): boolean {
  return !settled
}

type ReadIndexRequest = Extract<NodeMessage, { type: 'read-index-request' }>

type ForwardedReadsOptions = Pick<NodeContext, 'memberId' | 'raft' | 'transport' | 'nextId'>

/** ReadIndex rounds run on behalf of other members. Raft limits their number. */
export class ForwardedReads {
  readonly #options: ForwardedReadsOptions
  readonly #rounds = new Map<number, ReadIndexRequest>()

  constructor(options: ForwardedReadsOptions) {
    this.#options = options
  }

  /** A no-op on non-leaders; the follower will retry. */
  start(request: ReadIndexRequest): void {
    const { raft, nextId } = this.#options
    const id = nextId()
    if (raft.readIndex(id, request)) this.#rounds.set(id, request)
  }

  /**
   * Responds to the follower that requested this round. Returns false if the round is not a
   * forwarded one.
   */
  confirm({ requestId: id, index }: ReadState): boolean {
    const request = this.#rounds.get(id)
    if (request === undefined) return false
    this.#rounds.delete(id)
    const { memberId, transport } = this.#options
    const { from: to, run, requestId } = request
    transport?.send([{ type: 'read-index-response', from: memberId, to, run, requestId, index }])
    return true
  }

  leadershipLost(): void {
    this.#rounds.clear()
  }
}
