import { readCanceledError } from '../async/cancel-signal.js'
import { invariant, MetastoreError } from '../errors/errors.js'
import type { Clock, Timer } from '../time/clock.js'
import { type Claimant, maxWaitingRequests } from './fair-budget.js'
import { type ClientId, FairQueue, programClient, type Ticket } from './fair-queue.js'
import type { TransferProgress } from './progress.js'

const stallCheckMs = 250
/** A client may be about to read its own streams, and harms nobody else meanwhile. */
const ownStallMs = 10_000

/** Responses that a client has not read yet. */
export interface Backlog {
  readonly client: ClientId
  /** Includes buffers that it shares with other backlogs. */
  readonly unsentBytes: number
  readonly progress: TransferProgress
  /** The most that a reset would return to the pool. */
  bytesIn(pool: ResponsePool): number
  /** Resets the call, and returns its bytes to the pool. */
  discard(): void
}

/** A response that can give its memory back without failing. */
export interface Evictable {
  evict(): void
}

interface Waiter {
  readonly bytes: number
  admit(): void
  reject(error: unknown): void
}

/** Exists while a client holds memory or waits for it. */
interface Account {
  readonly client: ClientId
  used: number
  /** In arrival order. */
  readonly waiters: Set<Waiter>
  /** The first waiter's place in the queue, unless the client has used up its share. */
  ticket: Ticket<Account> | undefined
}

/**
 * Memory that clients hold for as long as they take to read. One connection gets at most half of it, or
 * one response, so that it cannot hold up the others. Stalled readers are reset only to make room.
 */
export class ResponsePool {
  readonly capacity: number
  readonly backlogs = new Set<Backlog>()
  readonly evictables = new Set<Evictable>()
  readonly #clock: Clock
  readonly #accounts = new Map<ClientId, Account>()
  readonly #queue = new FairQueue<Account>()
  /** The accounts in the queue, in arrival order. */
  readonly #queued = new Set<Account>()
  #used = 0
  #waitingCount = 0
  #isResetting = false
  #stallCheck: Timer | undefined

  constructor(clock: Clock, capacity: number) {
    this.#clock = clock
    this.capacity = capacity
  }

  get used(): number {
    return this.#used
  }

  get waitingCount(): number {
    return this.#waitingCount
  }

  /** Whether `bytes` fit, and taking them would overtake nobody. */
  admits(client: ClientId, bytes: number): boolean {
    const isWaiting = (this.#accounts.get(client)?.waiters.size ?? 0) > 0
    return this.#queue.size === 0 && !isWaiting && this.fits(client, bytes)
  }

  /** Whether there is room for `bytes`, apart from `heldBytes` that they would replace. */
  fits(client: ClientId, bytes: number, heldBytes = 0): boolean {
    const ownBytes = this.#accounts.get(client)?.used ?? 0
    return this.#fitsAll(bytes, heldBytes) && this.#fitsShare(ownBytes - heldBytes, bytes)
  }

  /** Adds to a client's use without waiting, or subtracts from it. */
  charge(client: ClientId, bytes: number): void {
    const account = this.#accountOf(client)
    account.used += bytes
    this.#used += bytes
    invariant(account.used >= 0, 'a client returns no more memory than it took')
    this.#update(account)
    this.#admit()
  }

  /** Charges `bytes` in the client's turn. Rejects like {@link FairBudget.acquire}. */
  wait(bytes: number, { client = programClient, signal }: Claimant): Promise<void> {
    if (signal?.aborted) return Promise.reject(readCanceledError(signal.reason))
    if (this.#waitingCount >= maxWaitingRequests) {
      return Promise.reject(new MetastoreError('too-many-requests'))
    }
    const account = this.#accountOf(client)
    return new Promise((resolve, reject) => {
      const remove = (): void => {
        signal?.removeEventListener('abort', cancel)
        if (firstWaiter(account) === waiter) this.#dequeue(account)
        account.waiters.delete(waiter)
        this.#waitingCount--
        this.#update(account)
      }
      const cancel = (): void => {
        waiter.reject(readCanceledError(signal?.reason))
        this.#admit()
      }
      const waiter: Waiter = {
        bytes,
        admit: () => {
          account.used += bytes
          this.#used += bytes
          remove()
          resolve()
        },
        reject: (error) => {
          remove()
          reject(error)
        },
      }
      account.waiters.add(waiter)
      this.#waitingCount++
      signal?.addEventListener('abort', cancel)
      this.#update(account)
      this.#admit()
      this.evict()
    })
  }

  evict(): void {
    for (const each of this.evictables) each.evict()
  }

  rejectWaiting(error: unknown): void {
    for (const { waiters } of this.#accounts.values()) {
      for (const waiter of waiters) waiter.reject(error)
    }
    this.#admit()
  }

  /** A large amount needs only half of the pool to be free, and overdraws it. */
  #fitsAll(bytes: number, freedBytes = 0): boolean {
    return this.#used - freedBytes + Math.min(bytes, this.capacity / 2) <= this.capacity
  }

  /** A large amount does not wait for the client's last few bytes, which a busy watch always has. */
  #fitsShare(ownBytes: number, bytes: number): boolean {
    return ownBytes <= this.capacity / 16 || ownBytes + bytes <= this.capacity / 2
  }

  #accountOf(client: ClientId): Account {
    let account = this.#accounts.get(client)
    if (account === undefined) {
      account = { client, used: 0, waiters: new Set(), ticket: undefined }
      this.#accounts.set(client, account)
    }
    return account
  }

  /** Queues the client's first waiter while its share has room, and forgets an idle client. */
  #update(account: Account): void {
    const waiter = firstWaiter(account)
    if (waiter === undefined) {
      if (account.used === 0) this.#accounts.delete(account.client)
    } else if (!this.#fitsShare(account.used, waiter.bytes)) this.#dequeue(account)
    else if (account.ticket === undefined) {
      account.ticket = this.#queue.push(account.client, waiter.bytes, account)
      this.#queued.add(account)
    }
  }

  #dequeue(account: Account): void {
    if (account.ticket !== undefined) this.#queue.remove(account.ticket)
    account.ticket = undefined
    this.#queued.delete(account)
  }

  #admit(): void {
    if (this.#isResetting) return
    for (let next = this.#queue.first; next && this.#fitsAll(next.cost); next = this.#queue.first) {
      this.#queue.shift()
      firstWaiter(next.item)?.admit()
    }
    if (this.#waitingCount > 0) {
      this.#stallCheck ??= this.#clock.schedule(stallCheckMs, () => this.#resetStalled())
    } else if (this.#stallCheck !== undefined) {
      this.#stallCheck.cancel()
      this.#stallCheck = undefined
    }
  }

  /** Resets the largest stalled backlogs, until there is room for the clients that wait. */
  #resetStalled(): void {
    this.#stallCheck = undefined
    this.evict()
    const usedBefore = this.#used
    let wantedBytes = 0
    for (const { ticket } of this.#queued) {
      wantedBytes += Math.min(ticket?.cost ?? 0, this.capacity / 2)
    }
    const stalled = [...this.backlogs]
      .filter(({ progress }) => progress.isStalled)
      .map((backlog) => ({ backlog, bytes: backlog.bytesIn(this) }))
    const stalledBytes = stalled.reduce((sum, { bytes }) => sum + bytes, 0)
    // Resets are pointless while the readers that make progress leave no room.
    if (!this.#fitsAll(this.#queue.first?.cost ?? 0, stalledBytes)) wantedBytes = 0
    this.#isResetting = true
    for (const { backlog } of stalled.sort((left, right) => right.bytes - left.bytes)) {
      const isNeeded = wantedBytes > 0 && this.#used + wantedBytes > this.capacity
      const blocksItself = this.#waitsForShare(backlog.client)
      if (isNeeded || (blocksItself && backlog.progress.overdueMs >= ownStallMs)) backlog.discard()
    }
    this.#isResetting = false
    if (this.#used < usedBefore) this.#admitNewest()
    this.#admit()
  }

  #waitsForShare(client: ClientId): boolean {
    const account = this.#accounts.get(client)
    return account !== undefined && account.waiters.size > 0 && account.ticket === undefined
  }

  /** Spares a newcomer from waiting until a whole burst of stalled clients has been reset. */
  #admitNewest(): void {
    const newest = [...this.#queued].at(-1)
    const waiter = newest && firstWaiter(newest)
    if (waiter !== undefined && this.#fitsAll(waiter.bytes)) waiter.admit()
  }
}

function firstWaiter({ waiters }: Account): Waiter | undefined {
  return waiters.size === 0 ? undefined : waiters.values().next().value
}
