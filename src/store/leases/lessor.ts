import { abortable, type CancelSignal, writeCanceledError } from '../../base/cancel-signal.js'
import type { Clock, Timer } from '../../base/clock.js'
import { MetastoreError } from '../../base/errors.js'
import { DueBatches, type Expiring, type Pace } from './due-batches.js'

export interface LessorOptions {
  readonly clock: Clock
  /** The clock by which leases expire. Default: `clock`. */
  readonly leaseClock?: Clock | undefined
  /**
   * Proposes to revoke leases, and settles when that has been applied or has failed. It must
   * propose in the current term and never forward the proposal: a new leader gives leases more
   * time, so only the leader that found a lease expired may revoke it.
   */
  readonly expire: (ids: readonly bigint[]) => Promise<void>
  /** How many expired leases are revoked at a time, and with which pauses. */
  readonly pace: Pace
  /**
   * Proposes checkpoints of the remaining time of leases, with the same conditions as `expire` and
   * in the order of the calls. 0 deletes a checkpoint.
   */
  readonly checkpoint: (remainders: readonly LeaseRemainder[]) => Promise<void>
  /** Whether leases keep their remaining time when the leader changes, by checkpoints. */
  readonly checkpoints: boolean
  /** How long a renewal of an expired lease waits until the lease is revoked. */
  readonly lateRenewalTimeoutMs: number
  /** Called when `expire` has failed, or a `checkpoint` that no renewal waits for. */
  readonly onError?: (what: string, error: unknown) => void
}

interface Lease extends Expiring {
  readonly id: bigint
  readonly ttlSeconds: number
  /**
   * The remaining time at the last checkpoint; undefined: there is none, and a new leader gives the
   * whole time.
   */
  remainingSeconds: number | undefined
  /** When the lease expires. Valid only while this member leads. */
  deadlineMs: number
  lateRenewals: LateRenewals | undefined
}

/**
 * Keeps the deadlines of leases while this member leads, and proposes to revoke those that have
 * expired. Other members only know which leases there are. A failed proposal is repeated until the
 * revocation is applied.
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

  /** Whether this member leads and {@link promote} has been called. */
  get leads(): boolean {
    return this.leading
  }

  get size(): number {
    return this.leases.size
  }

  /**
   * Adds a new lease. Called on every member when a grant is applied, and for all leases at the
   * start and after a snapshot. `remainingSeconds`: the time at the last checkpoint, if there is
   * one.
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

  /** Called on every member when a checkpoint is applied; undefined: it was deleted. */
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
   * This member has become leader: every lease gets its whole time, or the time at its last
   * checkpoint, and `extraMs` more for the time that the election took. To be called when the first
   * entry of the term has been applied: before, revocations of earlier leaders may be missing.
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

  /**
   * This member is not the leader any more: it revokes no more leases, and waiting renewals fail
   * with `not-leader`.
   */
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
   * A renewal has arrived, but has to wait before {@link renew}, maybe for a long entry. The lease gets its whole
   * time now, so it expires only if the wait is longer than that.
   */
  renewalArrived(id: bigint): void {
    const lease = this.leases.get(id)
    const nowMs = this.nowMs()
    if (lease === undefined || lease.deadlineMs <= nowMs) return
    lease.deadlineMs = Math.max(lease.deadlineMs, nowMs + lease.ttlSeconds * 1000)
  }

  /**
   * Gives a lease its whole time again, and resolves with that time; undefined: there is no such
   * lease. An expired lease cannot be renewed: as in etcd, this resolves with undefined when the
   * lease and its keys are deleted. A checkpoint of the lease is deleted first. The caller has made
   * sure that this member still leads.
   * @throws MetastoreError `not-leader` when this member does not lead, or ceases to while the
   *   answer waits; `request-canceled` when `signal` aborts; `request-timed-out`; what `checkpoint`
   *   fails with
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
    // The queue is not changed: it checks the lease at the old deadline and finds the new one then.
    // So renewals are cheap.
    lease.deadlineMs = nowMs + lease.ttlSeconds * 1000
    if (this.checkpoints.mustClear(lease)) {
      await abortable(this.checkpoints.clear(lease), signal, writeCanceledError)
      if (this.leases.get(id) !== lease) return undefined
    }
    return lease.ttlSeconds
  }

  /**
   * Whole seconds until the lease expires, 0 if it has expired; undefined: unknown.
   * @throws MetastoreError `not-leader`
   */
  remainingSeconds(id: bigint): number | undefined {
    this.checkLeading()
    const lease = this.leases.get(id)
    if (lease === undefined) return undefined
    return Math.max(0, Math.floor((lease.deadlineMs - this.nowMs()) / 1000))
  }

  /**
   * Resolves when every lease that has expired by now is revoked.
   * @throws as {@link renew}; the wait for each lease is limited like that of a late renewal
   */
  async untilExpired(options: { readonly signal?: CancelSignal } = {}): Promise<void> {
    this.checkLeading()
    const nowMs = this.nowMs()
    const expired = [...this.leases.values()].filter((lease) => lease.deadlineMs <= nowMs)
    // Leases are revoked in this order, so the time limit for each one begins when those before it
    // are gone.
    expired.sort((left, right) => left.deadlineMs - right.deadlineMs)
    for (const lease of expired) {
      if (this.leases.get(lease.id) === lease) await this.untilGone(lease, options.signal)
    }
  }

  /**
   * All leases, the next to expire first; on members that do not lead, in the order of their
   * grants.
   */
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

/** Renewals of one expired lease. They wait until it is revoked. */
class LateRenewals {
  private readonly waiters = new Set<Waiter>()

  constructor(private readonly options: LateRenewalsOptions) {}

  /**
   * Resolves when the lease is gone.
   * @throws MetastoreError `request-canceled` when `signal` aborts, `request-timed-out`, or what
   *   {@link fail} is given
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

/** The time between two checkpoints of a lease (ms), as in etcd. */
const intervalMs = 5 * 60 * 1000

/**
 * 100,000 leases of the same age get their checkpoints within some seconds, a few milliseconds of
 * work at a time.
 */
const pace: Pace = { maxBatch: 200, pauseMs: 20, retryDelayMs: 500 }

/** What checkpoints need to know of a lease. */
export interface TimedLease {
  readonly id: bigint
  readonly ttlSeconds: number
  /** The remaining time at the last checkpoint; undefined: there is none. */
  readonly remainingSeconds: number | undefined
  /** When the lease expires. Valid only while this member leads. */
  readonly deadlineMs: number
}

export interface LeaseRemainder {
  readonly id: bigint
  /** 0: deletes the checkpoint, so that a new leader gives the whole time. */
  readonly remainingSeconds: number
}

export interface LeaseCheckpointsOptions {
  /** The clock by which leases expire. */
  readonly clock: Clock
  /** The clock for the pauses between batches. */
  readonly paceClock: Clock
  /** Without checkpoints, every new leader gives all leases their whole time. */
  readonly enabled: boolean
  /**
   * Proposes, as leader of the current term, and settles when that has been applied or has failed.
   * What is proposed earlier must be applied earlier.
   */
  readonly propose: (remainders: readonly LeaseRemainder[]) => Promise<void>
  /** Called when a batch has failed. */
  readonly onError: ((error: unknown) => void) | undefined
}

interface Entry extends Expiring {
  readonly lease: TimedLease
}

/**
 * Writes the remaining time of long leases to the log every few minutes, so that they do not start
 * anew when the leader changes. A renewal deletes the checkpoint of its lease.
 */
class LeaseCheckpoints {
  private readonly due: DueBatches<Entry>
  private readonly entries = new Map<TimedLease, Entry>()
  /**
   * Leases whose last checkpoint has been proposed but not confirmed: it may be in the log or not.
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

  /** The time that a new leader gives a lease. */
  secondsLeft({ remainingSeconds, ttlSeconds }: TimedLease): number {
    return this.options.enabled ? (remainingSeconds ?? ttlSeconds) : ttlSeconds
  }

  /** This member leads, and has applied all checkpoints of earlier leaders. */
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

  /** A lease is new, or its checkpoint has changed. */
  changed(lease: TimedLease): void {
    if (!this.leading) return
    this.leave(lease)
    const entry = this.enter(lease)
    if (entry !== undefined) this.due.add(entry, entry.dueMs)
  }

  /**
   * A checkpoint names only an id. One that this leader did not propose for this lease was meant for
   * an earlier grant of the id, and is deleted: the next leader would give the lease that time.
   */
  applied(lease: TimedLease): void {
    this.changed(lease)
    if (!this.leading || lease.remainingSeconds === undefined || this.unconfirmed.has(lease)) return
    // Not while the entry is being applied.
    this.options.paceClock.schedule(0, () => {
      if (this.leading) this.clear(lease).catch((error: unknown) => this.options.onError?.(error))
    })
  }

  gone(lease: TimedLease): void {
    this.leave(lease)
    this.unconfirmed.delete(lease)
    this.clearing.delete(lease)
  }

  /** Whether a renewal has to delete a checkpoint of the lease; see {@link clear}. */
  mustClear(lease: TimedLease): boolean {
    return lease.remainingSeconds !== undefined || this.unconfirmed.has(lease)
  }

  /**
   * Deletes the checkpoint of a lease. Renewals of the same lease at the same time share one
   * proposal.
   */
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
    // A lease that is being renewed gets no checkpoint: it would be applied after the renewal and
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

  /**
   * At once if the checkpoint gives the lease too little time, because a renewal could not delete
   * it.
   */
  private dueMs(lease: TimedLease): number {
    const nowMs = this.options.clock.nowMs()
    const checkpointedAtMs = this.checkpointedAtMs(lease)
    return checkpointedAtMs > nowMs ? nowMs : checkpointedAtMs + intervalMs
  }
}
