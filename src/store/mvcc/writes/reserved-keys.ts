import { isReservedKey, reservedSpan } from '../../../base/reserved-keys.js'
import type { Command, DeleteRangeRequest, RequestOp } from '../../../wire/index.js'
import type { KeyIndex } from '../key-index/key-index.js'
import { spanOf } from '../reads/key-reader.js'

/**
 * Whether a command puts or deletes keys under `__metastore/`. A range deletion counts only if such
 * keys exist in its range. A lease revocation never counts: that is how a broker goes offline.
 */
export function changesReservedKeys(index: KeyIndex, command: Command): boolean {
  const { put, deleteRange, txn } = command
  if (put !== undefined) return isReservedKey(put.key)
  if (deleteRange !== undefined) return deletesReservedKeys(index, deleteRange)
  return txn !== undefined && (changesAny(index, txn.success) || changesAny(index, txn.failure))
}

/** Checks both branches of a transaction and all nested transactions. */
function changesAny(index: KeyIndex, operations: readonly RequestOp[]): boolean {
  return operations.some(({ requestPut, requestDeleteRange, requestTxn }) => {
    if (requestPut !== undefined) return isReservedKey(requestPut.key)
    if (requestDeleteRange !== undefined) return deletesReservedKeys(index, requestDeleteRange)
    if (requestTxn === undefined) return false
    return changesAny(index, requestTxn.success) || changesAny(index, requestTxn.failure)
  })
}

function deletesReservedKeys(index: KeyIndex, { key, rangeEnd }: DeleteRangeRequest): boolean {
  if (rangeEnd.length === 0) return isReservedKey(key) && index.has(key)
  const { start, end } = spanOf(key, rangeEnd)
  const from = Buffer.compare(start, reservedSpan.start) < 0 ? reservedSpan.start : start
  const isBelow = end !== undefined && Buffer.compare(end, reservedSpan.end) < 0
  const to = isBelow ? end : reservedSpan.end
  return Buffer.compare(from, to) < 0 && index.count({ start: from, end: to }) > 0
}
