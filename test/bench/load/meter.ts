import type { Duration, LoadResult } from './job.js'
import { Latencies } from './latencies.js'

const longestCallMs = 600_000

/**
 * Counts the requests that complete within the measurement window. If none does, the window extends
 * to the first completion, by up to ten minutes.
 */
export class Meter {
  /** Resolves when the window closes. */
  readonly finished: Promise<void>
  readonly #measureFrom: number
  readonly #latencies = new Latencies()
  readonly #timer: NodeJS.Timeout
  #warmUpCalls = 0
  #failed = 0
  #over = false
  #finishedAt = 0
  #finish: () => void = () => {}

  constructor({ warmUpMs, measureMs }: Duration) {
    this.#measureFrom = performance.now() + warmUpMs
    this.finished = new Promise((resolve) => {
      this.#finish = resolve
    })
    this.#timer = setTimeout(() => {
      this.#over = true
      if (this.#latencies.count + this.#failed > 0) this.#end(this.#measureFrom + measureMs)
    }, warmUpMs + measureMs)
    setTimeout(() => this.#end(performance.now()), warmUpMs + measureMs + longestCallMs).unref()
  }

  /** Returns false once the window has closed and no more requests should be sent. */
  count(latencyMs: number, answered: boolean): boolean {
    if (this.#finishedAt > 0) return false
    const now = performance.now()
    if (now < this.#measureFrom) {
      this.#warmUpCalls++
      return true
    }
    if (answered) this.#latencies.record(latencyMs)
    else this.#failed++
    if (this.#over) this.#end(now)
    return !this.#over
  }

  result(): LoadResult {
    return {
      calls: this.#latencies.count,
      warmUpCalls: this.#warmUpCalls,
      failed: this.#failed,
      elapsedMs: this.#finishedAt - this.#measureFrom,
      latencies: this.#latencies.recorded,
    }
  }

  #end(at: number): void {
    if (this.#finishedAt > 0) return
    clearTimeout(this.#timer)
    this.#finishedAt = at
    this.#finish()
  }
}
