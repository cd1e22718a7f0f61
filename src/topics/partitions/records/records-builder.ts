import { invariant } from '../../../base/errors/errors.js'
import type { Producers } from './producers.js'
import { encodeGap, headerOf } from './record-batch.js'
import type { RecordFiles } from './record-files.js'
import { endOffsetOf, type RecordBatch } from './record-store.js'
import { encodeSummary, Records } from './records.js'

/** Batches are written in chunks of this size. */
const chunkBytes = 4 * 1024 * 1024

/** Writes batches in offset order, skipping duplicates and filling holes with gaps. */
export class RecordsBuilder {
  /** The last batch that was added. */
  last: Buffer | undefined
  readonly #store: RecordFiles
  #firstOffset: number
  #endOffset: number
  #sizeBytes = 0
  #pending: RecordBatch[] = []
  #writtenBytes = 0

  constructor(store: RecordFiles, firstOffset: number) {
    this.#store = store
    this.#firstOffset = firstOffset
    this.#endOffset = firstOffset
  }

  async add(batch: RecordBatch): Promise<void> {
    if (batch.baseOffset < this.#endOffset) return
    this.#skipTo(batch.baseOffset)
    this.#push(batch)
    this.last = batch.data
    if (this.#sizeBytes - this.#writtenBytes >= chunkBytes) await this.flush()
  }

  async finish(endOffset: number, producers: Producers): Promise<Records> {
    this.#skipTo(endOffset)
    await this.flush()
    invariant(this.#store.endOffset === endOffset, 'a rebuilt replica keeps its end offset')
    const records = new Records(this.#store)
    const summary = encodeSummary(this.#firstOffset, this.#sizeBytes, producers)
    await records.beginTransfer({ offset: endOffset, endOffset, summary })
    records.completeTransfer()
    return records
  }

  #skipTo(offset: number): void {
    if (this.last === undefined) {
      this.#firstOffset = offset
      this.#endOffset = offset
      this.#store.skipTo(offset)
    }
    while (this.#endOffset < offset) {
      const count = Math.min(offset - this.#endOffset, 0xffff_ffff)
      const { dateMs } = headerOf(this.last as Buffer)
      this.#push({ baseOffset: this.#endOffset, data: encodeGap(count, dateMs) })
    }
  }

  #push(batch: RecordBatch): void {
    this.#pending.push(batch)
    this.#sizeBytes += batch.data.length
    this.#endOffset = endOffsetOf(batch)
  }

  async flush(): Promise<void> {
    if (this.#pending.length > 0) await this.#store.append(this.#pending)
    this.#pending = []
    this.#writtenBytes = this.#sizeBytes
  }
}
