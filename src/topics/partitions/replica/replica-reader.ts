import type { CancelSignal } from '../../../base/async/cancel-signal.js'
import { maxWaitingRequests } from '../../../base/budgets/fair-budget.js'
import type { Clock } from '../../../base/time/clock.js'
import { PendingRequest, PendingRequests } from '../../../consensus/driver/pending-requests.js'
import { headerOf } from '../records/record-batch.js'
import { type ExportedPage, type ExportRange, exportPage } from '../records/record-export.js'
import type { ReadLimits } from '../records/record-store.js'
import type { ReadRecords, Records } from '../records/records.js'
import { retriable } from './replica-errors.js'
import type { ReadOptions } from './replica-options.js'

/** Reads a replica's committed records. It does not involve Raft. */
export class ReplicaReader {
  /** Long polls at the end of the partition. */
  readonly waiting = new PendingRequests<PendingRequest<void>>({
    count: maxWaitingRequests,
    bytes: Number.POSITIVE_INFINITY,
  })
  readonly #records: Records
  readonly #clock: Clock

  constructor(records: Records, clock: Clock) {
    this.#records = records
    this.#clock = clock
  }

  /** See `PartitionGroups.read`. */
  async read(offset: number, limits: ReadLimits, options: ReadOptions): Promise<ReadRecords> {
    const { waitMs = 0, signal } = options
    if (offset === this.#records.endOffset && waitMs > 0) await this.#nextRecords(waitMs, signal)
    return retriable(this.#records.read(offset, limits))
  }

  exportRecords(range: ExportRange): Promise<ExportedPage> {
    return retriable(exportPage(this.#records, range))
  }

  /** See `PartitionGroups.lastAppendMs`. */
  async lastAppendMs(): Promise<number> {
    const { firstOffset, endOffset } = this.#records
    const batches = this.#records.batches(Math.max(firstOffset, endOffset - 1), endOffset, 1)
    const [last] = (await retriable(batches.next())).value ?? []
    return last ? headerOf(last).dateMs : 0
  }

  /** Called after each batch is applied. */
  afterApply(): void {
    for (const read of this.waiting) read.respond(undefined)
  }

  #nextRecords(waitMs: number, signal: CancelSignal | undefined): Promise<void> {
    const rejection = this.waiting.admissionError(0)
    if (rejection !== undefined) return Promise.reject(rejection)
    const deadlineMs = this.#clock.nowMs() + waitMs
    return new Promise((resolve, reject) => {
      this.waiting.add(new WaitingRead(this.waiting, 0, deadlineMs, signal, resolve, reject))
    })
  }
}

/** A long-poll read. Returns no records on timeout. */
class WaitingRead extends PendingRequest<void> {
  override expire(): void {
    this.respond(undefined)
  }
}
