import { type Waiter, waitInQueue } from '../../base/budgets/fair-budget.js'
import { FairQueue } from '../../base/budgets/fair-queue.js'
import type { ByteString } from '../../base/encoding/bytes.js'
import type { Clock, Timer } from '../../base/time/clock.js'
import { rateQueueFull } from './rule-errors.js'
import type { QueuedWrite, QueueLoad, WaitingRoom } from './waiting-room.js'

interface Bucket {
  tokens: number
  filledMs: number
  timer: Timer | undefined
  readonly waiters: FairQueue<Waiter>
  readonly load: QueueLoad
}

export interface WriteRatesParts {
  readonly clock: Clock
  readonly room: WaitingRoom
  /** The prefix's current limit in writes per second, or 0 if it has none. */
  readonly rateOf: (prefix: ByteString) => number
  /** How many seconds of tokens a bucket holds. The default is 1. */
  readonly burstSeconds?: number
  /** Replaces the error `prefix-queue-full`. */
  readonly queueFull?: (prefix: ByteString, rate: number) => Error
}

/**
 * A token bucket per prefix. Waiting clients take turns. The limit
 * is read again for each token, so a change reaches them within a second.
 */
export class WriteRates {
  readonly #parts: WriteRatesParts
  readonly #buckets = new Map<ByteString, Bucket>()

  constructor(parts: WriteRatesParts) {
    this.#parts = parts
  }

  waitingWrites(prefix: ByteString): number {
    return this.#buckets.get(prefix)?.waiters.size ?? 0
  }

  /**
   * Takes one token. Returns a promise only if the write has to wait.
   * @throws MetastoreError `prefix-queue-full`, and the errors of {@link waitInQueue}
   */
  take(prefix: ByteString, write: QueuedWrite): Promise<void> | undefined {
    const { room, rateOf, queueFull = rateQueueFull } = this.#parts
    const rate = rateOf(prefix)
    if (rate === 0) return undefined
    const bucket = this.#buckets.get(prefix) ?? this.#addBucket(prefix, rate)
    this.#admit(prefix, bucket)
    if (bucket.tokens >= 1) {
      bucket.tokens--
      return undefined
    }
    if (!room.hasRoom(bucket.load, write)) throw queueFull(prefix, rate)
    const turn = room.wait(bucket.load, write, waitInQueue(bucket.waiters, 1, write))
    this.#schedule(prefix, bucket, rate)
    return turn
  }

  rejectWaiting(error: unknown): void {
    for (const { timer, waiters } of this.#buckets.values()) {
      timer?.cancel()
      while (waiters.size > 0) waiters.shift()?.reject(error)
    }
    this.#buckets.clear()
  }

  /** Also drops the buckets of removed limits. */
  #addBucket(prefix: ByteString, rate: number): Bucket {
    const { clock, rateOf, burstSeconds = 1 } = this.#parts
    for (const [other, { timer }] of this.#buckets) {
      if (timer === undefined && rateOf(other) === 0) this.#buckets.delete(other)
    }
    const bucket: Bucket = {
      tokens: rate * burstSeconds,
      filledMs: clock.nowMs(),
      timer: undefined,
      waiters: new FairQueue(),
      load: { writes: 0, bytes: 0 },
    }
    this.#buckets.set(prefix, bucket)
    return bucket
  }

  /** Refills the bucket. Afterwards, it has either no waiters or less than one token. */
  #admit(prefix: ByteString, bucket: Bucket): void {
    const { waiters } = bucket
    const rate = this.#parts.rateOf(prefix)
    const nowMs = this.#parts.clock.nowMs()
    const capacity = rate * (this.#parts.burstSeconds ?? 1)
    bucket.tokens = Math.min(capacity, bucket.tokens + ((nowMs - bucket.filledMs) * rate) / 1000)
    bucket.filledMs = nowMs
    while (waiters.size > 0 && (rate === 0 || bucket.tokens >= 1)) {
      bucket.tokens = Math.max(0, bucket.tokens - 1)
      waiters.shift()?.admit()
    }
    this.#schedule(prefix, bucket, rate)
  }

  #schedule(prefix: ByteString, bucket: Bucket, rate: number): void {
    if (bucket.waiters.size === 0) return
    bucket.timer ??= this.#parts.clock.schedule(
      Math.ceil(((1 - bucket.tokens) * 1000) / rate),
      () => {
        bucket.timer = undefined
        this.#admit(prefix, bucket)
      },
    )
  }
}
