import {
  BatchMeter,
  type EngineReplacement,
  type ReplaceableEngine,
} from '../../store/engine/index.js'
import { readRows } from '../../store/mvcc/rows/row-reader.js'
import type { MigrationContext } from './context.js'
import { appliedIndexOf, isRowFormat2, metaRow, RowConverter } from './rows-v2.js'

/**
 * Builds a database in row format 3 beside the one in use. Returns undefined if there is nothing to convert. Closing the
 * engine discards a replacement that was not installed.
 */
export async function stageRows(
  engine: ReplaceableEngine,
  { advance }: MigrationContext,
): Promise<EngineReplacement | undefined> {
  const meta = engine.get(metaRow)
  if (!isRowFormat2(meta)) return undefined
  const replacement = await engine.replacement()
  const converter = new RowConverter()
  using view = engine.view()
  let batch = new Map<string, Buffer>()
  const meter = new BatchMeter()
  for await (const rows of readRows(view, { gte: '', lt: undefined, priority: 'start' })) {
    advance(rows.reduce((sum, { key, value }) => sum + key.length + value.length, 0))
    for (const { key, value } of converter.convert(rows)) {
      // A copy, so that the batch does not keep the dropped rows of the scan's buffer alive.
      batch.set(key, Buffer.from(value))
      if (!meter.fills(value.length)) continue
      await replacement.add(batch)
      batch = new Map()
    }
  }
  for (const { key, value } of converter.addedRows) batch.set(key, value)
  await replacement.add(batch)
  converter.verify()
  await replacement.finish(appliedIndexOf(meta))
  return replacement
}
