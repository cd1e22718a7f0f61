const maxLimitBytes = 64 * 1024 * 1024
/** A partition with less never waits for the others' flushes. */
const smallBytes = 64 * 1024

interface Flushable {
  readonly newBytes: number
  makeCheckpoint(): Promise<void>
}

/** Bounds the memory of the committed records that all replicas of a member have yet to flush. */
export class UnflushedRecords {
  /** Flushes begin above this. Appends wait before twice as much is used. */
  readonly #limitBytes: number
  #totalBytes = 0

  constructor(limitBytes = maxLimitBytes) {
    this.#limitBytes = Math.min(limitBytes, maxLimitBytes)
  }

  /** Whether a partition with `newBytes` must wait for a flush, because it has more than is left. */
  isExcessive(newBytes: number): boolean {
    const leftBytes = 2 * this.#limitBytes - Math.max(this.#totalBytes, newBytes)
    return newBytes > Math.max(leftBytes, smallBytes)
  }

  /** Call on every tick. Flushes the largest partitions first. */
  update(totalBytes: number, partitions: Iterable<Flushable>): void {
    this.#totalBytes = totalBytes
    if (totalBytes <= this.#limitBytes) return
    let excess = totalBytes - this.#limitBytes / 2
    for (const each of [...partitions].sort((one, other) => other.newBytes - one.newBytes)) {
      if (excess <= 0) return
      excess -= each.newBytes
      void each.makeCheckpoint()
    }
  }
}
