import type { CancelSignal } from '../../base/async/cancel-signal.js'
import { jobTable } from '../../base/async/job-table.js'
import { Job } from '../../base/async/jobs.js'
import type { Claimant } from '../../base/budgets/fair-budget.js'
import { fromByteString } from '../../base/encoding/bytes.js'
import { logBackgroundError } from '../../base/logging/logger.js'
import { isOlder } from '../../base/version.js'
import type { LeasedSettings } from '../../domain/problems/leased-settings.js'
import type { StoreContext } from '../context.js'
import type { Rule } from '../mvcc/index.js'
import { leasedSettingsVersion } from '../mvcc/release.js'
import { findLeasedSettings, type LeasedSetting } from '../mvcc/rules/settings.js'

const jobName = 'finding leased settings'
/** The pause after a round lasts at least this many times as long as the round. */
const pauseFactor = 50

type Parts = Pick<StoreContext, 'state' | 'reads' | 'clock' | 'logger'>

interface Search {
  readonly found: readonly LeasedSetting[]
  readonly revision: number
  /** There were none, and apply admits no new one. */
  readonly isFinal: boolean
}

/** Finds the leased settings under schemas, which are older than their schema or than this release. */
export class LeasedSettingsFinder {
  readonly #parts: Parts
  /** A change of the rule and an installed snapshot both replace the key. */
  readonly #searches = new WeakMap<Rule, Search>()
  readonly #job: Job
  #roundMs = 0

  constructor(parts: Parts) {
    this.#parts = parts
    this.#job = new Job('finding leased settings', {
      clock: parts.clock,
      run: (closing) => this.#searchAll(closing),
      onError: (error) => logBackgroundError(parts.logger, jobName, error),
      pauseMs: () => Math.max(jobTable[jobName].everyMs, pauseFactor * this.#roundMs),
    })
  }

  /** Those of the last search that have not changed since. */
  get latest(): LeasedSettings[] {
    const { keyValues } = this.#parts.state
    return keyValues.rules.all.flatMap((rule) => {
      const keys = (this.#searches.get(rule)?.found ?? [])
        .filter((each) => keyValues.lastChange(each.key, keyValues.revision) === each.modRevision)
        .map(({ key }) => key)
      return keys.length === 0 ? [] : { prefix: fromByteString(rule.prefix), keys }
    })
  }

  close(): Promise<void> {
    return this.#job.close()
  }

  async #searchAll(signal: CancelSignal): Promise<void> {
    const { state, clock } = this.#parts
    const startMs = clock.nowMs()
    for (const rule of state.keyValues.rules.all) {
      const last = this.#searches.get(rule)
      const isKnown = last?.isFinal || last?.revision === state.keyValues.revision
      if (rule.schema && !isKnown && !signal.aborted) await this.#search(rule, { signal })
    }
    this.#roundMs = clock.nowMs() - startMs
  }

  async #search(rule: Rule, claimant: Claimant): Promise<void> {
    const { state, reads } = this.#parts
    await reads.scan(async (share) => {
      const { keyValues } = state
      const { revision, requiredVersion } = keyValues
      const found = await keyValues.compare(findLeasedSettings, rule.prefix, share)
      const isFinal = found.length === 0 && !isOlder(requiredVersion, leasedSettingsVersion)
      this.#searches.set(rule, { found, revision, isFinal })
    }, claimant)
  }
}
