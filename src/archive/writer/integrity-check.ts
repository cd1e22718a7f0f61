import { hasCode } from '../../base/errors/errors.js'
import type { Logger } from '../../base/logging/logger.js'
import type { Clock } from '../../base/time/clock.js'
import type { AppliedLog } from '../../store/index.js'
import { isOwnSnapshot } from '../format/catalogue/bases.js'
import { findTip, type RunManifest, type Tip } from '../format/index.js'
import type { Target } from '../target/index.js'
import type { LogReader } from './log-reader.js'
import type { Probe, RecordCheck } from './record-check.js'
import { hasSameHistory, isContinuedByOther } from './starting-point.js'
import type { Tenure } from './writer-state.js'

export const runCheckMs = 5000
export const baseCheckMs = 60_000

export const lossMessages = {
  gone: 'files of the continuous backup have disappeared; was it deleted or unmounted?',
  damaged: 'the newest snapshot of the continuous backup is damaged; taking another',
} as const

type Verdict = 'intact' | 'diverged' | keyof typeof lossMessages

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
  readonly recordCheck: () => RecordCheck | undefined
  readonly onTip: (tenure: Tenure, tip: Tip) => void
}

/** Uploads succeed even after the archive was deleted, unmounted, replaced or forked, so a writer reads it too. */
export class IntegrityCheck {
  /** The last file that this member has stored, for keys or for records. An older copy of the archive lacks it. */
  newestKey: string | undefined
  readonly #options: IntegrityCheckOptions
  #turn = 0

  constructor(options: IntegrityCheckOptions) {
    this.#options = options
  }

  /** Sends no request unless a check is due. */
  async run(tenure: Tenure): Promise<Verdict> {
    const { target, clock, call, onFileGone } = this.#options
    const nowMs = clock.nowMs()
    if (nowMs < tenure.runCheckAtMs) return 'intact'
    if (tenure.hasBase && nowMs >= tenure.baseCheckAtMs) return this.#checkTip(tenure, nowMs)
    const { manifestKey } = tenure.run
    const { probeKey = manifestKey } = tenure
    const { newestKey } = this
    if ((await call(1, (signal) => target.size(probeKey, { signal }))) !== undefined) {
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

  async #checkTip(tenure: Tenure, nowMs: number): Promise<Verdict> {
    const { target, clock, call, onTip, onFileGone, recordCheck } = this.#options
    const { manifest, position } = tenure.run
    const findProbes = recordCheck()?.beginListing()
    const tip = await call(2, (signal) => findTip(target, manifest.timeline, signal))
    // The listing grows with the segments since the base, and holds up the next one.
    tenure.baseCheckAtMs = nowMs + Math.max(baseCheckMs, 100 * (clock.nowMs() - nowMs))
    const isOwn = ({ writer, after }: RunManifest) =>
      writer === manifest.writer && after.index === manifest.after.index
    if (!tip?.manifests.some(isOwn)) return 'gone'
    if (await this.#hasDiverged(tip, tenure)) return 'diverged'
    if (!tip.hasBase || tip.position.index < position.index) return 'gone'
    tenure.runCheckAtMs = nowMs + runCheckMs
    onTip(tenure, tip)
    const probes = findProbes ? findProbes(tip.listing) : []
    if (probes === undefined) onFileGone()
    return this.#spotCheck(tip, probes ?? [])
  }

  /** The runs of records and the snapshot take turns, so that an idle cluster's requests do not grow with them. */
  async #spotCheck({ base }: Tip, probes: readonly Probe[]): Promise<Verdict> {
    const { target, call, onFileGone } = this.#options
    const probe = probes[this.#turn]
    this.#turn = probe ? this.#turn + 1 : 0
    // The rehearsal of a restore reports files that cannot be read.
    const passes = (check: Probe) =>
      call(1, check).catch((error: unknown) => !hasCode(error, 'data-corrupt'))
    if (probe) {
      if (!(await passes(probe))) onFileGone()
    } else if (base && !(await passes((signal) => isOwnSnapshot(target, base, signal))))
      return 'damaged'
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
