import { hasCode } from '../../base/errors/errors.js'
import { type Clock, pause } from '../../base/time/clock.js'
import { isWorthRetrying, Retries } from './retries.js'
import type { StoreCalls } from './store-calls.js'

const maxLeases = 100
/** After this long without a revocation, an idle client no longer reconnects. */
const maxAgeMs = 3_600_000
/** Bounds the load when many clients reconnect at once, or a proxy keeps closing connections. */
const checkIntervalMs = 50

type LeaseCalls = Pick<StoreCalls, 'leaseKeepAlive' | 'leaseRevoke'>

/**
 * The leases that a client has recently given up. A recovery that loses a revocation brings the
 * lease back with a full TTL, and with it a released lock or a closed registration.
 */
export class RevokedLeases {
  readonly #calls: LeaseCalls
  readonly #clock: Clock
  /** Oldest first. */
  readonly #leases: { readonly id: bigint; readonly atMs: number }[] = []
  #unchecked: { readonly id: bigint; readonly atMs: number }[] = []
  #isChecking = false

  constructor(calls: LeaseCalls, clock: Clock) {
    this.#calls = calls
    this.#clock = clock
  }

  /** The server must have chosen the ID, so that it never names another lease. */
  add(id: bigint): void {
    if (this.#leases.push({ id, atMs: this.#clock.nowMs() }) > maxLeases) this.#leases.shift()
  }

  /** Call when the connection is lost. Once a server responds, revokes the leases that it has. */
  recheck(): void {
    this.#unchecked = [...this.#leases]
    if (!this.#isChecking) void this.#checkAll()
  }

  async #checkAll(): Promise<void> {
    this.#isChecking = true
    const retries = new Retries({ clock: this.#clock })
    while (this.#unchecked.length > 0) {
      await pause(this.#clock, checkIntervalMs, undefined)
      const unchecked = this.#unchecked
      const lease = unchecked.pop()
      if (lease === undefined || this.#clock.nowMs() - lease.atMs > maxAgeMs) break
      try {
        // Unlike a revocation, a renewal writes nothing to the log.
        const { ttl } = await this.#calls.leaseKeepAlive({ id: lease.id })
        if (ttl > 0) await this.#calls.leaseRevoke({ id: lease.id })
      } catch (error) {
        if (hasCode(error, 'client-closed')) break
        // A lease that cannot be revoked expires.
        if (!isWorthRetrying(error)) continue
        unchecked.push(lease)
        await retries.pause()
      }
    }
    this.#isChecking = false
  }
}
