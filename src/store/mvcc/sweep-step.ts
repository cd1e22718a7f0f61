import type { ByteString } from '../../base/encoding/bytes.js'
import type { KeyIndex } from './key-index/key-index.js'
import type { InfoTable } from './revision-info/info-table.js'
import { SweptChanges } from './revision-info/swept-changes.js'
import { changeRow } from './rows/rows.js'

/** Typical on-disk overhead of a row, beyond its key and value. */
const rowOverheadBytes = 48
/** Overhead of a row with large revisions and a lease. */
const maxRowOverheadBytes = 96
/** A step ends early after touching this many blocks of revision info, each of which is rewritten. */
const blocksPerStep = 64

/** A high estimate of the size of all rows. */
export function estimateRowBytes(index: KeyIndex, infos: InfoTable, leaseCount: number): number {
  const { changes, bytes } = index.known
  return bytes + (changes + leaseCount) * maxRowOverheadBytes + infos.rowBytes
}

/**
 * Takes up to `limit` obsolete changes from the index; see {@link KeyIndex.sweep}. Returns the row
 * changes that remove them and their revision info, to be committed in the same tick, and the bytes freed.
 */
export function sweepStep(
  index: KeyIndex,
  infos: InfoTable,
  compactedRevision: number,
  deletionsBefore: number,
  limit: number,
): { changes: Map<ByteString, Buffer | undefined>; bytes: number } {
  const changes = new Map<ByteString, Buffer | undefined>()
  const swept = new SweptChanges()
  const { isRecording } = infos
  let bytes = 0
  const visit = (main: number, sub: number, keyValueBytes: number) => {
    changes.set(changeRow(main, sub), undefined)
    bytes += keyValueBytes + rowOverheadBytes
    if (isRecording) swept.add(main, sub)
  }
  for (let left = limit; left > 0 && swept.blocks.size < blocksPerStep; left -= blocksPerStep) {
    index.sweep(compactedRevision, Math.min(left, blocksPerStep), visit, deletionsBefore)
    if (!index.canSweep(compactedRevision, deletionsBefore)) break
  }
  bytes += infos.sweep(swept, changes)
  return { changes, bytes }
}
