import { isPromise } from '../../src/base/runtime/realm.js'
import type { EngineView, Row, RowScan } from '../../src/store/engine/index.js'

/** A scan without the rows that `skips` selects, like a LevelDB iterator that cannot open a table. */
export function skippingScan(
  scan: RowScan,
  skips: (row: Row) => boolean,
  atEnd = () => {},
): RowScan {
  const filter = (rows: Row[], limit: number): Row[] | Promise<Row[]> => {
    if (rows.length === 0) atEnd()
    const kept = rows.filter((row) => !skips(row))
    return kept.length === 0 && rows.length > 0 ? next(limit) : kept
  }
  const next = (limit: number): Row[] | Promise<Row[]> => {
    const rows = scan.next(limit)
    return isPromise(rows) ? rows.then((read) => filter(read, limit)) : filter(rows, limit)
  }
  return { next, close: () => scan.close() }
}

/** A view whose scans silently skip rows, while its lookups still find them. */
export function skippingView(view: EngineView, skips: (row: Row) => boolean): EngineView {
  return {
    get: (key) => view.get(key),
    getMany: (keys) => view.getMany(keys),
    scan: (range) => skippingScan(view.scan(range), skips),
    close: () => view.close(),
    [Symbol.dispose]: () => view.close(),
  }
}
