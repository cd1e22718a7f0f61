import { writeCanceledError } from '../../base/async/cancel-signal.js'
import { MetastoreError } from '../../base/errors/errors.js'
import { type Clock, withDeadline } from '../../base/time/clock.js'
import { setImmediate } from '../../base/time/timers.js'
import { type Append, AppendQueue, type PendingAppend } from './append-queue.js'
import { AppendRequests } from './append-requests.js'
import type { SharedReads } from './shared-reads.js'

/** For each of the two kinds of slot. */
const maxRequests = 32
/** After this long without a leader, the producer may move the records or try again. */
const leaderWaitMs = 2000

/** One kind of slot, and the appends that wait for it. */
interface Lane {
  readonly queue: AppendQueue
  free: number
}

/**
 * Lets all producers of a connection share a bounded number of its streams, and combines the batches
 * that a producer has ready in one event loop turn. The server holds an Append while its partition
 * has no leader, so half of the slots are kept for those that have one.
 */
export class SharedAppends {
  static readonly #byConnection = new WeakMap<SharedReads, SharedAppends>()
  readonly #reads: SharedReads
  readonly #clock: Clock
  readonly #requests: AppendRequests
  readonly #forAny: Lane = { queue: new AppendQueue(), free: maxRequests }
  readonly #withLeader: Lane = { queue: new AppendQueue(), free: maxRequests }
  #isSendDue = false

  static of(reads: SharedReads, clock: Clock): SharedAppends {
    return SharedAppends.#byConnection.getOrInsertComputed(
      reads,
      () => new SharedAppends(reads, clock),
    )
  }

  private constructor(reads: SharedReads, clock: Clock) {
    this.#reads = reads
    this.#clock = clock
    this.#requests = new AppendRequests(reads.calls, (append) =>
      this.#enqueue(append, this.#forAny),
    )
  }

  /** Appends once it is its turn, and returns the first record's offset. */
  append({ request, signal, group, needsVerdict }: Append): Promise<number> {
    return new Promise((resolve, reject) =>
      this.#enqueue({ request, signal, group, needsVerdict, resolve, reject }, this.#forAny),
    )
  }

  #enqueue(append: PendingAppend, { queue }: Lane): void {
    queue.add(append)
    this.#sendSoon()
  }

  #sendSoon(): void {
    if (this.#isSendDue) return
    this.#isSendDue = true
    setImmediate(() => {
      this.#isSendDue = false
      const forAny = this.#forAny
      const withLeader = this.#withLeader
      this.#send(withLeader.queue, withLeader)
      this.#send(withLeader.queue, forAny)
      this.#send(forAny.queue, forAny)
      for (const append of forAny.queue.takeAll()) void this.#enqueueWithLeader(append)
    })
  }

  #send(queue: AppendQueue, lane: Lane): void {
    while (lane.free > 0 && !queue.isEmpty) {
      const appends = queue.take().filter((each) => !cancelIfDue(each))
      lane.free--
      void this.#requests.send(appends).then(() => {
        lane.free++
        if (!this.#withLeader.queue.isEmpty) this.#sendSoon()
      })
    }
  }

  async #enqueueWithLeader(append: PendingAppend): Promise<void> {
    const { request, signal } = append
    const { topic, topicId, partition } = request
    await withDeadline({ clock: this.#clock, timeoutMs: leaderWaitMs, signal }, async (stop) => {
      try {
        await this.#reads.untilReadable({ topic, topicId, partition, offset: -1 }, stop)
      } catch {
        // After any other failure, the append reports the exact error.
        if (stop.aborted) return append.reject(new MetastoreError('partition-leaderless'))
      }
      // Only this queue can hold an append for long.
      signal.addEventListener('abort', () => cancelIfDue(append))
      this.#enqueue(append, this.#withLeader)
    })
  }
}

/** Rejects the append if its signal has aborted, and returns whether it has. */
function cancelIfDue({ signal, reject }: PendingAppend): boolean {
  if (signal.aborted) reject(writeCanceledError(signal.reason))
  return signal.aborted
}
