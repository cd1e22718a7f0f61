import { CancelSource } from '../../base/cancel-signal.js'
import { MetastoreError } from '../../base/errors/errors.js'
import type { Engine } from '../engine/engine.js'

export interface SweepTarget {
  /** Whether any compacted changes remain to be removed. */
  readonly canSweep: boolean
  /** A conservative (high) estimate of the rows' size in the engine. */
  readonly rowBytes: number
  /** Removes up to `limit` changes and returns the size of their rows. */
  sweep(limit: number): number
}

/** Changes to remove before yielding. Takes about 0.5 ms. */
const changesPerTurn = 256
/** Flush this often to bound the engine's memory use. */
const turnsPerFlush = 16
/** Space is reclaimed once removed rows reach this fraction of the total size. */
const wasteFraction = 0.25
/**
 * The same while the space is not needed. Reclaiming rewrites every row, which delays requests for
 * seconds, and LevelDB frees some of the space automatically.
 */
const toleratedFraction = 0.5
/** Minimum removed bytes worth reclaiming. */
const minWasteBytes = 8 * 1024 * 1024

/**
 * Incrementally removes compacted rows in the background and reclaims their disk space when
 * worthwhile. Crash-safe: remaining rows are found again at startup.
 */
export class Sweeper {
  readonly #engine: Engine
  readonly #target: SweepTarget
  readonly #nextTurn: () => Promise<void>
  readonly #reclaimer: Pick<Engine, 'reclaim'>
  readonly #needsSpace: () => boolean
  #running: Promise<void> | undefined
  readonly #stop = new CancelSource()
  #wasteBytes: number

  /** `nextTurn` yields to the event loop. */
  constructor(
    engine: Engine,
    target: SweepTarget,
    nextTurn: () => Promise<void>,
    reclaimer: Pick<Engine, 'reclaim'> = engine,
    needsSpace: () => boolean = () => true,
  ) {
    this.#needsSpace = needsSpace
    this.#reclaimer = reclaimer
    this.#engine = engine
    this.#target = target
    this.#nextTurn = nextTurn
    // The previous process may have stopped before reclaiming.
    this.#wasteBytes = Math.max(engine.sizes().inUseBytes - target.rowBytes, 0)
  }

  /**
   * Resolves once all compacted rows are removed and, if worthwhile, the reclaimer has returned.
   * @throws MetastoreError `server-stopped`, `no-space`, `disk-failed`, `data-corrupt`
   */
  async sweep(): Promise<void> {
    do {
      this.#running ??= this.#run().finally(() => {
        this.#running = undefined
      })
      await this.#running
    } while (this.#target.canSweep)
  }

  /** Stops after the current step. Idempotent. */
  async close(): Promise<void> {
    this.#stop.abort(undefined)
    await this.#running?.catch(() => {})
  }

  async #run(): Promise<void> {
    // Sizes are measured asynchronously. Start now so that they are fresh after the sweep.
    this.#engine.sizes()
    for (let turn = 1; this.#target.canSweep; turn++) {
      await this.#nextTurn()
      this.#throwIfStopped()
      this.#wasteBytes += this.#target.sweep(changesPerTurn)
      if (turn % turnsPerFlush === 0) await this.#engine.flush()
    }
    await this.#engine.flush()
    await this.#reclaim()
  }

  async #reclaim(): Promise<void> {
    const { totalBytes, inUseBytes } = this.#engine.sizes()
    if (this.#wasteBytes < Math.max(wasteFraction * totalBytes, minWasteBytes)) return
    const isTolerable = inUseBytes - this.#target.rowBytes < toleratedFraction * totalBytes
    if (isTolerable && !this.#needsSpace()) return
    this.#throwIfStopped()
    try {
      await this.#reclaimer.reclaim(this.#stop)
      this.#wasteBytes = 0
    } catch (error) {
      this.#throwIfStopped()
      throw error
    }
  }

  #throwIfStopped(): void {
    if (this.#stop.aborted) throw new MetastoreError('server-stopped')
  }
}
