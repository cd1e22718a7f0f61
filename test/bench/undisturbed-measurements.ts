import { cpus } from 'node:os'
import { setTimeout as pause } from 'node:timers/promises'
import { Worker } from 'node:worker_threads'
import { muchStolenPart, StolenTime } from './stolen-time.js'

const mostRepetitions = 3
const betweenLooksMs = 2_000

export interface UndisturbedMeasurementsParts {
  /** Briefly loads all CPUs, because steal is only visible while the guest is busy. */
  readonly keepCpusBusy: () => Promise<void>
  readonly stolenTime?: StolenTime
  readonly nowMs?: () => number
  readonly betweenLooksMs?: number
  readonly log: (line: string) => void
}

/**
 * Schedules measurements for periods of low CPU steal, within a time budget. Repetition depends
 * only on steal, never on the result.
 */
export class UndisturbedMeasurements {
  readonly #parts: UndisturbedMeasurementsParts
  readonly #stolenTime: StolenTime
  readonly #nowMs: () => number
  #budgetMs: number

  /** `budgetMs` is the total time allowed for waiting and repetition. 0 disables both. */
  constructor(budgetMs: number, parts: UndisturbedMeasurementsParts) {
    this.#budgetMs = budgetMs
    this.#parts = parts
    this.#stolenTime = parts.stolenTime ?? new StolenTime()
    this.#nowMs = parts.nowMs ?? (() => performance.now())
  }

  /**
   * Returns the result of the least disturbed attempt, and the fraction of CPU time stolen during
   * it.
   */
  async measure<Result>(
    measure: () => Promise<Result>,
  ): Promise<{ readonly result: Result; readonly stolenPart: number }> {
    await this.#spend(() => this.#calm())
    let best = await this.#once(measure)
    for (let repeated = 0; repeated < mostRepetitions; repeated++) {
      if (!(best.stolenPart >= muchStolenPart) || this.#budgetMs <= 0) break
      this.#parts.log(`${Math.round(best.stolenPart * 100)} % stolen: measured again`)
      const next = await this.#spend(async () => {
        await this.#calm()
        return this.#once(measure)
      })
      if (next.stolenPart < best.stolenPart) best = next
    }
    return best
  }

  async #once<Result>(measure: () => Promise<Result>) {
    this.#stolenTime.part()
    const result = await measure()
    return { result, stolenPart: this.#stolenTime.part() }
  }

  async #calm(): Promise<void> {
    const giveUpAtMs = this.#nowMs() + this.#budgetMs
    while (this.#nowMs() < giveUpAtMs) {
      this.#stolenTime.part()
      await this.#parts.keepCpusBusy()
      if (!(this.#stolenTime.part() >= muchStolenPart)) return
      await pause(this.#parts.betweenLooksMs ?? betweenLooksMs)
    }
  }

  async #spend<Result>(work: () => Promise<Result>): Promise<Result> {
    const from = this.#nowMs()
    try {
      return await work()
    } finally {
      this.#budgetMs -= this.#nowMs() - from
    }
  }
}

const program = 'const end = performance.now() + 500; while (performance.now() < end);'

/** Keeps every CPU busy for half a second. */
export async function keepCpusBusy(): Promise<void> {
  await Promise.all(
    cpus().map(
      () =>
        new Promise<void>((resolve, reject) => {
          const worker = new Worker(program, { eval: true })
          worker.on('error', reject)
          worker.on('exit', () => resolve())
        }),
    ),
  )
}
