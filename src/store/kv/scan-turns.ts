import {
  type Claimant,
  FairBudget,
  type Waiter,
  waitInQueue,
} from '../../base/budgets/fair-budget.js'
import { FairQueue, programClient } from '../../base/budgets/fair-queue.js'
import { isPromise } from '../../base/runtime/realm.js'
import type { Clock } from '../../base/time/clock.js'
import type { ReadTurns } from '../mvcc/steps.js'

/** How long one event loop turn keeps starting slices: once for new scans, once for waiting ones. */
const turnMs = 2
/** The cost of a slice until its time has been measured. */
const minSliceMs = 0.01
const maxSlicesPerTurn = 128
/** One batch is read from disk while the next waits in the engine's queue. */
const maxLoads = 2

/**
 * Shares the event loop and the disk among scans, which are reads of several keys. A scan runs in
 * slices of about a millisecond. Slices beyond a turn's time wait, and clients take turns by the
 * time that they have used, so a turn is equally short with one scan and with thousands.
 */
export class ScanTurns {
  readonly #clock: Clock
  readonly #nextTurn: () => Promise<void>
  /** Costs are in milliseconds. */
  readonly #waiting = new FairQueue<Waiter>()
  readonly #loads = new FairBudget(maxLoads)
  /** Undefined if no scan has started in this turn. */
  #turnEndMs: number | undefined
  #isResting = false
  #isAdmitting = false

  /** `nextTurn` yields to the event loop. */
  constructor(clock: Clock, nextTurn: () => Promise<void>) {
    this.#clock = clock
    this.#nextTurn = nextTurn
  }

  /**
   * Waits for a scan's first slice. Returns undefined if it can start now, and it must then start
   * without an `await`, or its time is not counted.
   */
  start(claimant: Claimant): Promise<void> | undefined {
    const isFree = !this.#isResting && this.#waiting.size === 0
    return isFree && this.#hasTimeLeft() ? undefined : this.#pause(claimant)
  }

  /** The later waits of a scan. They reject as {@link waitInQueue} does, so a canceled scan stops. */
  of(claimant: Claimant): ReadTurns {
    return { pause: () => this.#pause(claimant), load: (read) => this.#load(claimant, read) }
  }

  /** Stops all scans for `durationMs`, which counts as the claimant's time. */
  rest(durationMs: number, { client = programClient }: Claimant): void {
    this.#waiting.charge(client, durationMs)
    if (this.#isResting) return
    this.#isResting = true
    this.#clock.schedule(durationMs, () => {
      this.#isResting = false
      void this.#admit()
    })
  }

  #pause(claimant: Claimant): Promise<void> {
    const turn = waitInQueue(this.#waiting, minSliceMs, claimant)
    void this.#admit()
    return turn
  }

  /** Returns a promise only if `read` does, or the disk is busy. */
  #load<Rows>(claimant: Claimant, read: () => Rows | Promise<Rows>): Rows | Promise<Rows> {
    if (this.#loads.used === maxLoads) return this.#loads.run(1, claimant, async () => read())
    const rows = read()
    return isPromise(rows) ? this.#loads.run(1, claimant, () => rows) : rows
  }

  #hasTimeLeft(): boolean {
    const nowMs = this.#clock.nowMs()
    if (this.#turnEndMs !== undefined) return nowMs < this.#turnEndMs
    this.#turnEndMs = nowMs + turnMs
    void this.#nextTurn().then(() => {
      this.#turnEndMs = undefined
    })
    return true
  }

  async #admit(): Promise<void> {
    if (this.#isAdmitting) return
    this.#isAdmitting = true
    while (this.#waiting.size > 0 && !this.#isResting) await this.#admitInNextTurn()
    this.#isAdmitting = false
  }

  /**
   * Callbacks that are requested together run in the same turn, and microtasks finish between them.
   * Each one therefore marks the end of the slice that was admitted before it.
   */
  async #admitInNextTurn(): Promise<void> {
    const begun = this.#nextTurn()
    const length = Math.min(this.#waiting.size, maxSlicesPerTurn)
    const sliceEnds = Array.from({ length }, () => this.#nextTurn())
    await begun
    const endMs = this.#clock.nowMs() + turnMs
    for (const sliceEnd of sliceEnds) {
      const client = this.#waiting.first?.client
      const startMs = this.#clock.nowMs()
      if (client === undefined || startMs >= endMs || this.#isResting) return
      this.#waiting.shift()?.admit()
      await sliceEnd
      this.#waiting.charge(client, this.#clock.nowMs() - startMs)
    }
  }
}
