import { invariant, MetastoreError } from '../errors/errors.js'
import type { Clock } from '../time/clock.js'
import type { Claimant } from './fair-budget.js'
import { type ClientId, programClient } from './fair-queue.js'
import { type Backlog, ResponsePool } from './response-pool.js'

/** Each class of response has its own pool, so that it never waits behind a larger class. */
const smallResponseBytes = 64 * 1024
/** Covers any single key, a page of keys, and a chunk of a stream. */
export const mediumResponseBytes = 2 * 1024 * 1024
/** An admitted stream skips the queue for this long, so that it is not held to one response. */
const turnMs = 1_000

export interface ResponseMemoryLimits {
  readonly capacity: number
  readonly maxResponseBytes: number
  readonly onReset?: ((client: ClientId, reason: string) => void) | undefined
}

/**
 * The memory of reads and responses. A read takes a {@link Reservation} before it allocates. The
 * host then counts the response as a {@link Backlog} until the socket has taken it.
 */
export class ResponseMemory {
  readonly clock: Clock
  readonly maxResponseBytes: number
  readonly small: ResponsePool
  readonly medium: ResponsePool
  readonly large: ResponsePool
  /** For the buffers that watch streams share. It overlaps the others, so that no read waits for it. */
  readonly events: ResponsePool
  readonly capacity: number
  /** How many calls have been reset with their responses unsent. */
  resetCount = 0
  readonly #onReset: ResponseMemoryLimits['onReset']
  readonly #backlogs = new Set<Backlog>()
  /** How many backlogs hold each shared buffer. */
  readonly #holders = new Map<Buffer, number>()
  #unsentBytes = 0
  #largest: Backlog | undefined

  constructor(clock: Clock, { capacity, maxResponseBytes, onReset }: ResponseMemoryLimits) {
    this.clock = clock
    this.capacity = capacity
    this.maxResponseBytes = maxResponseBytes
    this.#onReset = onReset
    this.small = new ResponsePool(clock, capacity / 6)
    this.medium = new ResponsePool(clock, capacity / 3)
    this.large = new ResponsePool(clock, capacity / 2)
    this.events = new ResponsePool(clock, (capacity * 2) / 3)
  }

  get used(): number {
    return this.small.used + this.medium.used + this.large.used + this.events.used
  }

  get waitingCount(): number {
    return (
      this.small.waitingCount +
      this.medium.waitingCount +
      this.large.waitingCount +
      this.events.waitingCount
    )
  }

  /** Whether streams should buffer as little as they can. */
  get isScarce(): boolean {
    const { small, medium } = this
    const usedBytes = small.used + medium.used + this.events.used
    return small.waitingCount + medium.waitingCount > 0 || usedBytes > medium.capacity / 4
  }

  poolFor(bytes: number): ResponsePool {
    if (bytes <= smallResponseBytes) return this.small
    return bytes <= mediumResponseBytes ? this.medium : this.large
  }

  rejectWaiting(error: unknown): void {
    for (const pool of [this.small, this.medium, this.large, this.events]) pool.rejectWaiting(error)
  }

  reportReset(client: ClientId, reason = 'its memory was needed for other responses'): void {
    this.resetCount++
    this.#onReset?.(client, reason)
  }

  /** Adds or removes one holder of each buffer. */
  countShared(buffers: readonly Buffer[], holders: 1 | -1): void {
    for (const buffer of buffers) {
      const before = this.#holders.get(buffer) ?? 0
      const after = before + holders
      invariant(after >= 0, 'only a holder releases a shared buffer')
      if (after === 0) this.#holders.delete(buffer)
      else this.#holders.set(buffer, after)
      if (before === 0 || after === 0) this.events.charge('shared', holders * buffer.length)
    }
  }

  /** Records that a backlog has changed, and its own memory by `bytes`. */
  countUnsent(backlog: Backlog, bytes: number): void {
    this.#unsentBytes += bytes
    invariant(this.#unsentBytes >= 0, 'no more bytes are sent than were queued')
    if (backlog.unsentBytes > 0) this.#backlogs.add(backlog)
    else this.#backlogs.delete(backlog)
  }

  /**
   * Some responses cannot wait, such as those of writes and watches. If they overdraw the budget by
   * half, apart from the largest, the slowest readers are reset.
   */
  limitOverdraft(grown: Backlog): void {
    if (grown.unsentBytes >= (this.#largest?.unsentBytes ?? 0)) this.#largest = grown
    if (this.#exceeds(1.5)) this.large.evict()
    if (!this.#exceeds(1.5)) return
    const ranked = [...this.#backlogs].map((each) => ({ each, overdueMs: each.progress.overdueMs }))
    for (const { each } of ranked.sort((left, right) => right.overdueMs - left.overdueMs)) {
      if (this.#exceeds(1.25) && each.unsentBytes > 0) each.discard()
    }
  }

  #exceeds(factor: number): boolean {
    const bytes = this.#unsentBytes + this.events.used - (this.#largest?.unsentBytes ?? 0)
    return bytes > factor * this.capacity
  }
}

/** One request's room for a response that the host does not have yet. Its owner releases it. */
export class Reservation {
  readonly #memory: ResponseMemory
  readonly #pool: ResponsePool | undefined
  readonly #claimant: Claimant
  readonly #client: ClientId
  #bytes = 0
  #turnEndsMs = Number.NEGATIVE_INFINITY

  /** By default, the size selects the pool. */
  constructor(memory: ResponseMemory, claimant: Claimant = {}, pool?: ResponsePool) {
    this.#pool = pool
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
    const pool = this.#poolFor(bytes)
    const isAdmitted = this.#bytes > 0 && pool === this.#poolFor(this.#bytes)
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
    const pool = this.#poolFor(bytes)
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
    const from = this.#poolFor(before)
    const to = this.#poolFor(bytes)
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

  #poolFor(bytes: number): ResponsePool {
    return this.#pool ?? this.#memory.poolFor(bytes)
  }
}

function tooLargeError({ maxResponseBytes }: ResponseMemory): MetastoreError {
  const limit = `this member has memory for at most ${maxResponseBytes} bytes in one response`
  const advice = 'request fewer keys, or stream them in key order'
  return new MetastoreError('too-many-requests', `${limit}: ${advice}`)
}
