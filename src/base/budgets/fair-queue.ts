import { type Linked, LinkedSet } from '../collections.js'
import { type HeapItem, MinHeap } from '../min-heap.js'

/**
 * Whom work is accounted to: `user NAME`, `certificate NAME`, `connection ADDRESS`, or
 * {@link programClient}. It contains user text.
 */
export type ClientId = string

/** The member itself, or its embedding program. */
export const programClient: ClientId = 'embedded'

/** An item's place in a {@link FairQueue}. */
export interface Ticket<Item> extends Linked {
  readonly client: ClientId
  readonly cost: number
  readonly item: Item
}

/** One client's waiting items. Its rank is the virtual time at which the first one is served. */
interface Lane<Item> extends HeapItem {
  readonly tickets: LinkedSet<Ticket<Item>>
}

/**
 * Serves first the client that has used least since it began to wait, and each client's items in
 * order (self-clocked fair queueing). No item starves, and only waiting clients take memory.
 */
export class FairQueue<Item> {
  readonly #lanes = new Map<ClientId, Lane<Item>>()
  readonly #order = new MinHeap<Lane<Item>>()
  /** The rank of the lane that was served last. */
  #virtualTime = 0
  #size = 0

  get size(): number {
    return this.#size
  }

  /** The ticket that {@link shift} would remove. */
  get first(): Ticket<Item> | undefined {
    return this.#order.first()?.tickets.first
  }

  /** Whether any of the client's items is waiting. */
  has(client: ClientId): boolean {
    return this.#lanes.has(client)
  }

  /** `cost` must be positive, and in the same unit for all items. */
  push(client: ClientId, cost: number, item: Item): Ticket<Item> {
    const ticket = { client, cost, item, linkedBefore: undefined, linkedAfter: undefined }
    let lane = this.#lanes.get(client)
    if (lane === undefined) {
      lane = { tickets: new LinkedSet(), rank: 0, place: -1 }
      this.#lanes.set(client, lane)
      this.#order.add(lane, this.#virtualTime + cost)
    }
    lane.tickets.add(ticket)
    this.#size++
    return ticket
  }

  /** Removes the next item, and charges its cost to its client. */
  shift(): Item | undefined {
    const lane = this.#order.first()
    const ticket = lane?.tickets.first
    if (lane === undefined || ticket === undefined) return undefined
    this.#virtualTime = lane.rank
    this.#unlink(lane, ticket, 0)
    return ticket.item
  }

  /** Withdraws an item free of charge. Returns whether it was waiting. */
  remove(ticket: Ticket<Item>): boolean {
    const lane = this.#lanes.get(ticket.client)
    if (lane === undefined || !lane.tickets.has(ticket)) return false
    this.#unlink(lane, ticket, ticket.cost)
    return true
  }

  /** Delays a client's waiting items by a cost that became known only after its work ran. */
  charge(client: ClientId, cost: number): void {
    const lane = this.#lanes.get(client)
    if (lane !== undefined) this.#order.raise(lane, lane.rank + cost)
  }

  #unlink(lane: Lane<Item>, ticket: Ticket<Item>, refund: number): void {
    const wasFirst = lane.tickets.first === ticket
    lane.tickets.delete(ticket)
    this.#size--
    if (!wasFirst) return
    this.#order.remove(lane)
    const next = lane.tickets.first
    if (next === undefined) this.#lanes.delete(ticket.client)
    else this.#order.add(lane, Math.max(lane.rank - refund + next.cost, this.#virtualTime))
    // Keeps ranks small enough to be exact.
    if (this.#size === 0) this.#virtualTime = 0
  }
}
