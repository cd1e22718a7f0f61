import type { CancelSignal } from '../../base/async/cancel-signal.js'
import { jobTable } from '../../base/async/job-table.js'
import { Job } from '../../base/async/jobs.js'
import type { Claimant } from '../../base/budgets/fair-budget.js'
import type { ByteString } from '../../base/encoding/bytes.js'
import { logBackgroundError } from '../../base/logging/logger.js'
import type { StoreContext } from '../context.js'
import { countQuotaBytes } from '../mvcc/index.js'

const jobName = 'counting the use of prefix quotas'
/** The pause after a round lasts at least this many times as long as the round. */
const pauseFactor = 50

export type QuotaUsageParts = Pick<StoreContext, 'state' | 'reads' | 'clock' | 'logger'>

interface Count {
  readonly bytes: number
  readonly revision: number
  readonly compactedRevision: number
}

/**
 * Measures the use of quotas for reports. After a restart or a compaction, apply counts only when it
 * must, so a job keeps the numbers recent. They never decide a write.
 */
export class QuotaUsage {
  readonly #parts: QuotaUsageParts
  readonly #counts = new Map<ByteString, Count>()
  readonly #job: Job
  #roundMs = 0

  constructor(parts: QuotaUsageParts) {
    this.#parts = parts
    this.#job = new Job('counting the use of prefix quotas', {
      clock: parts.clock,
      run: (closing) => this.#countAll(closing),
      onError: (error) => logBackgroundError(parts.logger, jobName, error),
      pauseMs: () => Math.max(jobTable[jobName].everyMs, pauseFactor * this.#roundMs),
    })
  }

  /** Undefined before the first count. */
  latest(prefix: ByteString): number | undefined {
    return this.#parts.state.keyValues.rules.knownBytes(prefix) ?? this.#counts.get(prefix)?.bytes
  }

  /** Scans the prefix only if its current use is unknown. */
  async current(prefix: ByteString, claimant: Claimant): Promise<number> {
    const { state, reads } = this.#parts
    return reads.scan(async (share) => {
      const { keyValues } = state
      const { revision, compactedRevision } = keyValues
      const last = this.#counts.get(prefix)
      if (last?.revision === revision && last.compactedRevision === compactedRevision) {
        return last.bytes
      }
      const bytes =
        keyValues.rules.knownBytes(prefix) ??
        (await keyValues.compare(countQuotaBytes, prefix, share))
      this.#counts.set(prefix, { bytes, revision, compactedRevision })
      return bytes
    }, claimant)
  }

  close(): Promise<void> {
    return this.#job.close()
  }

  async #countAll(signal: CancelSignal): Promise<void> {
    const { state, clock } = this.#parts
    const { rules } = state.keyValues
    const startMs = clock.nowMs()
    for (const prefix of this.#counts.keys()) {
      if (rules.get(prefix)?.quota === undefined) this.#counts.delete(prefix)
    }
    for (const { prefix, quota } of rules.all) {
      if (quota?.bytes && !signal.aborted) await this.current(prefix, { signal })
    }
    this.#roundMs = clock.nowMs() - startMs
  }
}
