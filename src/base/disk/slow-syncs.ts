/** Far above a healthy disk, because the measurement includes waiting for a busy event loop. */
const slowMs = 200
const minCount = 5
const minSpanMs = 10_000
/** Fast syncs in a row that end a slow period. */
const recoveryCount = 3
/** An idle member has no syncs that could show its recovery. */
const expiryMs = 5 * 60_000

interface SlowPeriod {
  /** When its first and last slow syncs finished, so that one long stall spans no time. */
  readonly firstMs: number
  readonly lastMs: number
  /** The latest `minCount` slow syncs. */
  readonly durationsMs: readonly number[]
}

/** Tells a persistently slow disk from a brief stall, by its fsync latencies. */
export class SlowSyncs {
  #period: SlowPeriod | undefined
  #fastInRow = 0

  add(durationMs: number, nowMs: number): void {
    if (durationMs < slowMs) {
      if (++this.#fastInRow >= recoveryCount) this.#period = undefined
      return
    }
    this.#fastInRow = 0
    const { firstMs = nowMs, durationsMs = [] } = this.#periodAt(nowMs) ?? {}
    this.#period = {
      firstMs,
      lastMs: nowMs,
      durationsMs: [...durationsMs, durationMs].slice(-minCount),
    }
  }

  /** Whether a slow sync has finished since then, and the disk has not recovered. */
  wasSlowSince(sinceMs: number): boolean {
    return this.#period !== undefined && this.#period.lastMs >= sinceMs
  }

  /** The median of the latest slow syncs, or undefined unless the disk is persistently slow. */
  persistentLatencyMs(nowMs: number): number | undefined {
    const period = this.#periodAt(nowMs)
    if (period === undefined || period.lastMs - period.firstMs < minSpanMs) return undefined
    if (period.durationsMs.length < minCount) return undefined
    return period.durationsMs.toSorted((a, b) => a - b)[minCount >> 1]
  }

  #periodAt(nowMs: number): SlowPeriod | undefined {
    return this.wasSlowSince(nowMs - expiryMs) ? this.#period : undefined
  }
}
