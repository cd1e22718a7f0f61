import { maxWaitingRequests } from '../../../base/budgets/fair-budget.js'
import { FairQueue, type Ticket } from '../../../base/budgets/fair-queue.js'
import { invariant, MetastoreError } from '../../../base/errors/errors.js'
import { PendingRequest, PendingRequests } from '../../../consensus/driver/pending-requests.js'
import type { AppendOrigin } from '../records/record-batch.js'

/** An append that is waiting to be committed. */
export class PendingAppend extends PendingRequest<number> {}

/** The origin of an append that is not deduplicated. */
export const noOrigin: AppendOrigin = { producerId: 0n, sequence: 0 }

/** Size limit that lets an append fit in one peer message. */
const maxAppendBytes = 8 * 1024 * 1024

export function invalidSize(count: number, sizeBytes: number): Error | undefined {
  if (count === 0) return new MetastoreError('no-records')
  return sizeBytes > maxAppendBytes ? new MetastoreError('request-too-large') : undefined
}

/**
 * Rejects a sequence number that can never be valid. Gaps are detected only on commit, because a
 * replica's producer state may be stale, even if it believes that it is the leader.
 */
export function invalidSequence({ producerId, sequence }: AppendOrigin): Error | undefined {
  if (producerId === 0n || sequence >= 0) return undefined
  const message = `invalid sequence number ${sequence}: must be 0 or greater`
  return new MetastoreError('sequence-out-of-order', message)
}

/** Record bytes that may wait for room, or for their commit, in one partition. */
const maxPendingBytes = 256 * 1024 * 1024

interface WaitingAppend {
  readonly append: PendingAppend
  /** Proposes or rejects the append. Returns false if there is no room for it yet. */
  readonly submit: () => boolean
}

/** A leader's uncommitted appends. While there is no room in its log, producers take turns. */
export class PendingAppends extends PendingRequests<PendingAppend> {
  readonly #waiting = new FairQueue<WaitingAppend>()
  readonly #tickets = new Map<PendingAppend, Ticket<WaitingAppend>>()

  constructor() {
    super({ count: maxWaitingRequests, bytes: maxPendingBytes })
  }

  /** Appends without a producer ID share one turn, which keeps them in order. */
  begin(append: PendingAppend, producerId: bigint, submit: WaitingAppend['submit']): void {
    this.add(append)
    if (this.#waiting.size === 0 && submit()) return
    const ticket = this.#waiting.push(`producer ${producerId}`, append.sizeBytes, {
      append,
      submit,
    })
    this.#tickets.set(append, ticket)
    invariant(this.#tickets.size === this.#waiting.size, 'each waiting append has one ticket')
  }

  /** Called when there may be room. */
  submitWaiting(): void {
    for (let next = this.#waiting.first; next?.item.submit(); next = this.#waiting.first) {
      // A rejected append has already left the queue.
      if (this.#tickets.delete(next.item.append)) this.#waiting.shift()
    }
  }

  override delete(append: PendingAppend): void {
    super.delete(append)
    const ticket = this.#tickets.get(append)
    if (ticket === undefined) return
    this.#tickets.delete(append)
    this.#waiting.remove(ticket)
  }

  /** `outcome` is the result of `Records.add`. */
  committed(append: PendingAppend, outcome: number | MetastoreError): void {
    invariant(!this.#tickets.has(append), 'a committed append is no longer waiting for room')
    if (typeof outcome === 'number') append.respond(outcome)
    else append.reject(outcome)
  }

  /** After a leader change, the outcome of proposed appends is unknown. */
  leaderChanged(): void {
    for (const append of this) {
      append.reject(new MetastoreError(this.#tickets.has(append) ? 'not-leader' : 'leader-changed'))
    }
  }
}
