import { toByteString } from '../../../base/encoding/bytes.js'
import type { KeySet } from '../key-set.js'
import type { KeyRecords } from './key-records.js'

/** A lease with at most this many keys is scanned on every check, which saves memory. */
const maxScannedKeys = 8

/** How many keys of one lease are outside one key set. */
interface Tally {
  outside: number
  /** Updates since it was last read. */
  unreadUpdates: number
}

/** Maps leases to their attached keys. */
export class AttachedKeys {
  readonly #records: KeyRecords
  readonly #byLease = new Map<bigint, Set<number>>()
  /** Updated on every attach and detach, so a tally is never stale. */
  readonly #tallies = new Map<bigint, Map<KeySet, Tally>>()
  #size = 0

  constructor(records: KeyRecords) {
    this.#records = records
  }

  /** Keys that have a lease. */
  get size(): number {
    return this.#size
  }

  countOf(lease: bigint): number {
    return this.#byLease.get(lease)?.size ?? 0
  }

  /** The keys of a lease, in order. */
  of(lease: bigint): Buffer[] {
    const attached = [...(this.#byLease.get(lease) ?? [])]
    return attached.map((record) => this.#records.key(record)).sort(Buffer.compare)
  }

  /**
   * Whether `allowed` contains every key of the lease. Only the first check of a set scans the keys,
   * so the set must not change afterwards.
   */
  areWithin(lease: bigint, allowed: KeySet): boolean {
    const known = this.#tallies.get(lease)?.get(allowed)
    if (known !== undefined) {
      known.unreadUpdates = 0
      return known.outside === 0
    }
    const attached = this.#byLease.get(lease)
    if (attached === undefined) return true
    let outside = 0
    for (const record of attached) {
      if (!allowed.has(toByteString(this.#records.key(record)))) outside++
    }
    if (attached.size > maxScannedKeys) {
      const tallies = this.#tallies.get(lease) ?? new Map<KeySet, Tally>()
      // More tallies than keys would cost more to update than a scan.
      if (tallies.size < attached.size) tallies.set(allowed, { outside, unreadUpdates: 0 })
      this.#tallies.set(lease, tallies)
    }
    return outside === 0
  }

  /** Releases the sets passed to {@link areWithin}. No result depends on it. */
  forgetKeySets(): void {
    if (this.#tallies.size > 0) this.#tallies.clear()
  }

  /** Attaches the key to its record's lease, if any. */
  add(record: number): void {
    if (!this.#records.hasLease(record)) return
    const lease = this.#records.lease(record)
    this.#byLease.set(lease, (this.#byLease.get(lease) ?? new Set<number>()).add(record))
    this.#size++
    this.#count(lease, record, 1)
  }

  /** Call before the record changes. */
  delete(record: number): void {
    if (!this.#records.hasLease(record)) return
    const lease = this.#records.lease(record)
    const attached = this.#byLease.get(lease)
    attached?.delete(record)
    if (attached?.size === 0) this.#byLease.delete(lease)
    this.#size--
    this.#count(lease, record, -1)
  }

  #count(lease: bigint, record: number, change: 1 | -1): void {
    const tallies = this.#tallies.size === 0 ? undefined : this.#tallies.get(lease)
    if (tallies === undefined) return
    const keyCount = this.#byLease.get(lease)?.size ?? 0
    const key = toByteString(this.#records.key(record))
    for (const [allowed, tally] of tallies) {
      if (!allowed.has(key)) tally.outside += change
      // Drop an unused tally once it has cost as much as a new scan.
      if (++tally.unreadUpdates > keyCount) tallies.delete(allowed)
    }
    if (tallies.size === 0) this.#tallies.delete(lease)
  }
}
