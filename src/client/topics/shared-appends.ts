import { abortable, type CancelSignal, writeCanceledError } from '../../base/async/cancel-signal.js'
import { Semaphore } from '../../base/async/semaphore.js'
import { MetastoreError } from '../../base/errors/errors.js'
import { type Clock, withDeadline } from '../../base/time/clock.js'
import type { AppendRequest, AppendResponse, PartitionOffset } from '../../wire/index.js'
import type { RpcOptions } from '../transport/rpc.js'
import type { SharedReads } from './shared-reads.js'

/** For each of the two kinds of slot. */
const maxAppends = 32
/** After this long without a leader, the producer may move the records or try again. */
const leaderWaitMs = 2000

type Target = Omit<PartitionOffset, 'offset'>

/**
 * Lets all producers of a connection share a bounded number of its streams. The server holds an
 * append while its partition has no leader, so half of the slots are kept for those that have one.
 */
export class SharedAppends {
  static readonly #byConnection = new WeakMap<SharedReads, SharedAppends>()
  readonly #reads: SharedReads
  readonly #clock: Clock
  readonly #forAny = new Semaphore(maxAppends)
  readonly #withLeader = new Semaphore(maxAppends)

  static of(reads: SharedReads, clock: Clock): SharedAppends {
    const appends = SharedAppends.#byConnection.get(reads) ?? new SharedAppends(reads, clock)
    SharedAppends.#byConnection.set(reads, appends)
    return appends
  }

  private constructor(reads: SharedReads, clock: Clock) {
    this.#reads = reads
    this.#clock = clock
  }

  /** Appends once it is its turn. */
  async append(
    request: Target & Partial<AppendRequest>,
    signal: CancelSignal,
    options: RpcOptions,
  ): Promise<AppendResponse> {
    const send = async () => {
      if (signal.aborted) throw writeCanceledError(signal.reason)
      return this.#reads.calls.append(request, signal, options)
    }
    if (!this.#forAny.isFull) return this.#forAny.run(send)
    await this.#untilLeader(request, signal)
    const slots = this.#forAny.isFull ? this.#withLeader : this.#forAny
    return abortable(slots.run(send), signal, writeCanceledError)
  }

  /** Also resolves if the wait fails, since the append then reports the exact error. */
  #untilLeader({ topic, topicId, partition }: Target, signal: CancelSignal): Promise<void> {
    return withDeadline({ clock: this.#clock, timeoutMs: leaderWaitMs, signal }, async (stop) => {
      try {
        await this.#reads.untilReadable({ topic, topicId, partition, offset: -1 }, stop)
      } catch {
        if (stop.aborted) throw new MetastoreError('partition-leaderless')
      }
    })
  }
}
