import { CancelSource } from '../../base/async/cancel-signal.js'
import { hasCode, MetastoreError } from '../../base/errors/errors.js'
import { logBackgroundError } from '../../base/logging/logger.js'
import { pause } from '../../base/time/clock.js'
import type { StoreContext } from '../context.js'

type SpaceReclaimsParts = Pick<StoreContext, 'engine' | 'clock' | 'logger'>

/** Enough for ordinary reads. A download takes as long as its client likes. */
const maxReadWaitMs = 1000
const fullDiskRetryMs = 5000

/** Reclaims the engine's unused disk space, which long reads can pin. */
export class SpaceReclaims {
  readonly #parts: SpaceReclaimsParts
  readonly #stop = new CancelSource()
  /** Whether a request was postponed since the last background pass began. */
  #isDue = false
  #background: Promise<void> | undefined

  constructor(parts: SpaceReclaimsParts) {
    this.#parts = parts
  }

  /**
   * Resolves once the space is reclaimed. If a long read pins it, resolves early and reclaims it
   * after that read.
   * @throws MetastoreError `server-stopped`, `no-space`, `disk-failed`, `data-corrupt`
   */
  async reclaim(): Promise<void> {
    try {
      await this.#parts.engine.reclaim(this.#stop, maxReadWaitMs)
    } catch (error) {
      if (this.#stop.aborted) throw new MetastoreError('server-stopped')
      if (!hasCode(error, 'request-timed-out')) throw error
      this.#isDue = true
      this.#background ??= this.#reclaimAfterReads()
    }
  }

  /** Resolves only once the space is reclaimed, however long reads pin it. */
  reclaimFully(): Promise<void> {
    return this.#parts.engine.reclaim(this.#stop)
  }

  /** Stops after the current step. Idempotent. */
  async close(): Promise<void> {
    this.#stop.abort(undefined)
    await this.#background
  }

  async #reclaimAfterReads(): Promise<void> {
    const { clock, logger } = this.#parts
    while (this.#isDue && !this.#stop.aborted) {
      this.#isDue = false
      try {
        // No time limit: a retry would wait for newer reads, and never run if long reads overlap.
        await this.reclaimFully()
      } catch (error) {
        if (this.#stop.aborted) break
        if (hasCode(error, 'no-space')) {
          this.#isDue = true
          await pause(clock, fullDiskRetryMs, this.#stop)
        } else logBackgroundError(logger, 'reclaiming disk space', error)
      }
    }
    this.#background = undefined
  }
}
