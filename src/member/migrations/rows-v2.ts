import { MetastoreError } from '../../base/errors/errors.js'
import type { Row } from '../../store/engine/index.js'
import { RestoredPrefix } from '../../store/mvcc/prefix-reservation.js'
import { isTombstone, prefixOwnerRow } from '../../store/mvcc/rows/rows.js'
import { KeyValue } from '../../wire/index.js'

/**
 * Format 2 rows that format 3 derives from the history: key counts (`b`), current records (`c`),
 * per-key revisions (`i`) and lease attachments (`l`). Leases (`g`), members (`n`) and installed
 * snapshot metadata (`o`) are unchanged.
 */
const derivedPrefixes = 'bcil'
const unchangedPrefixes = 'gno'
const historyPrefix = 'h'
const revisionIndexPrefix = 'i'
export const metaRow = 'm'

/** Flags, previous revision and sub-revision. Format 3 stores only the KeyValue that follows them. */
const recordHeaderBytes = 17
/** Version, applied index, applied term, revision and compacted revision. Format 2 also has the sweep position. */
const metaBytes = 1 + 4 * 8

/** Whether a meta row indicates format 2. A store that has applied nothing has no meta row. */
export function isRowFormat2(meta: Buffer | undefined): meta is Buffer {
  return meta?.[0] === 2
}

export function appliedIndexOf(meta: Buffer): number {
  return meta.readDoubleLE(1)
}

/**
 * Converts all rows of a state from format 2 to format 3, in order. Changes that an interrupted compaction has not
 * removed yet are kept: the sweeper finds them again.
 */
export class RowConverter {
  readonly #prefix = new RestoredPrefix()
  #changes = 0
  #indexedChanges = 0

  /** @throws MetastoreError `data-corrupt` */
  convert(rows: readonly Row[]): Row[] {
    const converted: Row[] = []
    for (const { key, value } of rows) {
      const prefix = key.charAt(0)
      if (prefix === historyPrefix) {
        this.#changes++
        const encoded = value.subarray(recordHeaderBytes)
        const change = KeyValue.fromEncoded(encoded)
        this.#prefix.add(change.key, isTombstone(change))
        converted.push({ key, value: encoded })
      } else if (key === metaRow) {
        converted.push({ key, value: Buffer.concat([Buffer.of(3), value.subarray(1, metaBytes)]) })
      } else if (unchangedPrefixes.includes(prefix)) converted.push({ key, value })
      else if (prefix === revisionIndexPrefix) this.#indexedChanges++
      else if (!derivedPrefixes.includes(prefix)) throw damaged(`unknown row prefix "${prefix}"`)
    }
    return converted
  }

  /**
   * Rows to append after the converted ones. cabc7d8 had no topics, so its keys under
   * `__metastore/` are user keys.
   */
  get addedRows(): Row[] {
    return this.#prefix.hasKeys ? [{ key: prefixOwnerRow, value: Buffer.from('users') }] : []
  }

  /**
   * Call after the last row. Format 2 writes and removes a change together with its index row, so different counts mean
   * that rows were lost or skipped.
   * @throws MetastoreError `data-corrupt`
   */
  verify(): void {
    if (this.#changes === this.#indexedChanges) return
    throw damaged(`read ${this.#changes} changes, but their index lists ${this.#indexedChanges}`)
  }
}

function damaged(problem: string): MetastoreError {
  return new MetastoreError('data-corrupt', `stored data is damaged: ${problem}`)
}
