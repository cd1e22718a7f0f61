import { type Linked, LinkedSet } from '../collections/collections.js'
import { type HeapItem, MinHeap } from '../collections/min-heap.js'

/**
 * Whom work is accounted to: a connection, or {@link programClient}. It contains user text. See
 * {@link connectionOf} for connections that share an identity.
 */
export type ClientId = string

/** Names one connection of a user or certificate. `connection` must not contain a newline. */
export function connectionOf(identity: string, connection: string): ClientId {
  return `${connection}\n${identity}`
}

/** The client's user or certificate, or else the client itself. */
export function identityOf(client: ClientId): string {
  return client.slice(client.indexOf('\n') + 1)
}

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
  readonly identity: Identity
  /** What the first item has added to the rank. */
  firstCost: number
}

interface Identity {
  readonly name: string
  /** Its waiting clients. Each one's costs are multiplied by this, so that they split one share. */
  lanes: number
}

/**
 * Serves first the client that has used least since it began to wait, and each client's items in
 * order (self-clocked fair queueing). No item starves, and only waiting clients take memory.
 * Opening more connections gains an identity nothing.
 */
export class FairQueue<Item> {
  readonly #lanes = new Map<ClientId, Lane<Item>>()
  readonly #identities = new Map<string, Identity>()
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

  /** Whether any item of the client's identity is waiting. */
  has(client: ClientId): boolean {
    return this.#identities.has(identityOf(client))
  }

  /** `cost` must be positive, and in the same unit for all items. */
  push(client: ClientId, cost: number, item: Item): Ticket<Item> {
    const ticket = { client, cost, item, linkedBefore: undefined, linkedAfter: undefined }
    let lane = this.#lanes.get(client)
    if (lane === undefined) {
      const name = identityOf(client)
      const identity = this.#identities.get(name) ?? { name, lanes: 0 }
      if (identity.lanes++ === 0) this.#identities.set(name, identity)
      lane = {
        tickets: new LinkedSet(),
        identity,
        firstCost: cost * identity.lanes,
        rank: 0,
        place: -1,
      }
      this.#lanes.set(client, lane)
      this.#order.add(lane, this.#virtualTime + lane.firstCost)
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
    this.#unlink(lane, ticket, lane.firstCost)
    return true
  }

  /** Delays a client's waiting items by a cost that became known only after its work ran. */
  charge(client: ClientId, cost: number): void {
    const lane = this.#lanes.get(client)
    if (lane !== undefined) this.#order.raise(lane, lane.rank + cost * lane.identity.lanes)
  }

  #unlink(lane: Lane<Item>, ticket: Ticket<Item>, refund: number): void {
    const wasFirst = lane.tickets.first === ticket
    lane.tickets.delete(ticket)
    this.#size--
    if (!wasFirst) return
    this.#order.remove(lane)
    const next = lane.tickets.first
    const { identity } = lane
    if (next === undefined) {
      this.#lanes.delete(ticket.client)
      if (--identity.lanes === 0) this.#identities.delete(identity.name)
    } else {
      lane.firstCost = next.cost * identity.lanes
      this.#order.add(lane, Math.max(lane.rank - refund + lane.firstCost, this.#virtualTime))
    }
    // Keeps ranks small enough to be exact.
    if (this.#size === 0) this.#virtualTime = 0
  }
}
