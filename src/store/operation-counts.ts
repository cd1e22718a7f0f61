import { doubled, Histogram } from '../base/collections/histogram.js'
import { MetastoreError } from '../base/errors/errors.js'
import type { Clock } from '../base/time/clock.js'
import type { RequestTiming } from '../base/time/request-timing.js'
import type { Command, TxnResponse } from '../wire/index.js'
import { type ApplyOutcome, type CommandKind, kindOf, Rejection } from './mvcc/index.js'

/** etcd's apply latency buckets, in seconds: doubling from 0.1 ms. */
const applySeconds = doubled(0.0001, 20)

export interface ApplyDurations {
  readonly kind: CommandKind
  readonly succeeded: boolean
  readonly seconds: Histogram
}

/** Counters for applied and read operations. On the hot path of every write. */
export class OperationCounts {
  ranges = 0
  keepAlives = 0
  #puts = 0
  #deletes = 0
  #transactions = 0
  readonly #clock: Clock
  readonly #succeeded = new Map<CommandKind, Histogram>()
  readonly #rejected = new Map<CommandKind, Histogram>()
  /** When the current batch of commands started to be applied. */
  #startedMs = 0
  /** The histogram for each command in the current batch. */
  readonly #untimed: Histogram[] = []
  readonly #timings: RequestTiming[] = []

  constructor(clock: Clock) {
    this.#clock = clock
  }

  get puts(): number {
    return this.#puts
  }

  get deletes(): number {
    return this.#deletes
  }

  /** As in etcd, counts only transactions with multiple operations. */
  get transactions(): number {
    return this.#transactions
  }

  get applyDurations(): ApplyDurations[] {
    const list = (histograms: ReadonlyMap<CommandKind, Histogram>, succeeded: boolean) =>
      [...histograms].map(([kind, seconds]) => ({ kind, succeeded, seconds }))
    return [...list(this.#succeeded, true), ...list(this.#rejected, false)]
  }

  /** Returns the number of commands of this kind that were applied successfully. */
  succeeded(kind: CommandKind): number {
    return this.#succeeded.get(kind)?.countAbove() ?? 0
  }

  /** Starts a batch. Call {@link applied} after each command, and {@link visible} at the end. */
  applying(): void {
    this.#startedMs = this.#clock.nowMs()
  }

  /**
   * Divides the batch's duration evenly among its commands. Reading the clock for each would slow
   * down puts.
   */
  visible(): void {
    const count = this.#untimed.length
    if (count === 0) return
    const nowMs = this.#clock.nowMs()
    const seconds = (nowMs - this.#startedMs) / count / 1000
    for (const histogram of this.#untimed) histogram.add(seconds)
    this.#untimed.length = 0
    for (const timing of this.#timings) {
      timing.committedMs = this.#startedMs
      timing.appliedMs = nowMs
    }
    this.#timings.length = 0
    this.#startedMs = nowMs
  }

  /** `timing` is set if the command was proposed locally by a request that is being timed. */
  applied(
    command: Command | undefined,
    outcome: ApplyOutcome | undefined,
    timing: RequestTiming | undefined,
  ): void {
    const kind = command && kindOf(command)
    if (kind === undefined || outcome === undefined) return
    const { response } = outcome
    const succeeded = !(response instanceof Rejection)
    this.#untimed.push(this.#secondsOf(kind, succeeded))
    if (timing !== undefined) this.#timings.push(timing)
    if (!succeeded) return
    if (kind === 'put') this.#puts++
    else if (kind === 'deleteRange') this.#deletes++
    else if (kind === 'txn') this.#writeTransactionDone(response as TxnResponse | MetastoreError)
  }

  /** Counts a transaction and the operations it executed. */
  transactionDone(response: TxnResponse): void {
    if (this.#operationsOf(response) > 1) this.#transactions++
  }

  /** An oversized response is replaced by an error, so the executed operations are unknown. */
  #writeTransactionDone(response: TxnResponse | MetastoreError): void {
    if (response instanceof MetastoreError) this.#transactions++
    else this.transactionDone(response)
  }

  #operationsOf({ responses }: TxnResponse): number {
    let count = 0
    for (const { responseTxn, responseRange, responsePut } of responses) {
      if (responseTxn !== undefined) {
        count += this.#operationsOf(responseTxn)
        continue
      }
      count++
      if (responseRange !== undefined) this.ranges++
      else if (responsePut !== undefined) this.#puts++
      else this.#deletes++
    }
    return count
  }

  #secondsOf(kind: CommandKind, succeeded: boolean): Histogram {
    const histograms = succeeded ? this.#succeeded : this.#rejected
    let seconds = histograms.get(kind)
    if (seconds === undefined) {
      seconds = new Histogram(applySeconds)
      histograms.set(kind, seconds)
    }
    return seconds
  }
}
