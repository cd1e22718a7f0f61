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
  readonly #store: RecordFiles
  #firstOffset: number
  #endOffset: number
  #sizeBytes = 0
  #pending: RecordBatch[] = []
  #writtenBytes = 0
  /** The time of the last batch. The batch itself may share its buffer with a whole segment. */
  #lastMs: number | undefined

  constructor(store: RecordFiles, firstOffset: number) {
    this.#store = store
    this.#firstOffset = firstOffset
    this.#endOffset = firstOffset
  }

  /** Returns false for a duplicate. */
  async add(batch: RecordBatch): Promise<boolean> {
    if (batch.baseOffset < this.#endOffset) return false
    this.#skipTo(batch.baseOffset)
    this.#push(batch)
    this.#lastMs = headerOf(batch.data).dateMs
    if (this.#sizeBytes - this.#writtenBytes >= chunkBytes) await this.flush()
    return true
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
    if (this.#lastMs === undefined) {
      this.#firstOffset = offset
      this.#endOffset = offset
      this.#store.skipTo(offset)
      return
    }
    while (this.#endOffset < offset) {
      const count = Math.min(offset - this.#endOffset, 0xffff_ffff)
      this.#push({ baseOffset: this.#endOffset, data: encodeGap(count, this.#lastMs) })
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
