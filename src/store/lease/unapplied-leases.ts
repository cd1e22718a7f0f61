import type { RaftNode } from '../../consensus/driver/index.js'
import { Command } from '../../wire/index.js'
import { leasesChangedBy } from '../mvcc/index.js'

type Log = Pick<RaftNode, 'status' | 'committedAfter'>

/**
 * Finds the leases that committed but unapplied entries grant, revoke or checkpoint. A faster member
 * may have acknowledged those entries already. Each entry is decoded at most once.
 */
export class UnappliedLeases {
  readonly #log: Log
  /** The index of each lease's last change, in ascending order. */
  readonly #changes = new Map<bigint, number>()
  #scannedIndex = 0

  constructor(log: Log) {
    this.#log = log
  }

  has(id: bigint): boolean {
    const { applied, commit } = this.#log.status()
    for (const [lease, index] of this.#changes) {
      if (index > applied) break
      this.#changes.delete(lease)
    }
    const knownIndex = Math.max(this.#scannedIndex, applied)
    if (commit > knownIndex) {
      for (const { index, payload } of this.#log.committedAfter(knownIndex)) {
        for (const lease of leasesChangedBy(Command.decode(payload))) {
          this.#changes.delete(lease)
          this.#changes.set(lease, index)
        }
      }
      this.#scannedIndex = commit
    }
    return this.#changes.has(id)
  }
}
