import { type HeapItem, MinHeap } from '../../base/collections/min-heap.js'
import type { Clock, Timer } from '../../base/time/clock.js'

/**
 * Bounds the work per batch: the queue checks at most this many items per batch slot, as some may
 * have been postponed.
 */
const checksPerItem = 8

export interface Pace {
  /** Maximum items per batch. */
  readonly maxBatch: number
  /** Pause between batches. */
  readonly pauseMs: number
  /** Pause after a failed batch. */
  readonly retryDelayMs: number
}

export interface DueBatchesOptions<Item extends HeapItem> {
  /** The clock for due times. */
  readonly clock: Clock
  /** The clock for the pauses between batches. */
  readonly paceClock: Clock
  readonly pace: Pace
  /** Returns an item's current due time. The queued time may be earlier, but never later. */
  readonly dueMs: (item: Item) => number
  /** Settles when the batch has taken effect or has failed. */
  readonly execute: (batch: readonly Item[]) => Promise<void>
  /** Whether to requeue an item after its batch. */
  readonly mustRepeat: (item: Item, succeeded: boolean) => boolean
  /** Called when a batch fails. */
  readonly onError: ((error: unknown) => void) | undefined
}

/**
 * Processes due items in bounded batches with a pause after each. Requests wait for at most one
 * batch, even if 100,000 leases expire at once.
 */
export class DueBatches<Item extends HeapItem> {
  readonly #queue = new MinHeap<Item>()
  #timer: Timer | undefined
  #timerDueMs = 0
  #active = false
  /** Incremented on every start and stop, so that the result of a stale batch can be ignored. */
  #generation = 0
  /** Whether a batch or its following pause is in progress. */
  #underWay = false
  readonly #options: DueBatchesOptions<Item>

  constructor(options: DueBatchesOptions<Item>) {
    this.#options = options
  }

  /** Replaces all items in linear time. Their `rank` must be their due time. */
  start(items: Iterable<Item>): void {
    this.stop()
    this.#active = true
    this.#queue.rebuild(items)
    this.#arm()
  }

  /** Removes all items, and ignores the result of the current batch. Idempotent. */
  stop(): void {
    this.#active = false
    this.#generation++
    this.#underWay = false
    this.#timer?.cancel()
    this.#timer = undefined
    this.#queue.clear()
  }

  /** `item` must not be queued. Does nothing before {@link start} and after {@link stop}. */
  add(item: Item, dueMs: number): void {
    if (!this.#active) return
    this.#queue.add(item, dueMs)
    this.#arm()
  }

  /** No-op if the item is not queued. */
  remove(item: Item): void {
    this.#queue.remove(item)
  }

  /** Arms the timer for the earliest item. */
  #arm(): void {
    const first = this.#queue.first()
    if (first === undefined || this.#underWay || !this.#active) return
    const { clock } = this.#options
    const dueMs = first.rank
    if (this.#timer !== undefined && this.#timerDueMs <= dueMs) return
    this.#timer?.cancel()
    this.#timerDueMs = dueMs
    const delayMs = Math.max(0, dueMs - clock.nowMs())
    this.#timer = clock.schedule(delayMs, () => {
      this.#timer = undefined
      void this.#executeDue()
    })
  }

  async #executeDue(): Promise<void> {
    const generation = this.#generation
    const batch = this.#takeDue()
    if (batch.length === 0) {
      this.#arm()
      return
    }
    this.#underWay = true
    const succeeded = await this.#execute(batch)
    if (this.#generation !== generation) return
    this.#requeue(batch, succeeded)
    const { paceClock, pace } = this.#options
    this.#timer = paceClock.schedule(succeeded ? pace.pauseMs : pace.retryDelayMs, () => {
      this.#timer = undefined
      this.#underWay = false
      this.#arm()
    })
  }

  async #execute(batch: readonly Item[]): Promise<boolean> {
    try {
      await this.#options.execute(batch)
      return true
    } catch (error) {
      this.#options.onError?.(error)
      return false
    }
  }

  #requeue(batch: readonly Item[], succeeded: boolean): void {
    const { clock, mustRepeat } = this.#options
    for (const item of batch) {
      if (item.place < 0 && mustRepeat(item, succeeded)) this.#queue.add(item, clock.nowMs())
    }
  }

  /**
   * Dequeues up to one batch of due items. Postponed items are requeued with their new due time.
   */
  #takeDue(): Item[] {
    const { maxBatch } = this.#options.pace
    const nowMs = this.#options.clock.nowMs()
    const batch: Item[] = []
    for (let checks = 0; batch.length < maxBatch && checks < maxBatch * checksPerItem; checks++) {
      const item = this.#queue.first()
      if (item === undefined || item.rank > nowMs) break
      const dueMs = this.#options.dueMs(item)
      if (dueMs > nowMs) {
        this.#queue.raise(item, dueMs)
      } else {
        this.#queue.remove(item)
        batch.push(item)
      }
    }
    return batch
  }
}
