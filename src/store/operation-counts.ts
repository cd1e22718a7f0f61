import type { Clock } from '../base/clock.js'
import { MetastoreError } from '../base/errors.js'
import { doubled, Histogram } from '../base/histogram.js'
import type { RequestTiming } from '../base/request-timing.js'
import { type ApplyOutcome, type CommandKind, kindOf, Refusal } from '../mvcc/index.js'
import type { Command, TxnResponse } from '../wire/index.js'

/** Seconds, as etcd counts how long it applies: from 0.1 ms, each bound twice the last one. */
const applySeconds = doubled(0.0001, 20)

export interface ApplyDurations {
  readonly kind: CommandKind
  readonly succeeded: boolean
  readonly seconds: Histogram
}

/** What a member counts of the operations that it has applied or read. Each write pays for it. */
export class OperationCounts {
  ranges = 0
  keepAlives = 0
  #puts = 0
  #deletes = 0
  #transactions = 0
  readonly #clock: Clock
  readonly #succeeded = new Map<CommandKind, Histogram>()
  readonly #refused = new Map<CommandKind, Histogram>()
  /** When the commands that are being applied had their turn. */
  #startedMs = 0
  /** Where each of them is to be counted. */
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

  /** Those of several operations. etcd counts no others. */
  get transactions(): number {
    return this.#transactions
  }

  get applyDurations(): ApplyDurations[] {
    const list = (histograms: ReadonlyMap<CommandKind, Histogram>, succeeded: boolean) =>
      [...histograms].map(([kind, seconds]) => ({ kind, succeeded, seconds }))
    return [...list(this.#succeeded, true), ...list(this.#refused, false)]
  }

  /** How many commands of a kind were applied and not refused. */
  succeeded(kind: CommandKind): number {
    return this.#succeeded.get(kind)?.countAbove() ?? 0
  }

  /** Some commands are now applied, each of which {@link applied} follows, and {@link visible} all of them. */
  applying(): void {
    this.#startedMs = this.#clock.nowMs()
  }

  /** Each command counts with its share of the time. To read the clock for each would cost puts too much. */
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

  /** `timing`: of the request for which the command was proposed here, if somebody wants to know. */
  applied(
    command: Command | undefined,
    outcome: ApplyOutcome | undefined,
    timing: RequestTiming | undefined,
  ): void {
    const kind = command && kindOf(command)
    if (kind === undefined || outcome === undefined) return
    const { response } = outcome
    const succeeded = !(response instanceof Refusal)
    this.#untimed.push(this.#secondsOf(kind, succeeded))
    if (timing !== undefined) this.#timings.push(timing)
    if (!succeeded) return
    if (kind === 'put') this.#puts++
    else if (kind === 'deleteRange') this.#deletes++
    else if (kind === 'txn') this.#writeTransactionDone(response as TxnResponse | MetastoreError)
  }

  /** Counts a transaction with the operations that it has done. */
  transactionDone(response: TxnResponse): void {
    if (this.#operationsOf(response) > 1) this.#transactions++
  }

  /** A response that was too large does not tell which operations were done. */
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
    const histograms = succeeded ? this.#succeeded : this.#refused
    let seconds = histograms.get(kind)
    if (seconds === undefined) {
      seconds = new Histogram(applySeconds)
      histograms.set(kind, seconds)
    }
    return seconds
  }
}
