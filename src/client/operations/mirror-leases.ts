import { type CancelSignal, CancelSource } from '../../base/async/cancel-signal.js'
import { hasCode, MetastoreError } from '../../base/errors/errors.js'
import { type Clock, pause } from '../../base/time/clock.js'
import { LeaseService } from '../../wire/generated/lease-service.js'
import type { RemoteStore } from '../transport/remote-store.js'
import type { MirrorOperation } from './mirror-operations.js'

/** For a source lease that has expired, or that the mirror may not read. */
const fallbackTtlSeconds = 60
/** How many source leases have their TTL cached. */
const maxCachedTtls = 10_000

export interface MirrorLeasesOptions {
  readonly source: RemoteStore
  readonly destination: RemoteStore
  readonly clock: Clock
  /** Cancels all requests. */
  readonly signal: CancelSignal
  /** Repeats a request while its server is unavailable. */
  retry<T>(call: () => Promise<T>): Promise<T>
}

interface OwnLease {
  readonly id: bigint
  readonly ttlSeconds: number
  /** When the last successful grant or renewal was sent. */
  renewedMs: number
}

/**
 * The destination leases that make copies of leased keys expire once the mirror has stopped. There
 * is one per TTL: until then, the source's deletions remove the keys.
 */
export class MirrorLeases {
  readonly #options: MirrorLeasesOptions
  readonly #closed = new CancelSource()
  readonly #sourceTtls = new Map<bigint, number>()
  readonly #byTtl = new Map<number, OwnLease>()
  #hasLostKeys = false

  constructor(options: MirrorLeasesOptions) {
    this.#options = options
  }

  isRenewing(id: bigint): boolean {
    return [...this.#byTtl.values()].some((lease) => lease.id === id)
  }

  /** Commits operations whose puts name source leases, with destination leases in their place. */
  async write<T>(
    operations: readonly MirrorOperation[],
    commit: (operations: readonly MirrorOperation[]) => Promise<T>,
  ): Promise<T> {
    const ids = new Set(operations.map(({ requestPut }) => requestPut?.lease ?? 0n))
    ids.delete(0n)
    if (ids.size === 0) return commit(operations)
    const ttls = await Promise.all([...ids].map(async (id) => [id, await this.#ttlOf(id)] as const))
    for (;;) {
      const leases = new Map<bigint, OwnLease>()
      for (const [id, ttl] of ttls) leases.set(id, this.#byTtl.get(ttl) ?? (await this.#grant(ttl)))
      const attached = operations.map((operation) => {
        const put = operation.requestPut
        const lease = leases.get(put?.lease ?? 0n)
        return put && lease ? { ...operation, requestPut: { ...put, lease: lease.id } } : operation
      })
      try {
        return await commit(attached)
      } catch (error) {
        if (!hasCode(error, 'lease-not-found')) throw error
        for (const lease of new Set(leases.values())) {
          await this.#options.retry(() => this.#renew(lease, this.#options.signal))
        }
      }
    }
  }

  /** @throws MetastoreError `lease-not-found` if copies have expired since {@link beginCopy} */
  async confirm(signal: CancelSignal): Promise<void> {
    const nowMs = this.#options.clock.nowMs()
    const overdue = [...this.#byTtl.values()].filter(
      ({ renewedMs, ttlSeconds }) => nowMs - renewedMs > (ttlSeconds * 1000) / 2,
    )
    await Promise.all(overdue.map((lease) => this.#renew(lease, signal)))
    if (!this.#hasLostKeys) return
    throw new MetastoreError('lease-not-found', 'leased keys have expired at the destination')
  }

  /** Asks the destination whether copies have expired since {@link beginCopy}. */
  async hasLostKeys(): Promise<boolean> {
    const { retry, signal } = this.#options
    if (this.#hasLostKeys) return true
    for (const lease of [...this.#byTtl.values()]) await retry(() => this.#renew(lease, signal))
    return this.#hasLostKeys
  }

  /** A full copy replaces the keys that have expired so far. */
  beginCopy(): void {
    this.#hasLostKeys = false
  }

  /** Stops the renewals. A lock's holder may still be at work, so nothing is revoked. */
  close(): void {
    this.#closed.abort(new MetastoreError('client-closed'))
  }

  async #ttlOf(id: bigint): Promise<number> {
    const { source, signal, retry } = this.#options
    const cached = this.#sourceTtls.get(id)
    if (cached !== undefined) return cached
    let ttl = fallbackTtlSeconds
    try {
      const { grantedTtl } = await retry(() =>
        source.call(LeaseService.leaseTimeToLive, { id }, { signal, repeatable: true }),
      )
      if (grantedTtl > 0) ttl = roundUp(grantedTtl)
    } catch (error) {
      if (!hasCode(error, 'lease-not-found', 'permission-denied')) throw error
    }
    if (this.#sourceTtls.size >= maxCachedTtls) this.#sourceTtls.clear()
    this.#sourceTtls.set(id, ttl)
    return ttl
  }

  async #grant(ttlSeconds: number): Promise<OwnLease> {
    const { destination, clock, signal, retry } = this.#options
    const renewedMs = clock.nowMs()
    const { id } = await retry(() => destination.leaseGrant({ ttl: ttlSeconds }, { signal }))
    const lease = { id, ttlSeconds, renewedMs }
    this.#byTtl.set(ttlSeconds, lease)
    void this.#keepAlive(lease)
    return lease
  }

  async #keepAlive(lease: OwnLease): Promise<void> {
    for (;;) {
      await pause(this.#options.clock, (lease.ttlSeconds * 1000) / 3, this.#closed)
      if (this.#closed.aborted || !this.isRenewing(lease.id)) return
      // `confirm` repeats a failed renewal, and reports its error.
      await this.#renew(lease, this.#closed).catch(() => {})
    }
  }

  async #renew(lease: OwnLease, signal: CancelSignal): Promise<void> {
    const { destination, clock } = this.#options
    const sentMs = clock.nowMs()
    const { ttl } = await destination.leaseKeepAlive({ id: lease.id }, { signal })
    if (ttl > 0) lease.renewedMs = sentMs
    else if (this.isRenewing(lease.id)) {
      this.#byTtl.delete(lease.ttlSeconds)
      this.#hasLostKeys = true
    }
  }
}

/** Keeps two significant digits, which bounds the number of leases. */
function roundUp(seconds: number): number {
  const step = 10 ** Math.max(String(seconds).length - 2, 0)
  return Math.ceil(seconds / step) * step
}
