import { type CancelSignal, readCanceledError } from '../async/cancel-signal.js'
import { invariant, MetastoreError } from '../errors/errors.js'
import { type ClientId, FairQueue, programClient } from './fair-queue.js'

/** How many requests may wait for one resource. */
export const maxWaitingRequests = 100_000

/** The request that waits. */
export interface Claimant {
  readonly client?: ClientId | undefined
  readonly signal?: CancelSignal | undefined
}

export interface Waiter {
  admit(): void
  reject(error: unknown): void
}

/**
 * Waits until the owner of `queue` admits or rejects the claimant. Also rejects with
 * `too-many-requests` if the queue is full, and with the signal's error, after which a claimant
 * that was queued calls `onLeft`.
 */
export function waitInQueue(
  queue: FairQueue<Waiter>,
  cost: number,
  { client = programClient, signal }: Claimant,
  onLeft?: () => void,
): Promise<void> {
  if (signal?.aborted) return Promise.reject(readCanceledError(signal.reason))
  if (queue.size >= maxWaitingRequests) {
    return Promise.reject(new MetastoreError('too-many-requests'))
  }
  return new Promise((resolve, reject) => {
    const leave = (): void => {
      queue.remove(ticket)
      reject(readCanceledError(signal?.reason))
      onLeft?.()
    }
    const ticket = queue.push(client, cost, {
      admit: () => {
        signal?.removeEventListener('abort', leave)
        resolve()
      },
      reject: (error) => {
        signal?.removeEventListener('abort', leave)
        reject(error)
      },
    })
    signal?.addEventListener('abort', leave)
  })
}

/**
 * A counting semaphore for slots or bytes, whose waiters take turns by client. An amount above the
 * capacity is granted once nothing else is held. To rule out deadlock, a holder must not wait again.
 */
export class FairBudget {
  readonly capacity: number
  readonly #waiting = new FairQueue<Waiter>()
  #used = 0

  constructor(capacity: number) {
    this.capacity = capacity
  }

  get used(): number {
    return this.#used
  }

  get waitingCount(): number {
    return this.#waiting.size
  }

  isWaiting(client: ClientId): boolean {
    return this.#waiting.has(client)
  }

  /**
   * Takes `amount`, which the caller must {@link release}. Returns a promise only if it has to wait.
   * That rejects with the signal's error, or with `too-many-requests` if the queue is full.
   */
  acquire(amount: number, claimant: Claimant): Promise<void> | undefined {
    if (this.#waiting.size === 0 && this.#fits(amount)) {
      this.#used += amount
      return undefined
    }
    const turn = waitInQueue(this.#waiting, amount, claimant, () => this.#admit())
    this.#admit()
    return turn
  }

  /** Holds `amount` while `work` runs, which starts synchronously unless it has to wait. */
  async run<T>(amount: number, claimant: Claimant, work: () => Promise<T>): Promise<T> {
    const turn = this.acquire(amount, claimant)
    if (turn !== undefined) await turn
    try {
      return await work()
    } finally {
      this.release(amount)
    }
  }

  release(amount: number): void {
    invariant(amount <= this.#used, 'a budget gets back no more than was taken')
    this.#used -= amount
    this.#admit()
  }

  /** Fails all requests that are waiting now. */
  rejectWaiting(error: unknown): void {
    while (this.#waiting.size > 0) this.#waiting.shift()?.reject(error)
  }

  #fits(amount: number): boolean {
    return this.#used === 0 || this.#used + amount <= this.capacity
  }

  #admit(): void {
    for (let next = this.#waiting.first; next !== undefined; next = this.#waiting.first) {
      if (!this.#fits(next.cost)) return
      this.#used += next.cost
      this.#waiting.shift()?.admit()
    }
  }
}
