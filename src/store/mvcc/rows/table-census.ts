import type { ByteString } from '../../../base/encoding/bytes.js'
import type { EngineView } from '../../engine/engine.js'
import {
  authRow,
  clusterVersionRow,
  downgradeRow,
  infoSummaryRow,
  metaRow,
  prefixOwnerRow,
  quotaRow,
  removedMachinesRow,
  removedUsersRow,
  requiredVersionRow,
  revisionGapsRow,
} from './rows.js'
import { skippedRowsError } from './scan-errors.js'

/** The number of rows in each table, by the table's one-character prefix. */
export type TableSizes = Readonly<Record<ByteString, number>>

const singleRows = [
  downgradeRow,
  authRow,
  infoSummaryRow,
  metaRow,
  prefixOwnerRow,
  removedUsersRow,
  requiredVersionRow,
  quotaRow,
  clusterVersionRow,
  revisionGapsRow,
  removedMachinesRow,
]

/** Checks that a scan of all rows has returned those with fixed names. @throws MetastoreError `disk-failed` */
export function requireSingleRows(view: EngineView, seen: readonly ByteString[]): void {
  const skipped = singleRows.find((row) => !seen.includes(row) && view.get(row) !== undefined)
  if (skipped !== undefined) throw skippedRowsError(`row "${skipped}"`)
}

/** Checks that a scan returns all rows of tables whose sizes are known, such as leases and users. */
export class TableCensus {
  readonly #missing: Map<ByteString, number>

  constructor(sizes: TableSizes) {
    this.#missing = new Map(Object.entries(sizes))
  }

  add(row: ByteString): void {
    const prefix = row.charAt(0)
    const missing = this.#missing.get(prefix)
    if (missing !== undefined) this.#missing.set(prefix, missing - 1)
  }

  get isComplete(): boolean {
    return [...this.#missing.values()].every((missing) => missing <= 0)
  }

  /** Call after the last row. @throws MetastoreError `disk-failed` */
  verify(): void {
    for (const [prefix, missing] of this.#missing) {
      if (missing > 0) throw skippedRowsError(`${missing} rows of table "${prefix}"`)
    }
  }
}
