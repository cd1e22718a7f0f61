import { abortable, type CancelSignal } from '../../base/async/cancel-signal.js'
import { isTemporary } from '../../base/errors/error-kinds.js'
import { hasCode, MetastoreError } from '../../base/errors/errors.js'
import {
  type Clock,
  pause,
  type Stopwatch,
  startStopwatch,
  type Timer,
  withDeadline,
} from '../../base/time/clock.js'
import { checkOnAccess } from './checked-signal.js'
import { Retries } from './retries.js'
import type { StoreCalls } from './store-calls.js'

export interface SessionOptions {
  readonly calls: StoreCalls
  readonly clock: Clock
  readonly ttlSeconds: number
  readonly signal: CancelSignal | undefined
}

/** The default TTL of leases, locks, elections and registrations. */
export const defaultTtlSeconds = 15
const minRenewalTimeoutMs = 1000
const minRenewalRetryMs = 250
const maxGrants = 3
/** Timers stand still during a suspend, so a long one would notice it late. */
const clockCheckMs = 1000
const maxCleanupMs = 2000

/**
 * Waits briefly for the revocation that follows a failed or aborted call, so that an outage does not
 * delay the call. The revocation continues in the background. If it fails, the lease expires.
 */
export function awaitCleanup(clock: Clock, cleanup: Promise<void>): Promise<void> {
  return awaitBriefly(clock, cleanup).catch(() => {})
}

/** Settles like `cleanup`, or resolves after {@link maxCleanupMs}. */
export function awaitBriefly(clock: Clock, cleanup: Promise<void>): Promise<void> {
  return withDeadline({ clock, timeoutMs: maxCleanupMs }, (signal) =>
    abortable(cleanup, signal).catch((error: unknown) => {
      if (!signal.aborted) throw error
    }),
  )
}

/**
 * A lease that is kept alive until {@link close}, as in etcd's Go client. Only the server or the
 * monotonic clock expires it. The wall clock can make a renewal due, which asks the server.
 */
export class Session {
  readonly lease: bigint
  readonly #calls: StoreCalls
  readonly #clock: Clock
  readonly #lost = new AbortController()
  readonly #ended = new AbortController()
  #isClosed = false
  #ttlMs = 0
  /** The time since the last successful grant or renewal was sent. */
  #sinceRenewal: Stopwatch
  #hasTimedOut = false
  #expiry: Timer | undefined

  private constructor(calls: StoreCalls, clock: Clock, lease: bigint, sinceGrant: Stopwatch) {
    this.#calls = calls
    this.#clock = clock
    this.lease = lease
    this.#sinceRenewal = sinceGrant
    checkOnAccess(this.#lost.signal, () => this.#checkExpiry())
  }

  /** Resolves with a lease that has most of its TTL left, however long the grant took. */
  static async open({ calls, clock, ttlSeconds, signal }: SessionOptions): Promise<Session> {
    for (let attempt = 0; attempt < maxGrants; attempt++) {
      let sinceSent = startStopwatch(clock)
      let { id, ttl } = await calls.leaseGrant({ ttl: ttlSeconds }, { signal })
      if (sinceSent.atMostMs() >= (ttl * 1000) / 3) {
        // The request may have waited for a server, so only a renewal tells when the lease expires.
        sinceSent = startStopwatch(clock)
        ttl = (await calls.leaseKeepAlive({ id }, { signal })).ttl
      }
      // An abandoned lease has no keys, and expires.
      if (sinceSent.atLeastMs() >= (ttl * 1000) / 2) continue
      const session = new Session(calls, clock, id, sinceSent)
      session.#renewed(sinceSent, ttl)
      void session.#keepAlive()
      return session
    }
    const message = `the server responds too slowly to keep a lease of ${ttlSeconds} s alive: raise ttlSeconds`
    throw new MetastoreError('deadline-exceeded', message)
  }

  /** Aborts when the lease has or may have expired, but not on {@link close}. */
  get lost(): AbortSignal {
    return this.#lost.signal
  }

  /** Aborts when the session is lost or closed. */
  get ended(): AbortSignal {
    return this.#ended.signal
  }

  /** Whether a whole TTL may have passed without a renewal, as opposed to a revocation. */
  get hasLapsed(): boolean {
    return this.#hasTimedOut || this.#sinceRenewal.atMostMs() >= this.#ttlMs
  }

  /** Whether the session was lost or closed. */
  get isEnded(): boolean {
    this.#checkExpiry()
    return this.#ended.signal.aborted
  }

  /** Marks the session as lost because its lease or key is gone. */
  lose(message: string): void {
    if (this.#ended.signal.aborted) return
    this.#stop()
    this.#lost.abort(new MetastoreError('session-expired', message))
  }

  /**
   * Renews the lease now if renewals are overdue, as after an outage.
   * @throws MetastoreError if the renewal fails. The session is lost if the lease is gone.
   */
  async refresh(signal: CancelSignal | undefined): Promise<void> {
    if (!this.isEnded && this.#sinceRenewal.atMostMs() > this.#ttlMs / 2) await this.#renew(signal)
  }

  /**
   * Revokes the lease, which deletes its keys. After a temporary error it resolves and retries in
   * the background, because a server that restarts gives every lease a new TTL. Idempotent.
   */
  async close(): Promise<void> {
    if (this.#isClosed) return
    this.#isClosed = true
    this.#stop()
    this.#calls.keepRevoked?.(this.lease)
    const revoke = () => this.#calls.leaseRevoke({ id: this.lease })
    try {
      await revoke()
    } catch (error) {
      if (hasCode(error, 'lease-not-found', 'client-closed')) return
      if (!isTemporary(error)) throw error
      const retries = new Retries({ clock: this.#clock })
      retries
        .after(error)
        .then(() => retries.run(revoke))
        .catch(() => {})
    }
  }

  #leftMs(): number {
    return this.#ttlMs - this.#sinceRenewal.atLeastMs()
  }

  #checkExpiry(): void {
    if (!this.#ended.signal.aborted && this.#leftMs() <= 0) this.#expire()
  }

  #expire(): void {
    this.#hasTimedOut = true
    this.lose('the lease could not be renewed in time')
  }

  #stop(): void {
    this.#ended.abort()
    this.#expiry?.cancel()
  }

  /** Measured from the send time, so the lease expires locally before it does on the server. */
  #renewed(sinceSent: Stopwatch, ttlSeconds: number): void {
    this.#ttlMs = ttlSeconds * 1000
    if (sinceSent.atLeastMs() <= this.#sinceRenewal.atLeastMs()) this.#sinceRenewal = sinceSent
    this.#expiry?.cancel()
    this.#expiry = this.#clock.schedule(this.#leftMs(), () => this.#expire())
  }

  async #keepAlive(): Promise<void> {
    const { signal } = this.#ended
    while (!this.isEnded) {
      const untilDueMs = Math.max(this.#ttlMs / 3 - this.#sinceRenewal.atMostMs(), 0)
      await pause(this.#clock, Math.min(untilDueMs, clockCheckMs), signal)
      if (untilDueMs > clockCheckMs || this.isEnded) continue
      try {
        await this.#renew(signal)
      } catch {
        // The next renewal may succeed before the lease expires.
        await pause(this.#clock, Math.max(this.#ttlMs / 30, minRenewalRetryMs), signal)
      }
    }
  }

  /** Times out early, so that a member that hangs leaves time to renew at another one. */
  #renew(stop: CancelSignal | undefined): Promise<void> {
    const deadline = {
      clock: this.#clock,
      timeoutMs: Math.max(this.#ttlMs / 3, minRenewalTimeoutMs),
      signal: stop,
      timeoutError: () => new MetastoreError('deadline-exceeded'),
    }
    return withDeadline(deadline, async (signal) => {
      const sinceSent = startStopwatch(this.#clock)
      const { ttl } = await this.#calls.leaseKeepAlive({ id: this.lease }, { signal })
      if (ttl <= 0) this.lose('the lease expired or was revoked')
      else if (!this.isEnded) this.#renewed(sinceSent, ttl)
    })
  }
}
