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
  /**
   * The user that took it, who may have been deleted since. Undefined if the lease was granted
   * without authentication, by a member, or before all members ran `chargesVersion`.
   */
  readonly user?: string | undefined
}

interface Holder {
  /** Shared by the user's leases, so that their memory does not depend on its length. */
  readonly user: string
  readonly ids: Set<bigint>
}

const noIds: ReadonlySet<bigint> = new Set()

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
  readonly #holders = new Map<string, Holder>()
  /** The results of {@link countUnder}, kept up to date. */
  readonly #prefixCounts = new Map<string, number>()
  #userBytes = 0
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
    this.#holders.clear()
    this.#prefixCounts.clear()
    this.#userBytes = 0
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

  /** The users that have a lease. */
  users(): string[] {
    return [...this.#holders.keys()]
  }

  /** A live view. The order differs between members, so apply must not depend on it. */
  idsOf(user: string): ReadonlySet<bigint> {
    return this.#holders.get(user)?.ids ?? noIds
  }

  /** Counts the leases of all users whose names begin with `prefix`, which ends with `/`. */
  countUnder(prefix: string): number {
    return this.#prefixCounts.getOrInsertComputed(prefix, () =>
      this.#holders
        .values()
        .reduce((sum, { user, ids }) => (user.startsWith(prefix) ? sum + ids.size : sum), 0),
    )
  }

  /** The size of the user names in all lease rows. */
  get userBytes(): number {
    return this.#userBytes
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
    const { id, user } = lease
    this.#leases.set(id, user === undefined ? lease : { ...lease, user: this.#hold(user, id) })
    this.#listener?.granted(lease.id, lease.ttlSeconds, lease.remainingSeconds)
  }

  /** Changes the remaining time of a lease that is in the table. */
  checkpoint(lease: Lease): void {
    this.#leases.set(lease.id, lease)
    this.#listener?.checkpointed(lease.id, lease.remainingSeconds)
  }

  remove(id: bigint): void {
    const user = this.#leases.get(id)?.user
    if (user !== undefined) this.#release(user, id)
    this.#leases.delete(id)
    this.#listener?.revoked(id)
  }

  /** Returns the shared copy of the name. */
  #hold(user: string, id: bigint): string {
    const holder = this.#holders.get(user) ?? { user, ids: new Set() }
    this.#holders.set(holder.user, holder)
    holder.ids.add(id)
    this.#count(user, 1)
    this.#userBytes += Buffer.byteLength(user)
    return holder.user
  }

  #release(user: string, id: bigint): void {
    const ids = this.#holders.get(user)?.ids
    ids?.delete(id)
    if (ids?.size === 0) this.#holders.delete(user)
    this.#count(user, -1)
    this.#userBytes -= Buffer.byteLength(user)
  }

  #count(user: string, change: 1 | -1): void {
    if (this.#prefixCounts.size === 0) return
    for (let at = user.indexOf('/'); at !== -1; at = user.indexOf('/', at + 1)) {
      const prefix = user.slice(0, at + 1)
      const count = this.#prefixCounts.get(prefix)
      if (count !== undefined) this.#prefixCounts.set(prefix, count + change)
    }
  }
}

/**
 * Encodes a lease row: the granted TTL, the checkpointed remaining TTL and the grant index (8 bytes
 * each, 0 for none), then the user. Absent trailing fields are omitted, and recorded hashes depend
 * on that.
 */
export function encodeLease({ ttlSeconds, remainingSeconds, grantIndex, user }: Lease): Buffer {
  const hasIndex = grantIndex !== undefined || user !== undefined
  const length = hasIndex ? 24 : remainingSeconds !== undefined ? 16 : 8
  const bytes = Buffer.allocUnsafe(length + Buffer.byteLength(user ?? ''))
  bytes.writeDoubleLE(ttlSeconds, 0)
  if (length >= 16) bytes.writeDoubleLE(remainingSeconds ?? 0, 8)
  if (hasIndex) bytes.writeDoubleLE(grantIndex ?? 0, 16)
  if (user !== undefined) bytes.write(user, 24)
  return bytes
}

export function decodeLease(id: bigint, bytes: Buffer): Lease {
  const remainingSeconds = bytes.length < 16 ? 0 : bytes.readDoubleLE(8)
  const grantIndex = bytes.length < 24 ? 0 : bytes.readDoubleLE(16)
  return {
    id,
    ttlSeconds: bytes.readDoubleLE(0),
    remainingSeconds: remainingSeconds === 0 ? undefined : remainingSeconds,
    grantIndex: grantIndex === 0 ? undefined : grantIndex,
    user: bytes.length > 24 ? bytes.toString('utf8', 24) : undefined,
  }
}
