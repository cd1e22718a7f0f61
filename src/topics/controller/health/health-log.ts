import type { Logger } from '../../../base/logging/logger.js'
import { describeTotals, type PartitionTotals } from './partition-health.js'

/** Samples that a change must last, so that elections and new topics go unreported. */
const settleSamples = 3
/** Totals that keep changing are logged after this many samples. */
const maxUnloggedSamples = 10

export interface HealthSummary {
  readonly totals: PartitionTotals
  /** A few affected partitions as `topic/partition`, from the most serious state. */
  readonly examples: readonly string[]
}

/** Logs one line for all partitions whenever their totals change. */
export class HealthLog {
  readonly #logger: Logger
  #logged = ''
  #last = ''
  #sameSamples = 0
  #unloggedSamples = 0

  constructor(logger: Logger) {
    this.#logger = logger.with({ caller: 'topics/controller/health/health-log.ts' })
  }

  sample({ totals, examples }: HealthSummary): void {
    const text = describeTotals(totals)
    this.#sameSamples = text === this.#last ? this.#sameSamples + 1 : 1
    this.#last = text
    this.#unloggedSamples = text === this.#logged ? 0 : this.#unloggedSamples + 1
    if (text === this.#logged) return
    if (this.#sameSamples < settleSamples && this.#unloggedSamples < maxUnloggedSamples) return
    this.#logged = text
    this.#unloggedSamples = 0
    if (text === '') this.#logger.info('all partitions are healthy again')
    else {
      const level = totals.lost > 0 ? 'error' : 'warn'
      this.#logger[level]('partitions need attention', { ...totals, examples })
    }
  }
}
