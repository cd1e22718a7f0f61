import { type CancelSignal, readCanceledError, withLinkedSource } from '../../base/cancel-signal.js'
import { type Clock, pause, type Timer } from '../../base/clock.js'
import { hasCode, MetastoreError, messageOf } from '../../base/errors.js'
import { quote } from '../../base/quoting.js'
import { maxTimerMs } from '../../base/timers.js'
import { FilterType, type ResponseHeader } from '../../wire/index.js'
import { enqueue, proclaim, type QueueKey, waitUntilFirst } from './queue.js'
import type { CallOptions, StoreCalls } from './store-calls.js'
import { Watch } from './watch.js'

interface SessionOptions {
  readonly calls: StoreCalls
  readonly clock: Clock
  readonly ttlSeconds: number
  readonly signal: CancelSignal | undefined
}

/** The default TTL of leases, locks, elections and registrations. */
export const defaultTtlSeconds = 15
const minRenewalTimeoutMs = 1000
const minRenewalRetryMs = 250

/** A lease that is kept alive until {@link close}, as in etcd's Go client. */
export class Session {
  readonly lease: bigint
  readonly #calls: StoreCalls
  readonly #clock: Clock
  readonly #lost = new AbortController()
  /** Aborts when the session is lost or closed. */
  readonly #ended = new AbortController()
  #isClosed = false
  #ttlMs = 0
  #expiry: Timer | undefined

  private constructor(calls: StoreCalls, clock: Clock, lease: bigint) {
    this.#calls = calls
    this.#clock = clock
    this.lease = lease
  }

  static async open({ calls, clock, ttlSeconds, signal }: SessionOptions): Promise<Session> {
    const sentAtMs = clock.nowMs()
    const { id, ttl } = await calls.leaseGrant({ ttl: ttlSeconds }, { signal })
    const session = new Session(calls, clock, id)
    session.#renewed(sentAtMs, ttl)
    void session.#keepAlive()
    return session
  }

  /** Aborts when the lease has or may have expired, but not on {@link close}. */
  get lost(): AbortSignal {
    return this.#lost.signal
  }

  /** Whether the session was lost or closed. */
  get isEnded(): boolean {
    return this.#ended.signal.aborted
  }

  /** The granted TTL, capped at the longest timer delay. */
  get ttlMs(): number {
    return this.#ttlMs
  }

  /** Marks the session as lost because its lease or key is gone. */
  lose(message: string): void {
    if (this.#ended.signal.aborted) return
    this.#stop()
    this.#lost.abort(new MetastoreError('session-expired', message))
  }

  /** Revokes the lease, which deletes its keys. Idempotent. */
  async close(): Promise<void> {
    if (this.#isClosed) return
    this.#isClosed = true
    this.#stop()
    try {
      await this.#calls.leaseRevoke({ id: this.lease })
    } catch (error) {
      // If no server is reachable, the lease expires after its TTL.
      const isGone = hasCode(error, 'lease-not-found', 'client-closed')
      if (!isGone && !(error instanceof MetastoreError && error.status === 'Unavailable'))
        throw error
    }
  }

  #stop(): void {
    this.#ended.abort()
    this.#expiry?.cancel()
  }

  /** Measured from the send time, so the lease expires locally before it does on the server. */
  #renewed(sentAtMs: number, ttlSeconds: number): void {
    this.#ttlMs = Math.min(ttlSeconds * 1000, maxTimerMs)
    this.#expiry?.cancel()
    this.#expiry = this.#clock.schedule(sentAtMs + this.#ttlMs - this.#clock.nowMs(), () =>
      this.lose('the lease could not be renewed in time'),
    )
  }

  async #keepAlive(): Promise<void> {
    const { signal } = this.#ended
    let delayMs = this.#ttlMs / 3
    for (;;) {
      await pause(this.#clock, delayMs, signal)
      if (signal.aborted) return
      const sentAtMs = this.#clock.nowMs()
      try {
        const ttl = await this.#renew()
        if (signal.aborted) return
        if (ttl > 0) this.#renewed(sentAtMs, ttl)
        else this.lose('the lease expired or was revoked')
        delayMs = this.#ttlMs / 3
      } catch {
        // The next renewal may succeed before the lease expires.
        delayMs = Math.max(this.#ttlMs / 30, minRenewalRetryMs)
      }
    }
  }

  /** Times out early, so that a member that hangs leaves time to renew at another one. */
  #renew(): Promise<number> {
    return withLinkedSource(this.#ended.signal, async (signal) => {
      const timer = this.#clock.schedule(Math.max(this.#ttlMs / 3, minRenewalTimeoutMs), () =>
        signal.abort(new MetastoreError('deadline-exceeded')),
      )
      try {
        return (await this.#calls.leaseKeepAlive({ id: this.lease }, { signal })).ttl
      } finally {
        timer.cancel()
      }
    })
  }
}

export interface OwnershipOptions extends SessionOptions {
  readonly name: Buffer
  readonly value: Buffer
}

/** A held lock or leadership, with its own session. */
export class Ownership {
  readonly key: Buffer
  readonly #calls: StoreCalls
  readonly #session: Session
  readonly #own: QueueKey
  #watch: Watch | undefined

  private constructor(calls: StoreCalls, session: Session, own: QueueKey) {
    this.#calls = calls
    this.#session = session
    this.#own = own
    this.key = own.key
  }

  /**
   * Resolves once acquired. On failure or abort, deletes the key before rejecting.
   * @throws MetastoreError `session-expired` if the lease expired while waiting
   */
  static async acquire(options: OwnershipOptions): Promise<Ownership> {
    const { calls, signal } = options
    let session: Session | undefined
    try {
      session = await Session.open(options)
      const own = await untilFirst(session, options)
      const ownership = new Ownership(calls, session, own)
      void ownership.#watchKey()
      return ownership
    } catch (error) {
      await session?.close()
      throw signal?.aborted ? gaveUpError(options.name, signal.reason) : error
    }
  }

  /** Aborts when another client is or might be the owner, but not on {@link release}. */
  get lost(): AbortSignal {
    return this.#session.lost
  }

  /**
   * Updates the key's value.
   * @throws MetastoreError `not-elected` if ownership was lost
   */
  proclaim(value: Buffer, options?: CallOptions): Promise<ResponseHeader | undefined> {
    return proclaim(this.#calls, this.#own, value, options)
  }

  /** Idempotent. */
  async release(): Promise<void> {
    this.#watch?.close()
    await this.#session.close()
  }

  /** Another client can delete the key while the lease is still alive. */
  async #watchKey(): Promise<void> {
    const { key, createRevision } = this.#own
    const request = { key, startRevision: createRevision + 1, filters: [FilterType.NOPUT] }
    try {
      this.#watch = new Watch(this.#calls, request, { signal: this.lost })
      if ((await this.#watch.next()) !== undefined)
        this.#session.lose('the lock or election key was deleted, or its lease expired')
    } catch {
      // If the watch fails, lease expiry still detects the loss.
    } finally {
      this.#watch?.close()
    }
  }
}

/** Resolves when the session's key is first in the queue. */
function untilFirst(session: Session, options: OwnershipOptions): Promise<QueueKey> {
  const { calls, name, value, signal } = options
  return withLinkedSource(signal, async (source) => {
    session.lost.addEventListener('abort', () => source.abort(session.lost.reason))
    const request = { name, value, lease: session.lease }
    const { own } = await enqueue(calls, request, { signal: source })
    await waitUntilFirst(calls, own, { signal: source })
    return own
  })
}

function gaveUpError(name: Buffer, reason: unknown): MetastoreError {
  const message = `gave up waiting for ${quote(name.toString())}: ${messageOf(reason)}`
  return new MetastoreError(readCanceledError(reason).code, message, { cause: reason })
}
