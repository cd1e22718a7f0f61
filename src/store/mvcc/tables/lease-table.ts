import { Rejection } from '../rejection.js'

export interface Lease {
  readonly id: bigint
  /** The time to live that was granted. */
  readonly ttlSeconds: number
  /**
   * Remaining TTL at the last checkpoint. Undefined if there is none or the lease was renewed
   * since.
   */
  readonly remainingSeconds: number | undefined
  /**
   * Log index of the grant, which distinguishes grants of the same ID. Undefined if the lease
   * predates `namedGrantsVersion` or was restored from a backup.
   */
  readonly grantIndex?: number | undefined
}

/** Notified of each lease change. The leader uses it to track deadlines. */
export interface LeaseListener {
  /** Called before all leases are replaced. The new ones are reported next. */
  clear(): void
  granted(id: bigint, ttlSeconds: number, remainingSeconds: number | undefined): void
  checkpointed(id: bigint, remainingSeconds: number | undefined): void
  revoked(id: bigint): void
}

/**
 * All granted leases. Only applied entries change them, so they are the same on all members. There are no
 * deadlines here, because applying uses no clock.
 */
export class LeaseTable {
  readonly #leases = new Map<bigint, Lease>()
  #listener: LeaseListener | undefined

  /** Sets the listener and immediately reports all existing leases to it. */
  listen(listener: LeaseListener): void {
    this.#listener = listener
    for (const { id, ttlSeconds, remainingSeconds } of this.#leases.values()) {
      listener.granted(id, ttlSeconds, remainingSeconds)
    }
  }

  /** Replaces all leases. */
  replace(leases: readonly Lease[]): void {
    this.#leases.clear()
    this.#listener?.clear()
    for (const lease of leases) this.grant(lease)
  }

  get size(): number {
    return this.#leases.size
  }

  get(id: bigint): Lease | undefined {
    return this.#leases.get(id)
  }

  ids(): bigint[] {
    return [...this.#leases.keys()]
  }

  /**
   * Returns the lease.
   * @throws Rejection `lease-not-found`
   */
  require(id: bigint): Lease {
    const lease = this.#leases.get(id)
    if (lease === undefined) throw new Rejection('lease-not-found')
    return lease
  }

  /** Adds a lease that is not in the table. */
  grant(lease: Lease): void {
    this.#leases.set(lease.id, lease)
    this.#listener?.granted(lease.id, lease.ttlSeconds, lease.remainingSeconds)
  }

  /** Changes the remaining time of a lease that is in the table. */
  checkpoint(lease: Lease): void {
    this.#leases.set(lease.id, lease)
    this.#listener?.checkpointed(lease.id, lease.remainingSeconds)
  }

  remove(id: bigint): void {
    this.#leases.delete(id)
    this.#listener?.revoked(id)
  }
}

/**
 * Encodes a lease row: the granted TTL, the checkpointed remaining TTL (0 for none) and the grant
 * index. Absent trailing fields are omitted, and recorded hashes depend on that.
 */
export function encodeLease({ ttlSeconds, remainingSeconds, grantIndex }: Lease): Buffer {
  const length = grantIndex !== undefined ? 24 : remainingSeconds !== undefined ? 16 : 8
  const bytes = Buffer.allocUnsafe(length)
  bytes.writeDoubleLE(ttlSeconds, 0)
  if (length >= 16) bytes.writeDoubleLE(remainingSeconds ?? 0, 8)
  if (grantIndex !== undefined) bytes.writeDoubleLE(grantIndex, 16)
  return bytes
}

export function decodeLease(id: bigint, bytes: Buffer): Lease {
  const remainingSeconds = bytes.length < 16 ? 0 : bytes.readDoubleLE(8)
  return {
    id,
    ttlSeconds: bytes.readDoubleLE(0),
    remainingSeconds: remainingSeconds === 0 ? undefined : remainingSeconds,
    grantIndex: bytes.length < 24 ? undefined : bytes.readDoubleLE(16),
  }
}
