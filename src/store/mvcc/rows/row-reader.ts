import { isPromise } from '../../../base/runtime/realm.js'
import type { EngineView, Row, RowRange, RowScan } from '../../engine/engine.js'
import { rowsWithPrefix } from './rows.js'

/**
 * Rows per read, by priority. 256 rows take about 0.5 ms; smaller chunks would make background
 * scans queue more often.
 */
const chunkRows = { start: 1024, read: 256, background: 256 }
/** A client's read often stops after a few rows, so its chunks start small and double. */
const firstReadRows = 64

/** Reads a range in chunks, prefetching the next while the caller processes the current one. */
export async function* readRows(
  view: { scan(range: RowRange): RowScan },
  range: RowRange,
): AsyncGenerator<readonly Row[], void> {
  const scan = view.scan(range)
  const { priority = 'read' } = range
  const maxRows = chunkRows[priority]
  let limit = priority === 'read' ? firstReadRows : maxRows
  try {
    for (let ahead = readAhead(scan, limit); ;) {
      const rows = await ahead
      if (rows.length === 0) return
      limit = Math.min(2 * limit, maxRows)
      ahead = readAhead(scan, limit)
      yield rows
    }
  } finally {
    scan.close()
  }
}

/**
 * Reads all rows with `prefix`. Meant for tables that are kept in memory, such as leases and users.
 */
export async function readTable<Item>(
  view: EngineView,
  prefix: string,
  decode: (row: Row) => Item,
): Promise<Item[]> {
  const items: Item[] = []
  for await (const rows of readRows(view, rowsWithPrefix(prefix))) items.push(...rows.map(decode))
  return items
}

function readAhead(scan: RowScan, limit: number): Row[] | Promise<Row[]> {
  const ahead = scan.next(limit)
  // Avoid an unhandled rejection if the caller has stopped iterating.
  if (isPromise(ahead)) ahead.catch(() => {})
  return ahead
}
