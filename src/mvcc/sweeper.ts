import { CancelSource } from '../base/cancel-signal.js'
import { hasCode, MetastoreError } from '../base/errors.js'
import type { Engine } from '../engine/engine.js'

/** What the sweeper asks of the state it cleans. */
export interface SweepTarget {
  /** Whether there is something to remove that nobody can read any more. */
  readonly canSweep: boolean
  /** An estimate of what its rows take in the engine, rather too high than too low. */
  readonly rowBytes: number
  /** Removes at most `limit` changes; answers how many bytes their rows took. */
  sweep(limit: number): number
}

/** About half a millisecond's work. */
const changesPerTurn = 256
/** After so many turns it waits for the disk, so that it never fills the engine's memory. */
const turnsPerFlush = 16
/** Space is given back when the rows removed since the last time make up this part of all, */
const wastePart = 0.25
/** and are worth the work. */
const leastWasteBytes = 8 * 1024 * 1024

/**
 * Removes in the background, in small steps, the rows that compaction made unreadable, and has the engine give their
 * space back when that is worth it. A crash at any step does no harm: the state finds the rest again when it is opened.
 */
export class Sweeper {
  readonly #engine: Engine
  readonly #target: SweepTarget
  readonly #nextTurn: () => Promise<void>
  #running: Promise<void> | undefined
  readonly #stop = new CancelSource()
  #wasteBytes: number
  #isPostponed = false

  /** `nextTurn` lets other work of the process go on. */
  constructor(engine: Engine, target: SweepTarget, nextTurn: () => Promise<void>) {
    this.#engine = engine
    this.#target = target
    this.#nextTurn = nextTurn
    // The last run may have stopped before it gave the space back.
    this.#wasteBytes = Math.max(engine.sizes().inUseBytes - target.rowBytes, 0)
  }

  /** Whether a long read has kept the last sweep from giving space back. The next sweep tries again. */
  get isPostponed(): boolean {
    return this.#isPostponed
  }

  /**
   * Resolves when all that is compacted by now is removed, and its space given back unless {@link isPostponed}.
   * @throws MetastoreError `server-stopped` when closed before, `no-space`, `disk-failed`,
   *   `data-corrupt`
   */
  async sweep(): Promise<void> {
    do {
      this.#running ??= this.#run().finally(() => {
        this.#running = undefined
      })
      await this.#running
    } while (this.#target.canSweep)
  }

  /** Stops after the step under way. Idempotent. */
  async close(): Promise<void> {
    this.#stop.abort(undefined)
    await this.#running?.catch(() => {})
  }

  async #run(): Promise<void> {
    this.#isPostponed = false
    // The engine measures behind its answer: asked now, it knows by the end.
    this.#engine.sizes()
    for (let turn = 1; this.#target.canSweep; turn++) {
      await this.#nextTurn()
      this.#mustGoOn()
      this.#wasteBytes += this.#target.sweep(changesPerTurn)
      if (turn % turnsPerFlush === 0) await this.#engine.flush()
    }
    await this.#engine.flush()
    await this.#giveBack()
  }

  async #giveBack(): Promise<void> {
    const threshold = wastePart * this.#engine.sizes().totalBytes
    if (this.#wasteBytes < Math.max(threshold, leastWasteBytes)) return
    this.#mustGoOn()
    try {
      await this.#engine.reclaim(this.#stop)
      this.#wasteBytes = 0
    } catch (error) {
      this.#mustGoOn()
      if (!hasCode(error, 'request-timed-out')) throw error
      this.#isPostponed = true
    }
  }

  #mustGoOn(): void {
    if (this.#stop.aborted) throw new MetastoreError('server-stopped')
  }
}
