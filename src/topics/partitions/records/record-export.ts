import { emptyBuffer } from '../../../base/encoding/bytes.js'
import { MetastoreError } from '../../../base/errors/errors.js'
import { countRecords } from './record-batch.js'
import type { Records } from './records.js'

/** A page ends with the batch that reaches this size. */
const pageBytes = 1024 * 1024

export interface ExportRange {
  /** A batch boundary. */
  readonly offset: number
  /** 0 starts an export, which covers all the records that exist now. */
  readonly endOffset: number
}

export interface ExportedPage extends ExportRange {
  readonly batches: readonly Buffer[]
  readonly nextOffset: number
  /** On the first page, {@link Records.summary} as of `endOffset`. */
  readonly summary: Buffer
}

/**
 * Reads whole batches, with their timestamps and producers, for a backup. Batch boundaries are the
 * same on all replicas, so an export can continue on another one. It starts again if retention has
 * removed the records at `offset`.
 * @throws MetastoreError `offset-out-of-range`, `data-corrupt`
 */
export async function exportPage(records: Records, range: ExportRange): Promise<ExportedPage> {
  if (range.offset < 0 || range.offset > range.endOffset || range.endOffset > records.endOffset) {
    throw new MetastoreError('offset-out-of-range')
  }
  const isFirst = range.endOffset === 0 || range.offset < records.firstOffset
  const offset = isFirst ? records.firstOffset : range.offset
  const endOffset = isFirst ? records.endOffset : range.endOffset
  const summary = isFirst ? records.summary : emptyBuffer
  try {
    const page = await records.batches(offset, endOffset, pageBytes).next()
    const batches: Buffer[] = page.done ? [] : page.value
    const nextOffset = batches.reduce((next, batch) => next + countRecords(batch), offset)
    return { offset, endOffset, summary, batches, nextOffset }
  } catch (error) {
    // Retention may have deleted a file during the read.
    if (offset < records.firstOffset) return exportPage(records, range)
    throw error
  }
}
