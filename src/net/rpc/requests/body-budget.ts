import { FairBudget } from '../../../base/budgets/fair-budget.js'
import type { Clock, Timer } from '../../../base/time/clock.js'
import { type CallStatus, type Peer, statusCodes } from '../call-context.js'

/** The handler of a dropped request has not seen it, so a retry is safe. */
export const droppedStatus: CallStatus = {
  code: statusCodes.resourceExhausted,
  message: 'too many incomplete requests: this one was dropped to free memory; send it again',
}

/** One connection may be sending a quarter of the budget at once, and at least this much. */
const minConnectionBytes = 4 * 1024 * 1024
const checkIntervalMs = 250

export interface BodyBudgetOptions {
  readonly memory: FairBudget
  readonly clock: Clock
  /** Limit on received bytes for which no memory is reserved. */
  readonly maxUnreservedBytes: number
}

export type BodyState = 'idle' | 'waiting' | 'receiving' | 'stalled' | 'running'

/** What the budget needs of a request's body. */
export interface BudgetedBody {
  readonly isAnonymous: boolean
  /** Whether its message is arriving or waiting for memory. */
  readonly isUploading: boolean
  readonly unreservedBytes: number
  /** The part of its current message that has not arrived. */
  readonly missingBytes: number
  /** Called periodically on a body that is receiving or running, while others wait. */
  checkProgress(): void
  drop(status: CallStatus): void
}

/** One connection's bodies, oldest first. */
export interface Connection {
  readonly bodies: Set<BudgetedBody>
  readonly turns: FairBudget
  unreservedBytes: number
}

/**
 * Makes large requests wait for memory. A message is reserved whole before the sender may go on, so
 * partly received messages cannot deadlock. A sender that stalls while others wait loses its
 * reservation, but not its request.
 *
 * What has arrived without a reservation is bounded separately. Only at that bound are requests
 * dropped: those of unauthenticated senders, then stalled ones, then the heaviest connection's.
 */
export class BodyBudget {
  readonly options: BodyBudgetOptions
  readonly #anonymous = new Set<BudgetedBody>()
  readonly #stalled = new Set<BudgetedBody>()
  readonly #waiting = new Set<BudgetedBody>()
  /** Bodies that hold a reservation or their connection's turn. */
  readonly #admitted = new Set<BudgetedBody>()
  readonly #connections = new Map<Peer, Connection>()
  #unreservedBytes = 0
  #timer: Timer | undefined

  constructor(options: BodyBudgetOptions) {
    this.options = options
  }

  get usedBytes(): number {
    return this.options.memory.used + this.#unreservedBytes
  }

  get waitingCount(): number {
    return this.#waiting.size
  }

  join(body: BudgetedBody, peer: Peer): Connection {
    let connection = this.#connections.get(peer)
    if (connection === undefined) {
      const turns = new FairBudget(Math.max(minConnectionBytes, this.options.memory.capacity / 4))
      connection = { bodies: new Set(), turns, unreservedBytes: 0 }
      this.#connections.set(peer, connection)
    }
    connection.bodies.add(body)
    return connection
  }

  leave(body: BudgetedBody, peer: Peer): void {
    const bodies = this.#connections.get(peer)?.bodies
    bodies?.delete(body)
    if (bodies?.size === 0) this.#connections.delete(peer)
  }

  /** Returns a function that tells whether any request that `peer` is sending now has yet to start. */
  watchUploads(peer: Peer): () => boolean {
    const bodies = [...(this.#connections.get(peer)?.bodies ?? [])]
    return () => bodies.some((body) => body.isUploading)
  }

  /** Records that `body` has entered `state`. */
  track(body: BudgetedBody, state: BodyState): void {
    setMembership(this.#admitted, body, state === 'receiving' || state === 'running')
    setMembership(this.#stalled, body, state === 'stalled')
    setMembership(this.#waiting, body, state === 'waiting')
    this.#watchProgress()
  }

  /** Records that the body's unreserved bytes have changed by `bytes`. May drop any body. */
  addUnreserved(body: BudgetedBody, connection: Connection, bytes: number): void {
    setMembership(this.#anonymous, body, body.isAnonymous && body.unreservedBytes > 0)
    connection.unreservedBytes += bytes
    this.#unreservedBytes += bytes
    while (bytes > 0 && this.#unreservedBytes > this.options.maxUnreservedBytes) {
      const [victim = this.#newestOfHeaviest()] =
        this.#anonymous.size > 0 ? this.#anonymous : this.#stalled
      if (victim === undefined) return
      victim.drop(droppedStatus)
    }
  }

  /** Whether `bytes` more, and the rest of all stalled messages, can arrive without a reservation. */
  hasUnreservedRoom(bytes: number): boolean {
    let total = this.#unreservedBytes + bytes
    for (const body of this.#stalled) total += body.missingBytes
    return total <= this.options.maxUnreservedBytes
  }

  /** Looks for stalled senders for as long as any body waits. */
  #watchProgress(): void {
    if (this.#waiting.size === 0) {
      this.#timer?.cancel()
      this.#timer = undefined
      return
    }
    this.#timer ??= this.options.clock.schedule(checkIntervalMs, () => {
      this.#timer = undefined
      for (const body of [...this.#admitted]) body.checkProgress()
      this.#watchProgress()
    })
  }

  #newestOfHeaviest(): BudgetedBody | undefined {
    let heaviest: Connection | undefined
    for (const connection of this.#connections.values()) {
      if (connection.unreservedBytes > (heaviest?.unreservedBytes ?? 0)) heaviest = connection
    }
    return [...(heaviest?.bodies ?? [])].findLast((body) => body.unreservedBytes > 0)
  }
}

function setMembership<Item>(set: Set<Item>, item: Item, isMember: boolean): void {
  if (isMember) set.add(item)
  else set.delete(item)
}
