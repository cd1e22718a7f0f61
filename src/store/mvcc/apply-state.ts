import { deflateChunk, inflateChunks } from '../../base/encoding/deflated-chunks.js'
import { MetastoreError, messageOf } from '../../base/errors/errors.js'
import { currentFormat, newerFormatProblem } from '../../base/formats.js'
import type { Engine, EngineView } from '../engine/engine.js'
import { withRangesOf } from './revision-info/info-table.js'
import { readRows } from './rows/row-reader.js'
import * as rows from './rows/rows.js'
import { TableCensus, type TableSizes } from './rows/table-census.js'
import { decodeRows, RowEncoder } from './snapshot.js'
import type { Pause } from './steps.js'

/** A backup omits or simplifies these rows, and the outcome of later entries can depend on them. */
const tables = [rows.alarmPrefix, rows.leasePrefix, rows.memberPrefix, rows.removedMemberPrefix]
const singleRows = [
  rows.clusterVersionRow,
  rows.downgradeRow,
  rows.infoSummaryRow,
  rows.prefixOwnerRow,
  rows.quotaRow,
  rows.requiredVersionRow,
]

/** A chunk is complete once it has this size before compression. */
const fullChunkBytes = 128 * 1024
const maxChunkBytes = 16 * 1024 * 1024

/**
 * Encodes what apply depends on and a backup lacks: the quota, the required version, the grant
 * index of each lease, and so on. The layout is the row format (1 byte), then zlib streams of
 * whole rows (see `encodeRows`), each preceded by its length (4 bytes, little-endian).
 * @throws MetastoreError `disk-failed` if a scan returns fewer rows than `sizes` has
 */
export async function encodeApplyState(
  view: EngineView,
  sizes: TableSizes,
  pause: Pause,
): Promise<Buffer> {
  const census = new TableCensus(sizes)
  // Earlier releases can read the result, unless the store has rows that they cannot.
  const format = Math.max(rows.rowFormats.withGlitches, view.get(rows.metaRow)?.[0] ?? 0)
  const parts: Buffer[] = [Buffer.of(format)]
  const encoder = new RowEncoder()
  const endChunk = () => parts.push(deflateChunk(encoder.take()))
  for (const key of singleRows) {
    const value = view.get(key)
    if (value !== undefined) encoder.add({ key, value })
  }
  for (const prefix of tables) {
    const range = { ...rows.rowsWithPrefix(prefix), priority: 'background' } as const
    for await (const some of readRows(view, range)) {
      for (const row of some) {
        census.add(row.key)
        encoder.add(row)
        if (encoder.length >= fullChunkBytes) endChunk()
      }
      await pause()
    }
  }
  census.verify()
  endChunk()
  return Buffer.concat(parts)
}

/**
 * Completes a backup that was restored into `engine` at log index `index`, so that the following
 * entries have the outcomes that they had in the cluster.
 * @throws MetastoreError `data-corrupt`, `program-too-old`
 */
export async function restoreApplyState(
  engine: Engine,
  bytes: Buffer,
  index: number,
): Promise<void> {
  const format = bytes[0] ?? 0
  if (format > currentFormat('rows')) {
    throw new MetastoreError('program-too-old', newerFormatProblem('the backup', 'rows', format))
  }
  const summary = engine.get(rows.infoSummaryRow)
  const guessed = [rows.prefixOwnerRow, rows.requiredVersionRow]
  engine.commit(new Map(guessed.map((key) => [key, undefined])), index)
  for (const chunk of chunksOf(bytes)) {
    const saved = chunk.get(rows.infoSummaryRow)
    // The rest of the summary counts the restored rows.
    if (saved && summary) chunk.set(rows.infoSummaryRow, withRangesOf(summary, saved))
    else chunk.delete(rows.infoSummaryRow)
    engine.commit(chunk, index)
    if (engine.congested) await engine.flush()
  }
}

function* chunksOf(bytes: Buffer): Generator<Map<string, Buffer>> {
  try {
    for (const chunk of inflateChunks(bytes.subarray(1), maxChunkBytes)) yield decodeRows(chunk)
  } catch (cause) {
    throw new MetastoreError('data-corrupt', `damaged apply state: ${messageOf(cause)}`, { cause })
  }
}
