import type { KeyRecords } from './key-records.js'

/** Maps leases to their attached keys. */
export class AttachedKeys {
  readonly #records: KeyRecords
  readonly #byLease = new Map<bigint, Set<number>>()
  #size = 0

  constructor(records: KeyRecords) {
    this.#records = records
  }

  /** Keys that have a lease. */
  get size(): number {
    return this.#size
  }

  /** The keys of a lease, in order. */
  of(lease: bigint): Buffer[] {
    const attached = [...(this.#byLease.get(lease) ?? [])]
    return attached.map((record) => this.#records.key(record)).sort(Buffer.compare)
  }

  /** Attaches the key to its record's lease, if any. */
  add(record: number): void {
    if (!this.#records.hasLease(record)) return
    const lease = this.#records.lease(record)
    this.#byLease.set(lease, (this.#byLease.get(lease) ?? new Set<number>()).add(record))
    this.#size++
  }

  /** Call before the record changes. */
  delete(record: number): void {
    if (!this.#records.hasLease(record)) return
    const lease = this.#records.lease(record)
    const attached = this.#byLease.get(lease)
    attached?.delete(record)
    if (attached?.size === 0) this.#byLease.delete(lease)
    this.#size--
  }
}
