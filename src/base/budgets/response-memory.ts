import { MetastoreError } from '../errors/errors.js'
import type { Clock } from '../time/clock.js'
import type { Claimant } from './fair-budget.js'
import { type ClientId, programClient } from './fair-queue.js'
import { type Backlog, ResponsePool } from './response-pool.js'

/** Responses up to this size have their own pool, so that they never wait behind large ones. */
const smallResponseBytes = 64 * 1024
/** A reader is stalled if it takes less than `progressBytes` of its responses in this time. */
const stallMs = 5_000
const progressBytes = 16 * 1024
/**
 * Socket buffers and flow control make a slow reader's progress visible only in bursts. One that
 * has continued after a pause of `pauseMs` is given `slowStallMs`.
 */
const pauseMs = 2_500
const slowStallMs = 30_000
/** An admitted stream skips the queue for this long, so that it is not held to one response. */
const turnMs = 1_000
/** Approximate memory of a call that stays open for its unsent responses. */
const callBytes = 2048

export interface ResponseMemoryLimits {
  readonly capacity: number
  readonly maxResponseBytes: number
}

/**
 * The memory of reads and responses. A read takes a {@link Reservation} before it allocates. The
 * host then counts the response as {@link UnsentResponses} until the socket has taken it.
 */
export class ResponseMemory {
  readonly clock: Clock
  readonly maxResponseBytes: number
  readonly small: ResponsePool
  readonly large: ResponsePool
  #unsentBytes = 0
  #largest: Backlog | undefined

  constructor(clock: Clock, { capacity, maxResponseBytes }: ResponseMemoryLimits) {
    this.clock = clock
    this.maxResponseBytes = maxResponseBytes
    this.small = new ResponsePool(clock, capacity / 6)
    this.large = new ResponsePool(clock, capacity - this.small.capacity)
  }

  get used(): number {
    return this.small.used + this.large.used
  }

  get waitingCount(): number {
    return this.small.waitingCount + this.large.waitingCount
  }

  /** Whether streams should buffer as little as they can. */
  get isScarce(): boolean {
    return this.waitingCount > 0 || this.used > this.large.capacity / 4
  }

  poolFor(bytes: number): ResponsePool {
    return bytes <= smallResponseBytes ? this.small : this.large
  }

  rejectWaiting(error: unknown): void {
    this.small.rejectWaiting(error)
    this.large.rejectWaiting(error)
  }

  /**
   * Records that a backlog has changed by `bytes`. Some responses cannot wait, such as those of
   * writes. If they overdraw the budget by half, apart from the largest, the slowest readers are reset.
   */
  countUnsent(backlog: Backlog, bytes: number): void {
    this.#unsentBytes += bytes
    if (bytes < 0) return
    if (backlog.bytes >= (this.#largest?.bytes ?? 0)) this.#largest = backlog
    const capacity = this.small.capacity + this.large.capacity
    const exceeds = (limit: number) => this.#unsentBytes - (this.#largest?.bytes ?? 0) > limit
    if (!exceeds(1.5 * capacity)) return
    const backlogs = [...this.small.backlogs, ...this.large.backlogs]
    const ranked = backlogs.map((each) => ({ each, overdueMs: each.overdueMs }))
    for (const { each } of ranked.sort((left, right) => right.overdueMs - left.overdueMs)) {
      if (exceeds(1.25 * capacity)) each.discard()
    }
  }
}

/** One request's room for a response that the host does not have yet. Its owner releases it. */
export class Reservation {
  readonly #memory: ResponseMemory
  readonly #claimant: Claimant
  readonly #client: ClientId
  #bytes = 0
  #turnEndsMs = Number.NEGATIVE_INFINITY

  constructor(memory: ResponseMemory, claimant: Claimant = {}) {
    this.#memory = memory
    this.#claimant = claimant
    this.#client = claimant.client ?? programClient
  }

  get bytes(): number {
    return this.#bytes
  }

  /** Grows to `bytes` if that needs no waiting. A read that has room already may overtake others. */
  tryGrow(bytes: number): boolean {
    if (bytes <= this.#bytes) return true
    if (bytes > this.#memory.maxResponseBytes) return false
    const pool = this.#memory.poolFor(bytes)
    const isAdmitted = this.#bytes > 0 && pool === this.#memory.poolFor(this.#bytes)
    const hasRoom = isAdmitted
      ? pool.fits(this.#client, bytes, this.#bytes)
      : pool.admits(this.#client, bytes)
    if (hasRoom) this.resize(bytes)
    return hasRoom
  }

  /**
   * Replaces the reservation. It holds nothing while it waits, which rules out deadlock. Returns a
   * promise only if it has to wait, or fails: with the signal's error or `too-many-requests`.
   */
  reserve(bytes: number): Promise<void> | undefined {
    const memory = this.#memory
    this.release()
    if (bytes > memory.maxResponseBytes) return Promise.reject(tooLargeError(memory))
    if (this.tryGrow(bytes)) return undefined
    const pool = memory.poolFor(bytes)
    const hasTurn = memory.clock.nowMs() < this.#turnEndsMs && bytes <= pool.capacity / 16
    if (hasTurn && pool.fits(this.#client, 0)) {
      this.resize(bytes)
      return undefined
    }
    return pool.wait(bytes, this.#claimant).then(() => {
      this.#bytes = bytes
      this.#turnEndsMs = memory.clock.nowMs() + turnMs
    })
  }

  /** Records the real size, even if there is no room for it. */
  resize(bytes: number): void {
    const before = this.#bytes
    if (bytes === before) return
    this.#bytes = bytes
    const from = this.#memory.poolFor(before)
    const to = this.#memory.poolFor(bytes)
    if (from === to) to.charge(this.#client, bytes - before)
    else {
      if (bytes > 0) to.charge(this.#client, bytes)
      if (before > 0) from.charge(this.#client, -before)
    }
  }

  /** Idempotent. */
  release(): void {
    this.resize(0)
  }
}

function tooLargeError({ maxResponseBytes }: ResponseMemory): MetastoreError {
  const limit = `this member has memory for at most ${maxResponseBytes} bytes in one response`
  const advice = 'request fewer keys, or stream them in key order'
  return new MetastoreError('too-many-requests', `${limit}: ${advice}`)
}

/** The responses of one call that the socket has not taken yet. */
export class UnsentResponses implements Backlog {
  readonly client: ClientId
  readonly #memory: ResponseMemory
  readonly #reset: () => void
  readonly #pool: ResponsePool
  #bytes = 0
  #progressMs = 0
  #bytesSinceProgress = 0
  #patienceMs = stallMs

  /** `totalBytes` is the size of the response, or Infinity for a stream. `reset` must drop it. */
  constructor(memory: ResponseMemory, client: ClientId, totalBytes: number, reset: () => void) {
    this.#pool = memory.poolFor(totalBytes)
    this.#memory = memory
    this.client = client
    this.#reset = reset
  }

  get bytes(): number {
    return this.#bytes
  }

  get overdueMs(): number {
    return this.#memory.clock.nowMs() - this.#progressMs - this.#patienceMs
  }

  /** Records how many bytes are unsent now. */
  set(unsentBytes: number): void {
    const bytes = unsentBytes > 0 ? unsentBytes + callBytes : 0
    const before = this.#bytes
    if (bytes === before) return
    this.#bytes = bytes
    if (before === 0) this.#progressMs = this.#memory.clock.nowMs()
    else if (bytes < before) this.#onSent(before - bytes)
    if (before === 0) this.#pool.backlogs.add(this)
    else if (bytes === 0) this.#pool.backlogs.delete(this)
    this.#pool.charge(this.client, bytes - before)
    this.#memory.countUnsent(this, bytes - before)
  }

  discard(): void {
    this.set(0)
    this.#reset()
  }

  #onSent(bytes: number): void {
    this.#bytesSinceProgress += bytes
    if (this.#bytesSinceProgress < progressBytes) return
    const nowMs = this.#memory.clock.nowMs()
    if (nowMs - this.#progressMs >= pauseMs) this.#patienceMs = slowStallMs
    this.#progressMs = nowMs
    this.#bytesSinceProgress = 0
  }
}
