import type { HeapItem } from '../../base/collections/min-heap.js'
import type { Clock } from '../../base/time/clock.js'
import { DueBatches, type Pace } from './due-batches.js'

/** Checkpoint interval per lease, as in etcd. */
const intervalMs = 5 * 60 * 1000

/** Checkpoints 100,000 leases of the same age within seconds, in steps of a few milliseconds. */
const pace: Pace = { maxBatch: 200, pauseMs: 20, retryDelayMs: 500 }

/** The lease fields needed for checkpointing. */
export interface TimedLease {
  readonly id: bigint
  readonly ttlSeconds: number
  /** Remaining TTL at the last checkpoint, if any. */
  readonly remainingSeconds: number | undefined
  /** When the lease expires. Only valid on the leader. */
  readonly deadlineMs: number
}

export interface LeaseRemainder {
  readonly id: bigint
  /** 0 clears the checkpoint, so that a new leader grants the full TTL. */
  readonly remainingSeconds: number
}

export interface LeaseCheckpointsOptions {
  /** The clock for lease expiry. */
  readonly clock: Clock
  /** The clock for the pauses between batches. */
  readonly paceClock: Clock
  /** If false, every new leader resets all leases to their full TTL. */
  readonly enabled: boolean
  /**
   * Proposes as the leader of the current term, and settles when the proposal is applied or fails.
   * Proposals must be applied in call order.
   */
  readonly propose: (remainders: readonly LeaseRemainder[]) => Promise<void>
  /** Called when a batch fails. */
  readonly onError: ((error: unknown) => void) | undefined
}

interface Entry extends HeapItem {
  readonly lease: TimedLease
}

/**
 * Writes the remaining TTL of long leases to the log every few minutes, so that a leader change
 * does not reset it. A renewal clears the lease's checkpoint.
 */
export class LeaseCheckpoints {
  readonly #due: DueBatches<Entry>
  readonly #entries = new Map<TimedLease, Entry>()
  /**
   * Leases whose last checkpoint was proposed but not confirmed, so it may or may not be in the
   * log.
   */
  readonly #unconfirmed = new Set<TimedLease>()
  readonly #clearing = new Map<TimedLease, Promise<void>>()
  #leading = false
  readonly #options: LeaseCheckpointsOptions

  constructor(options: LeaseCheckpointsOptions) {
    this.#options = options
    const { clock, paceClock, onError } = options
    this.#due = new DueBatches<Entry>({
      clock,
      paceClock,
      pace,
      dueMs: ({ lease }) => this.#dueMs(lease),
      execute: (batch) => this.#checkpoint(batch.map(({ lease }) => lease)),
      mustRepeat: (entry, succeeded) => !succeeded && this.#entries.get(entry.lease) === entry,
      onError,
    })
  }

  /** Returns the TTL that a new leader assigns to a lease. */
  secondsLeft({ remainingSeconds, ttlSeconds }: TimedLease): number {
    return this.#options.enabled ? (remainingSeconds ?? ttlSeconds) : ttlSeconds
  }

  /** Called on the leader once it has applied all checkpoints from earlier terms. */
  start(leases: Iterable<TimedLease>): void {
    this.stop()
    if (!this.#options.enabled) return
    this.#leading = true
    for (const lease of leases) this.#enter(lease)
    this.#due.start(this.#entries.values())
  }

  stop(): void {
    this.#leading = false
    this.#due.stop()
    this.#entries.clear()
    this.#unconfirmed.clear()
    this.#clearing.clear()
  }

  /** Called when a lease is granted or its checkpoint changes. */
  changed(lease: TimedLease): void {
    if (!this.#leading) return
    this.#leave(lease)
    const entry = this.#enter(lease)
    if (entry !== undefined) this.#due.add(entry, entry.rank)
  }

  /**
   * Checkpoints identify leases only by ID. One that this leader did not propose for this lease
   * belongs to an earlier grant of the ID, and is cleared so that the next leader does not use its
   * TTL.
   */
  applied(lease: TimedLease): void {
    this.changed(lease)
    if (!this.#leading || lease.remainingSeconds === undefined || this.#unconfirmed.has(lease))
      return
    // Deferred until the current entry has been applied.
    this.#options.paceClock.schedule(0, () => {
      if (this.#leading) this.clear(lease).catch((error: unknown) => this.#options.onError?.(error))
    })
  }

  gone(lease: TimedLease): void {
    this.#leave(lease)
    this.#unconfirmed.delete(lease)
    this.#clearing.delete(lease)
  }

  /** Whether a renewal must first {@link clear} the lease's checkpoint. */
  mustClear(lease: TimedLease): boolean {
    return lease.remainingSeconds !== undefined || this.#unconfirmed.has(lease)
  }

  /** Clears a lease's checkpoint. Concurrent renewals of the same lease share one proposal. */
  clear(lease: TimedLease): Promise<void> {
    const underWay = this.#clearing.get(lease)
    if (underWay !== undefined) return underWay
    const clearing = this.#forget(lease).finally(() => {
      if (this.#clearing.get(lease) !== clearing) return
      this.#clearing.delete(lease)
      this.changed(lease)
    })
    this.#clearing.set(lease, clearing)
    return clearing
  }

  /** A lease that expires before its next checkpoint needs none. */
  #enter(lease: TimedLease): Entry | undefined {
    const nowMs = this.#options.clock.nowMs()
    if (lease.deadlineMs - nowMs <= intervalMs) return undefined
    const dueMs = Math.min(this.#checkpointedAtMs(lease), nowMs) + intervalMs
    const entry: Entry = { lease, rank: dueMs, place: -1 }
    this.#entries.set(lease, entry)
    return entry
  }

  #leave(lease: TimedLease): void {
    const entry = this.#entries.get(lease)
    if (entry !== undefined) this.#due.remove(entry)
    this.#entries.delete(lease)
  }

  async #forget(lease: TimedLease): Promise<void> {
    await this.#options.propose([{ id: lease.id, remainingSeconds: 0 }])
    this.#unconfirmed.delete(lease)
  }

  async #checkpoint(leases: readonly TimedLease[]): Promise<void> {
    const nowMs = this.#options.clock.nowMs()
    // Skip leases that are being renewed: the checkpoint would be applied after the renewal and
    // shorten the lease.
    const noted = leases.filter(
      (lease) => lease.deadlineMs > nowMs && !this.#clearing.has(lease) && this.#entries.has(lease),
    )
    if (noted.length === 0) return
    for (const lease of noted) this.#unconfirmed.add(lease)
    await this.#options.propose(
      noted.map((lease) => ({
        id: lease.id,
        remainingSeconds: Math.ceil((lease.deadlineMs - nowMs) / 1000),
      })),
    )
    for (const lease of noted) this.#unconfirmed.delete(lease)
  }

  /** When the last checkpoint was made, calculated from the deadline. */
  #checkpointedAtMs(lease: TimedLease): number {
    return lease.deadlineMs - (lease.remainingSeconds ?? lease.ttlSeconds) * 1000
  }

  /** Due immediately if the checkpointed TTL is too short because a renewal failed to clear it. */
  #dueMs(lease: TimedLease): number {
    const nowMs = this.#options.clock.nowMs()
    const checkpointedAtMs = this.#checkpointedAtMs(lease)
    return checkpointedAtMs > nowMs ? nowMs : checkpointedAtMs + intervalMs
  }
}
