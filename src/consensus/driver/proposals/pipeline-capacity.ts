/** How many base latencies a write may spend behind others. Less would leave the pipeline idle. */
const queueingFactor = 2
/** Less than this in flight delays nothing. */
const idleBytes = 16 * 1024
/** Also the least load whose delay can be told from jitter. */
const minCapacityBytes = 1024 * 1024

/**
 * Estimates how many bytes must be in flight to keep disks and links busy, from the bandwidth-delay
 * product of recent writes. Distant members need many. Between close ones, they only form a queue.
 */
export class PipelineCapacity {
  /** Unlimited until writes are seen to queue. */
  bytes = Number.POSITIVE_INFINITY
  /** The latency of a write that waits for no other. */
  #baseMs = Number.POSITIVE_INFINITY

  /** Records an applied write. `loadBytes` were in flight with it, including its own. */
  record(latencyMs: number, loadBytes: number): void {
    // Only an idle pipeline shows that the base has risen, and one slow fsync proves little.
    const ceilingMs = loadBytes <= idleBytes ? this.#baseMs * 2 + 1 : this.#baseMs
    this.#baseMs = Math.min(latencyMs, ceilingMs)
    if (loadBytes < minCapacityBytes) return
    const queuedMs = latencyMs - this.#baseMs
    this.bytes =
      queuedMs === 0
        ? Number.POSITIVE_INFINITY
        : Math.max(minCapacityBytes, (loadBytes / queuedMs) * this.#baseMs * queueingFactor)
  }

  /** The new leader may be farther away. */
  leaderChanged(): void {
    this.#baseMs = Number.POSITIVE_INFINITY
  }
}
