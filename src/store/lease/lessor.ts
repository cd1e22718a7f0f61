import { abortable, type CancelSignal, writeCanceledError } from '../../base/async/cancel-signal.js'
import type { HeapItem } from '../../base/collections/min-heap.js'
import { MetastoreError } from '../../base/errors/errors.js'
import type { Clock } from '../../base/time/clock.js'
import { DueBatches, type Pace } from './due-batches.js'
import { LeaseCheckpoints, type LeaseRemainder } from './lease-checkpoints.js'

const never = Number.POSITIVE_INFINITY

export interface LessorOptions {
  readonly clock: Clock
  /** The clock for lease expiry. Defaults to `clock`. */
  readonly leaseClock?: Clock | undefined
  /**
   * Proposes revocations, and settles when they are applied or fail. Must propose in the current
   * term and never forward: a new leader extends leases, so only the leader that saw a lease expire
   * may revoke it.
   */
  readonly expire: (ids: readonly bigint[]) => Promise<void>
  /** Batch size and pauses for revoking expired leases. */
  readonly pace: Pace
  /**
   * Proposes checkpoints of remaining TTLs, in call order and under the same conditions as
   * `expire`. 0 clears a checkpoint.
   */
  readonly checkpoint: (remainders: readonly LeaseRemainder[]) => Promise<void>
  /** Whether checkpoints preserve remaining TTLs across leader changes. */
  readonly checkpoints: boolean
  /** How long the renewal of an expired lease waits for its revocation. */
  readonly lateRenewalTimeoutMs: number
  /** Called when `expire` or a background `checkpoint` fails. */
  readonly onError?: (what: string, error: unknown) => void
}

interface Lease extends HeapItem {
  readonly id: bigint
  readonly ttlSeconds: number
  /** Remaining TTL at the last checkpoint. If undefined, a new leader grants the full TTL. */
  remainingSeconds: number | undefined
  /** When the lease expires. Only valid on the leader. */
  deadlineMs: number
  lateRenewals: LateRenewals | undefined
}

/**
 * Tracks lease deadlines on the leader and proposes the revocation of expired leases, retrying
 * until it is applied. Followers only track which leases exist.
 */
export class Lessor {
  readonly #leases = new Map<bigint, Lease>()
  /**
   * By lease ID, the number of pending renewals that arrived before the deadline. A renewal can
   * arrive before its lease's grant is applied.
   */
  readonly #pendingRenewals = new Map<bigint, number>()
  readonly #expiry: DueBatches<Lease>
  readonly #checkpoints: LeaseCheckpoints
  readonly #clock: Clock
  #leading = false
  #closed = false
  readonly #options: LessorOptions

  constructor(options: LessorOptions) {
    this.#options = options
    const { clock: paceClock, leaseClock: clock = paceClock, pace, onError } = options
    this.#clock = clock
    this.#expiry = new DueBatches<Lease>({
      clock,
      paceClock,
      pace,
      dueMs: (lease) => this.#expiresAtMs(lease),
      execute: (batch) => options.expire(batch.map(({ id }) => id)),
      mustRepeat: (lease) => this.#leases.get(lease.id) === lease,
      onError: (error) => onError?.('revoking expired leases', error),
    })
    this.#checkpoints = new LeaseCheckpoints({
      clock,
      paceClock,
      enabled: options.checkpoints,
      propose: options.checkpoint,
      onError: (error) => onError?.('checkpointing leases', error),
    })
  }

  /** Whether this member is the leader and {@link promote} has been called. */
  get leads(): boolean {
    return this.#leading
  }

  get size(): number {
    return this.#leases.size
  }

  /**
   * Adds a lease. Called on every member when a grant is applied, and for all leases at startup and
   * after a snapshot. `remainingSeconds` is the checkpointed TTL, if any.
   */
  granted(id: bigint, ttlSeconds: number, remainingSeconds?: number): void {
    const deadlineMs = this.#nowMs() + ttlSeconds * 1000
    const lease: Lease = {
      id,
      ttlSeconds,
      remainingSeconds,
      deadlineMs,
      lateRenewals: undefined,
      rank: deadlineMs,
      place: -1,
    }
    this.#leases.set(id, lease)
    this.#expiry.add(lease, deadlineMs)
    this.#checkpoints.changed(lease)
  }

  /** Called on every member when a checkpoint is applied. Undefined clears the checkpoint. */
  checkpointed(id: bigint, remainingSeconds: number | undefined): void {
    const lease = this.#leases.get(id)
    if (lease === undefined) return
    lease.remainingSeconds = remainingSeconds
    this.#checkpoints.applied(lease)
  }

  /** Called on every member when a revocation is applied. Ignores unknown ids. */
  revoked(id: bigint): void {
    const lease = this.#leases.get(id)
    if (lease === undefined) return
    this.#leases.delete(id)
    this.#expiry.remove(lease)
    this.#checkpoints.gone(lease)
    lease.lateRenewals?.gone()
  }

  /** Removes all leases, before those of a snapshot are added. */
  clear(): void {
    for (const id of [...this.#leases.keys()]) this.revoked(id)
  }

  /**
   * Starts expiry on a new leader. Every lease gets its full or checkpointed TTL, plus `extraMs` to
   * compensate for the election. Call only after the first entry of the term is applied, or
   * revocations by earlier leaders may be missed.
   */
  promote(extraMs: number): void {
    if (this.#closed) return
    this.#leading = true
    const startMs = this.#nowMs() + extraMs
    for (const lease of this.#leases.values()) {
      lease.deadlineMs = startMs + this.#checkpoints.secondsLeft(lease) * 1000
      lease.rank = lease.deadlineMs
    }
    this.#expiry.start(this.#leases.values())
    this.#checkpoints.start(this.#leases.values())
  }

  /** Stops expiry after losing leadership. Pending renewals fail with `not-leader`. */
  demote(): void {
    if (!this.#leading) return
    this.#leading = false
    this.#expiry.stop()
    this.#checkpoints.stop()
    for (const lease of this.#leases.values()) {
      lease.lateRenewals?.fail(new MetastoreError('not-leader'))
      lease.lateRenewals = undefined
    }
  }

  /**
   * Keeps a lease from expiring while its renewal is pending, because confirming leadership before
   * {@link renew} may take longer than the TTL. Also extends the lease, in case the renewal fails.
   * Has no effect on an expired lease, whose revocation may already be proposed.
   * @returns a function to call exactly once, when the renewal has succeeded or failed
   */
  renewalArrived(id: bigint): () => void {
    const lease = this.#leases.get(id)
    if (lease !== undefined && this.#leading) {
      const nowMs = this.#nowMs()
      if (this.#expiresAtMs(lease) <= nowMs) return () => {}
      lease.deadlineMs = Math.max(lease.deadlineMs, nowMs + lease.ttlSeconds * 1000)
    }
    this.#pendingRenewals.set(id, (this.#pendingRenewals.get(id) ?? 0) + 1)
    return () => this.#renewalSettled(id)
  }

  /**
   * Resets a lease to its full TTL, clearing any checkpoint first. Resolves with the TTL, or
   * undefined if the lease does not exist. As in etcd, an expired lease cannot be renewed: this
   * resolves with undefined once the lease and its keys are deleted. The caller must have confirmed
   * leadership.
   * @throws MetastoreError `not-leader` if this member is not the leader or steps down while
   * waiting; `request-canceled` if `signal` aborts; `request-timed-out`; any error from
   * `checkpoint`
   */
  async renew(
    id: bigint,
    { signal }: { readonly signal?: CancelSignal } = {},
  ): Promise<number | undefined> {
    this.#checkLeading()
    const lease = this.#leases.get(id)
    if (lease === undefined) return undefined
    const nowMs = this.#nowMs()
    if (this.#expiresAtMs(lease) <= nowMs) {
      await this.#untilGone(lease, signal)
      return undefined
    }
    // To keep renewals cheap, the queue is not updated. It picks up the new deadline when the old
    // one passes.
    lease.deadlineMs = nowMs + lease.ttlSeconds * 1000
    if (this.#checkpoints.mustClear(lease)) {
      await abortable(this.#checkpoints.clear(lease), signal, writeCanceledError)
      if (this.#leases.get(id) !== lease) return undefined
    }
    return lease.ttlSeconds
  }

  /**
   * Returns the remaining TTL in whole seconds, 0 if the lease has expired, or undefined if it does
   * not exist.
   * @throws MetastoreError `not-leader`
   */
  remainingSeconds(id: bigint): number | undefined {
    this.#checkLeading()
    const lease = this.#leases.get(id)
    if (lease === undefined) return undefined
    return Math.max(0, Math.floor((lease.deadlineMs - this.#nowMs()) / 1000))
  }

  /**
   * Resolves when all currently expired leases have been revoked. The late-renewal timeout applies
   * to each lease.
   * @throws the same errors as {@link renew}
   */
  async untilExpired(options: { readonly signal?: CancelSignal } = {}): Promise<void> {
    this.#checkLeading()
    const nowMs = this.#nowMs()
    const expired = [...this.#leases.values()].filter((lease) => this.#expiresAtMs(lease) <= nowMs)
    // Wait in revocation order, so that each timeout starts only after the earlier leases are gone.
    expired.sort((left, right) => left.deadlineMs - right.deadlineMs)
    for (const lease of expired) {
      if (this.#leases.get(lease.id) === lease) await this.#untilGone(lease, options.signal)
    }
  }

  /** Returns all lease IDs, in expiry order on the leader and in grant order elsewhere. */
  idsByExpiry(): bigint[] {
    const leases = [...this.#leases.values()]
    if (this.#leading) leases.sort((left, right) => left.deadlineMs - right.deadlineMs)
    return leases.map((lease) => lease.id)
  }

  /** Idempotent. */
  close(): void {
    if (this.#closed) return
    this.demote()
    this.#closed = true
  }

  #expiresAtMs(lease: Lease): number {
    return this.#pendingRenewals.has(lease.id) ? never : lease.deadlineMs
  }

  #renewalSettled(id: bigint): void {
    const others = (this.#pendingRenewals.get(id) ?? 0) - 1
    if (others > 0) {
      this.#pendingRenewals.set(id, others)
      return
    }
    this.#pendingRenewals.delete(id)
    const lease = this.#leases.get(id)
    if (lease?.rank !== never) return
    // The queue checked the lease during the renewal, and postponed it indefinitely.
    this.#expiry.remove(lease)
    this.#expiry.add(lease, lease.deadlineMs)
  }

  #untilGone(lease: Lease, signal: CancelSignal | undefined): Promise<void> {
    lease.lateRenewals ??= new LateRenewals(this.#options)
    return lease.lateRenewals.wait(signal)
  }

  #checkLeading(): void {
    if (!this.#leading) throw new MetastoreError('not-leader')
  }

  #nowMs(): number {
    return this.#clock.nowMs()
  }
}

interface LateRenewalsOptions {
  readonly clock: Clock
  readonly lateRenewalTimeoutMs: number
}

/** Renewals of an expired lease that are waiting for its revocation. */
class LateRenewals {
  readonly #waiters = new Set<PromiseWithResolvers<void>>()
  readonly #options: LateRenewalsOptions

  constructor(options: LateRenewalsOptions) {
    this.#options = options
  }

  /**
   * Resolves when the lease has been revoked.
   * @throws MetastoreError `request-canceled` if `signal` aborts, `request-timed-out`, or the error
   * passed to {@link fail}
   */
  async wait(signal: CancelSignal | undefined): Promise<void> {
    if (signal?.aborted) throw new MetastoreError('request-canceled')
    const { clock, lateRenewalTimeoutMs } = this.#options
    const waiter = Promise.withResolvers<void>()
    this.#waiters.add(waiter)
    const timer = clock.schedule(lateRenewalTimeoutMs, () => {
      waiter.reject(new MetastoreError('request-timed-out'))
    })
    const onAbort = () => waiter.reject(new MetastoreError('request-canceled'))
    signal?.addEventListener('abort', onAbort, { once: true })
    try {
      await waiter.promise
    } finally {
      timer.cancel()
      signal?.removeEventListener('abort', onAbort)
      this.#waiters.delete(waiter)
    }
  }

  gone(): void {
    for (const { resolve } of this.#waiters) resolve()
  }

  fail(error: unknown): void {
    for (const { reject } of this.#waiters) reject(error)
  }
}
