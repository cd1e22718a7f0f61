import { isReservedKey, reservedSpan } from '../../../domain/keys/reserved-keys.js'
import type { DeleteRangeRequest, PutRequest, RequestOp, TxnRequest } from '../../../wire/index.js'
import type { KeyIndex } from '../key-index/key-index.js'
import { spanOf } from '../reads/key-reader.js'

export function putsReservedKey(_index: KeyIndex, { key }: PutRequest): boolean {
  return isReservedKey(key)
}

/** Checks both branches of a transaction and all nested transactions. */
export function txnChangesReservedKeys(index: KeyIndex, { success, failure }: TxnRequest): boolean {
  return changesAny(index, success) || changesAny(index, failure)
}

function changesAny(index: KeyIndex, operations: readonly RequestOp[]): boolean {
  return operations.some(({ requestPut, requestDeleteRange, requestTxn }) => {
    if (requestPut !== undefined) return isReservedKey(requestPut.key)
    if (requestDeleteRange !== undefined) return deletesReservedKeys(index, requestDeleteRange)
    return requestTxn !== undefined && txnChangesReservedKeys(index, requestTxn)
  })
}

/** A range deletion counts only if reserved keys exist in its range. */
export function deletesReservedKeys(
  index: KeyIndex,
  { key, rangeEnd }: DeleteRangeRequest,
): boolean {
  if (rangeEnd.length === 0) return isReservedKey(key) && index.has(key)
  const { start, end } = spanOf(key, rangeEnd)
  const from = Buffer.compare(start, reservedSpan.start) < 0 ? reservedSpan.start : start
  const isBelow = end !== undefined && Buffer.compare(end, reservedSpan.end) < 0
  const to = isBelow ? end : reservedSpan.end
  return Buffer.compare(from, to) < 0 && index.count({ start: from, end: to }) > 0
}
