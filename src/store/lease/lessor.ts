import { abortable, type CancelSignal, writeCanceledError } from '../../base/cancel-signal.js'
import type { Clock, Timer } from '../../base/clock.js'
import { MetastoreError } from '../../base/errors.js'
import { DueBatches, type Expiring, type Pace } from './due-batches.js'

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

interface Lease extends Expiring {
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
  private readonly leases = new Map<bigint, Lease>()
  private readonly expiry: DueBatches<Lease>
  private readonly checkpoints: LeaseCheckpoints
  private readonly clock: Clock
  private leading = false
  private closed = false

  constructor(private readonly options: LessorOptions) {
    const { clock: paceClock, leaseClock: clock = paceClock, pace, onError } = options
    this.clock = clock
    this.expiry = new DueBatches<Lease>({
      clock,
      paceClock,
      pace,
      dueMs: ({ deadlineMs }) => deadlineMs,
      execute: (batch) => options.expire(batch.map(({ id }) => id)),
      mustRepeat: (lease) => this.leases.get(lease.id) === lease,
      onError: (error) => onError?.('revoking expired leases', error),
    })
    this.checkpoints = new LeaseCheckpoints({
      clock,
      paceClock,
      enabled: options.checkpoints,
      propose: options.checkpoint,
      onError: (error) => onError?.('checkpointing leases', error),
    })
  }

  /** Whether this member is the leader and {@link promote} has been called. */
  get leads(): boolean {
    return this.leading
  }

  get size(): number {
    return this.leases.size
  }

  /**
   * Adds a lease. Called on every member when a grant is applied, and for all leases at startup and
   * after a snapshot. `remainingSeconds` is the checkpointed TTL, if any.
   */
  granted(id: bigint, ttlSeconds: number, remainingSeconds?: number): void {
    const deadlineMs = this.nowMs() + ttlSeconds * 1000
    const lease: Lease = {
      id,
      ttlSeconds,
      remainingSeconds,
      deadlineMs,
      lateRenewals: undefined,
      dueMs: deadlineMs,
      place: -1,
    }
    this.leases.set(id, lease)
    this.expiry.add(lease, deadlineMs)
    this.checkpoints.changed(lease)
  }

  /** Called on every member when a checkpoint is applied. Undefined clears the checkpoint. */
  checkpointed(id: bigint, remainingSeconds: number | undefined): void {
    const lease = this.leases.get(id)
    if (lease === undefined) return
    lease.remainingSeconds = remainingSeconds
    this.checkpoints.applied(lease)
  }

  /** Called on every member when a revocation is applied. Ignores unknown ids. */
  revoked(id: bigint): void {
    const lease = this.leases.get(id)
    if (lease === undefined) return
    this.leases.delete(id)
    this.expiry.remove(lease)
    this.checkpoints.gone(lease)
    lease.lateRenewals?.gone()
  }

  /** Removes all leases, before those of a snapshot are added. */
  clear(): void {
    for (const id of [...this.leases.keys()]) this.revoked(id)
  }

  /**
   * Starts expiry on a new leader. Every lease gets its full or checkpointed TTL, plus `extraMs` to
   * compensate for the election. Call only after the first entry of the term is applied, or
   * revocations by earlier leaders may be missed.
   */
  promote(extraMs: number): void {
    if (this.closed) return
    this.leading = true
    const startMs = this.nowMs() + extraMs
    for (const lease of this.leases.values()) {
      lease.deadlineMs = startMs + this.checkpoints.secondsLeft(lease) * 1000
      lease.dueMs = lease.deadlineMs
    }
    this.expiry.start(this.leases.values())
    this.checkpoints.start(this.leases.values())
  }

  /** Stops expiry after losing leadership. Pending renewals fail with `not-leader`. */
  demote(): void {
    if (!this.leading) return
    this.leading = false
    this.expiry.stop()
    this.checkpoints.stop()
    for (const lease of this.leases.values()) {
      lease.lateRenewals?.fail(new MetastoreError('not-leader'))
      lease.lateRenewals = undefined
    }
  }

  /**
   * Extends a lease as soon as its renewal arrives, because {@link renew} may be delayed, for
   * example by a slow entry. The lease then expires only if the delay exceeds its TTL.
   */
  renewalArrived(id: bigint): void {
    const lease = this.leases.get(id)
    const nowMs = this.nowMs()
    if (lease === undefined || lease.deadlineMs <= nowMs) return
    lease.deadlineMs = Math.max(lease.deadlineMs, nowMs + lease.ttlSeconds * 1000)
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
    this.checkLeading()
    const lease = this.leases.get(id)
    if (lease === undefined) return undefined
    const nowMs = this.nowMs()
    if (lease.deadlineMs <= nowMs) {
      await this.untilGone(lease, signal)
      return undefined
    }
    // To keep renewals cheap, the queue is not updated. It picks up the new deadline when the old
    // one passes.
    lease.deadlineMs = nowMs + lease.ttlSeconds * 1000
    if (this.checkpoints.mustClear(lease)) {
      await abortable(this.checkpoints.clear(lease), signal, writeCanceledError)
      if (this.leases.get(id) !== lease) return undefined
    }
    return lease.ttlSeconds
  }

  /**
   * Returns the remaining TTL in whole seconds, 0 if the lease has expired, or undefined if it does
   * not exist.
   * @throws MetastoreError `not-leader`
   */
  remainingSeconds(id: bigint): number | undefined {
    this.checkLeading()
    const lease = this.leases.get(id)
    if (lease === undefined) return undefined
    return Math.max(0, Math.floor((lease.deadlineMs - this.nowMs()) / 1000))
  }

  /**
   * Resolves when all currently expired leases have been revoked. The late-renewal timeout applies
   * to each lease.
   * @throws the same errors as {@link renew}
   */
  async untilExpired(options: { readonly signal?: CancelSignal } = {}): Promise<void> {
    this.checkLeading()
    const nowMs = this.nowMs()
    const expired = [...this.leases.values()].filter((lease) => lease.deadlineMs <= nowMs)
    // Wait in revocation order, so that each timeout starts only after the earlier leases are gone.
    expired.sort((left, right) => left.deadlineMs - right.deadlineMs)
    for (const lease of expired) {
      if (this.leases.get(lease.id) === lease) await this.untilGone(lease, options.signal)
    }
  }

  /** Returns all lease IDs, in expiry order on the leader and in grant order elsewhere. */
  idsByExpiry(): bigint[] {
    const leases = [...this.leases.values()]
    if (this.leading) leases.sort((left, right) => left.deadlineMs - right.deadlineMs)
    return leases.map((lease) => lease.id)
  }

  /** Idempotent. */
  close(): void {
    if (this.closed) return
    this.demote()
    this.closed = true
  }

  private untilGone(lease: Lease, signal: CancelSignal | undefined): Promise<void> {
    lease.lateRenewals ??= new LateRenewals(this.options)
    return lease.lateRenewals.wait(signal)
  }

  private checkLeading(): void {
    if (!this.leading) throw new MetastoreError('not-leader')
  }

  private nowMs(): number {
    return this.clock.nowMs()
  }
}

interface Waiter {
  readonly resolve: () => void
  readonly reject: (error: unknown) => void
}

interface LateRenewalsOptions {
  readonly clock: Clock
  readonly lateRenewalTimeoutMs: number
}

/** Renewals of an expired lease that are waiting for its revocation. */
class LateRenewals {
  private readonly waiters = new Set<Waiter>()

  constructor(private readonly options: LateRenewalsOptions) {}

  /**
   * Resolves when the lease has been revoked.
   * @throws MetastoreError `request-canceled` if `signal` aborts, `request-timed-out`, or the error
   * passed to {@link fail}
   */
  async wait(signal: CancelSignal | undefined): Promise<void> {
    if (signal?.aborted) throw new MetastoreError('request-canceled')
    const { clock, lateRenewalTimeoutMs } = this.options
    let onAbort = () => {}
    let timer: Timer | undefined
    let waiter: Waiter | undefined
    try {
      await new Promise<void>((resolve, reject) => {
        waiter = { resolve, reject }
        this.waiters.add(waiter)
        timer = clock.schedule(lateRenewalTimeoutMs, () => {
          reject(new MetastoreError('request-timed-out'))
        })
        onAbort = () => reject(new MetastoreError('request-canceled'))
        signal?.addEventListener('abort', onAbort, { once: true })
      })
    } finally {
      timer?.cancel()
      signal?.removeEventListener('abort', onAbort)
      if (waiter !== undefined) this.waiters.delete(waiter)
    }
  }

  gone(): void {
    for (const { resolve } of this.waiters) resolve()
  }

  fail(error: unknown): void {
    for (const { reject } of this.waiters) reject(error)
  }
}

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

interface Entry extends Expiring {
  readonly lease: TimedLease
}

/**
 * Writes the remaining TTL of long leases to the log every few minutes, so that a leader change
 * does not reset it. A renewal clears the lease's checkpoint.
 */
class LeaseCheckpoints {
  private readonly due: DueBatches<Entry>
  private readonly entries = new Map<TimedLease, Entry>()
  /**
   * Leases whose last checkpoint was proposed but not confirmed, so it may or may not be in the
   * log.
   */
  private readonly unconfirmed = new Set<TimedLease>()
  private readonly clearing = new Map<TimedLease, Promise<void>>()
  private leading = false

  constructor(private readonly options: LeaseCheckpointsOptions) {
    const { clock, paceClock, onError } = options
    this.due = new DueBatches<Entry>({
      clock,
      paceClock,
      pace,
      dueMs: ({ lease }) => this.dueMs(lease),
      execute: (batch) => this.checkpoint(batch.map(({ lease }) => lease)),
      mustRepeat: (entry, succeeded) => !succeeded && this.entries.get(entry.lease) === entry,
      onError,
    })
  }

  /** Returns the TTL that a new leader assigns to a lease. */
  secondsLeft({ remainingSeconds, ttlSeconds }: TimedLease): number {
    return this.options.enabled ? (remainingSeconds ?? ttlSeconds) : ttlSeconds
  }

  /** Called on the leader once it has applied all checkpoints from earlier terms. */
  start(leases: Iterable<TimedLease>): void {
    this.stop()
    if (!this.options.enabled) return
    this.leading = true
    for (const lease of leases) this.enter(lease)
    this.due.start(this.entries.values())
  }

  stop(): void {
    this.leading = false
    this.due.stop()
    this.entries.clear()
    this.unconfirmed.clear()
    this.clearing.clear()
  }

  /** Called when a lease is granted or its checkpoint changes. */
  changed(lease: TimedLease): void {
    if (!this.leading) return
    this.leave(lease)
    const entry = this.enter(lease)
    if (entry !== undefined) this.due.add(entry, entry.dueMs)
  }

  /**
   * Checkpoints identify leases only by ID. One that this leader did not propose for this lease
   * belongs to an earlier grant of the ID, and is cleared so that the next leader does not use its
   * TTL.
   */
  applied(lease: TimedLease): void {
    this.changed(lease)
    if (!this.leading || lease.remainingSeconds === undefined || this.unconfirmed.has(lease)) return
    // Deferred until the current entry has been applied.
    this.options.paceClock.schedule(0, () => {
      if (this.leading) this.clear(lease).catch((error: unknown) => this.options.onError?.(error))
    })
  }

  gone(lease: TimedLease): void {
    this.leave(lease)
    this.unconfirmed.delete(lease)
    this.clearing.delete(lease)
  }

  /** Whether a renewal must first {@link clear} the lease's checkpoint. */
  mustClear(lease: TimedLease): boolean {
    return lease.remainingSeconds !== undefined || this.unconfirmed.has(lease)
  }

  /** Clears a lease's checkpoint. Concurrent renewals of the same lease share one proposal. */
  clear(lease: TimedLease): Promise<void> {
    const underWay = this.clearing.get(lease)
    if (underWay !== undefined) return underWay
    const clearing = this.forget(lease).finally(() => {
      if (this.clearing.get(lease) !== clearing) return
      this.clearing.delete(lease)
      this.changed(lease)
    })
    this.clearing.set(lease, clearing)
    return clearing
  }

  /** A lease that expires before its next checkpoint needs none. */
  private enter(lease: TimedLease): Entry | undefined {
    const nowMs = this.options.clock.nowMs()
    if (lease.deadlineMs - nowMs <= intervalMs) return undefined
    const dueMs = Math.min(this.checkpointedAtMs(lease), nowMs) + intervalMs
    const entry: Entry = { lease, dueMs, place: -1 }
    this.entries.set(lease, entry)
    return entry
  }

  private leave(lease: TimedLease): void {
    const entry = this.entries.get(lease)
    if (entry !== undefined) this.due.remove(entry)
    this.entries.delete(lease)
  }

  private async forget(lease: TimedLease): Promise<void> {
    await this.options.propose([{ id: lease.id, remainingSeconds: 0 }])
    this.unconfirmed.delete(lease)
  }

  private async checkpoint(leases: readonly TimedLease[]): Promise<void> {
    const nowMs = this.options.clock.nowMs()
    // Skip leases that are being renewed: the checkpoint would be applied after the renewal and
    // shorten the lease.
    const noted = leases.filter(
      (lease) => lease.deadlineMs > nowMs && !this.clearing.has(lease) && this.entries.has(lease),
    )
    if (noted.length === 0) return
    for (const lease of noted) this.unconfirmed.add(lease)
    await this.options.propose(
      noted.map((lease) => ({
        id: lease.id,
        remainingSeconds: Math.ceil((lease.deadlineMs - nowMs) / 1000),
      })),
    )
    for (const lease of noted) this.unconfirmed.delete(lease)
  }

  /** When the last checkpoint was made, calculated from the deadline. */
  private checkpointedAtMs(lease: TimedLease): number {
    return lease.deadlineMs - (lease.remainingSeconds ?? lease.ttlSeconds) * 1000
  }

  /** Due immediately if the checkpointed TTL is too short because a renewal failed to clear it. */
  private dueMs(lease: TimedLease): number {
    const nowMs = this.options.clock.nowMs()
    const checkpointedAtMs = this.checkpointedAtMs(lease)
    return checkpointedAtMs > nowMs ? nowMs : checkpointedAtMs + intervalMs
  }
}
