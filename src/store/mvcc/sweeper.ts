import { CancelSource } from '../../base/async/cancel-signal.js'
import { minUrgentBytes, type SpaceGuard, urgentGainBytes } from '../../base/disk/disk-guard.js'
import { MetastoreError } from '../../base/errors/errors.js'
import type { Clock } from '../../base/time/clock.js'
import type { Engine } from '../engine/engine.js'

export interface SweepTarget {
  /** Whether any compacted changes remain to be removed. */
  readonly canSweep: boolean
  readonly compactedRevision: number
  /** A conservative (high) estimate of the rows' size in the engine. */
  readonly rowBytes: number
  /** Removes up to `limit` changes and returns the size of their rows. */
  sweep(limit: number): number
}

/** The disk that holds the engine. */
export interface SweptDisk {
  readonly space: Pick<SpaceGuard, 'isNearlyFull' | 'isLow'>
  readonly clock: Pick<Clock, 'nowMs'>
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
/** A rewrite that gains less than `urgentGainBytes`, or follows a failure, waits this multiple of the last one's duration. */
const pausePerRewrite = 20
const minSmallGainPauseMs = 60_000
const minFailurePauseMs = 5000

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
  readonly #disk: SweptDisk | undefined
  #wasteBytes: number
  /** What may be waste too, since the estimate at startup misses much of it if rows are small. */
  #uncountedBytes: number
  #lastRewrite = { endMs: Number.NEGATIVE_INFINITY, tookMs: 0, hasFailed: false }

  /** `nextTurn` yields to the event loop. */
  constructor(
    engine: Engine,
    target: SweepTarget,
    nextTurn: () => Promise<void>,
    reclaimer: Pick<Engine, 'reclaim'> = engine,
    needsSpace: () => boolean = () => true,
    disk?: SweptDisk,
  ) {
    this.#disk = disk
    this.#needsSpace = needsSpace
    this.#reclaimer = reclaimer
    this.#engine = engine
    this.#target = target
    this.#nextTurn = nextTurn
    // The previous process may have stopped before reclaiming.
    const { inUseBytes } = engine.sizes()
    this.#wasteBytes = Math.max(inUseBytes - target.rowBytes, 0)
    this.#uncountedBytes = target.compactedRevision > 0 ? inUseBytes - this.#wasteBytes : 0
  }

  /** Whether a later {@link sweep} would reclaim space if the disk has filled up by then. */
  get hasWaste(): boolean {
    return this.#wasteBytes + this.#uncountedBytes >= minUrgentBytes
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
    if (this.#lastRewrite.hasFailed && !this.#hasPaused(minFailurePauseMs)) return
    if (!this.#isWorthwhile && !this.#isUrgent) return
    this.#throwIfStopped()
    const startMs = this.#nowMs
    let hasFailed = false
    try {
      await this.#reclaimer.reclaim(this.#stop)
      this.#wasteBytes = 0
      this.#uncountedBytes = 0
    } catch (error) {
      hasFailed = true
      this.#throwIfStopped()
      throw error
    } finally {
      this.#lastRewrite = { endMs: this.#nowMs, tookMs: this.#nowMs - startMs, hasFailed }
    }
  }

  get #isWorthwhile(): boolean {
    const { totalBytes, inUseBytes } = this.#engine.sizes()
    if (this.#wasteBytes < Math.max(wasteFraction * totalBytes, minWasteBytes)) return false
    return (
      inUseBytes - this.#target.rowBytes >= toleratedFraction * totalBytes || this.#needsSpace()
    )
  }

  get #isUrgent(): boolean {
    if (!this.#disk?.space.isNearlyFull) return false
    const { totalBytes } = this.#engine.sizes()
    if (this.#wasteBytes >= urgentGainBytes(totalBytes)) return true
    return (
      this.hasWaste && this.#disk.space.isLow('records') && this.#hasPaused(minSmallGainPauseMs)
    )
  }

  #hasPaused(minMs: number): boolean {
    const { endMs, tookMs } = this.#lastRewrite
    return this.#nowMs - endMs >= Math.max(minMs, pausePerRewrite * tookMs)
  }

  get #nowMs(): number {
    return this.#disk?.clock.nowMs() ?? 0
  }

  #throwIfStopped(): void {
    if (this.#stop.aborted) throw new MetastoreError('server-stopped')
  }
}
