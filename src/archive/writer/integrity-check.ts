import type { Logger } from '../../base/logging/logger.js'
import type { Clock } from '../../base/time/clock.js'
import type { AppliedLog } from '../../store/index.js'
import { findTip, type Tip } from '../format/index.js'
import type { Target } from '../target/index.js'
import type { LogReader } from './log-reader.js'
import { hasSameHistory, isContinuedByOther } from './starting-point.js'
import type { Tenure } from './writer-state.js'

export const runCheckMs = 5000
export const baseCheckMs = 60_000

export interface IntegrityCheckOptions {
  readonly target: Target
  readonly log: AppliedLog
  readonly reader: LogReader
  readonly clock: Clock
  readonly logger: Logger
  /** Runs a call to the target that needs about this many requests' time. */
  readonly call: <Result>(
    requests: number,
    call: (signal: AbortSignal) => Promise<Result>,
  ) => Promise<Result>
  /** Called if a file that this member has stored is gone, which a merge explains too. */
  readonly onFileGone: () => void
  readonly onTip: (tenure: Tenure, tip: Tip) => void
}

/** Uploads succeed even after the archive was deleted, unmounted, replaced or forked, so a writer reads it too. */
export class IntegrityCheck {
  /** The last file that this member has stored, for keys or for records. An older copy of the archive lacks it. */
  newestKey: string | undefined
  readonly #options: IntegrityCheckOptions

  constructor(options: IntegrityCheckOptions) {
    this.#options = options
  }

  /** Sends no request unless a check is due. */
  async run(tenure: Tenure): Promise<'intact' | 'diverged' | 'gone'> {
    const { target, clock, call, onFileGone } = this.#options
    const nowMs = clock.nowMs()
    if (nowMs < tenure.runCheckAtMs) return 'intact'
    const { manifestKey } = tenure.run
    const exists = async (key: string) =>
      (await call(1, (signal) => target.size(key, { signal }))) !== undefined
    if (tenure.hasBase && nowMs >= tenure.baseCheckAtMs)
      return (await exists(manifestKey)) ? this.#checkTip(tenure, nowMs) : 'gone'
    const { probeKey = manifestKey } = tenure
    const { newestKey } = this
    if (await exists(probeKey)) {
      tenure.runCheckAtMs = nowMs + runCheckMs
      tenure.probeKey = newestKey
      return 'intact'
    }
    if (probeKey === manifestKey) return 'gone'
    onFileGone()
    if (this.newestKey === probeKey) this.newestKey = undefined
    tenure.probeKey = undefined
    tenure.baseCheckAtMs = 0
    return this.run(tenure)
  }

  /** Brings the next check of the timeline's end forward if a copy may have forked it. */
  async lookForOtherWriters(tenure: Tenure): Promise<void> {
    const { target, call } = this.#options
    const { pausedIndex, run, lookedIndex = run.start.index } = tenure
    if (pausedIndex === undefined) return
    // A target that rejects listings must still get segments.
    tenure.pausedIndex = undefined
    const isContinued = await call(1, (signal) =>
      isContinuedByOther(target, run.manifest, lookedIndex, signal),
    )
    tenure.lookedIndex = pausedIndex
    if (!isContinued) return
    tenure.runCheckAtMs = 0
    tenure.baseCheckAtMs = 0
  }

  async #checkTip(tenure: Tenure, nowMs: number): Promise<'intact' | 'diverged' | 'gone'> {
    const { target, clock, call, onTip } = this.#options
    const { manifest, position } = tenure.run
    const tip = await call(2, (signal) => findTip(target, manifest.timeline, signal))
    // The listing grows with the segments since the base, and holds up the next one.
    tenure.baseCheckAtMs = nowMs + Math.max(baseCheckMs, 100 * (clock.nowMs() - nowMs))
    if (tip !== undefined && (await this.#hasDiverged(tip, tenure))) return 'diverged'
    if (tip?.hasBase !== true || tip.position.index < position.index) return 'gone'
    tenure.runCheckAtMs = nowMs + runCheckMs
    onTip(tenure, tip)
    return 'intact'
  }

  /** A member that merely lags finds that out when it attaches again, and then continues. */
  async #hasDiverged(tip: Tip, { run }: Tenure): Promise<boolean> {
    const { log, reader, logger, target } = this.#options
    const { timeline, writer } = run.manifest
    if (!tip.isForked)
      return tip.writer !== writer && (await hasSameHistory(tip, log, reader)) === false
    logger.warn('a copy of this cluster has written to the same timeline; starting a new one', {
      location: target.locate(),
      timeline,
    })
    return true
  }
}
