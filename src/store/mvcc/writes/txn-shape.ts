import { CompareTarget, type RangeRequest, type TxnRequest } from '../../../wire/index.js'
import { isFiltered } from '../reads/chosen-range.js'

/** The parts of a transaction whose work the size of its request does not bound. */
export interface TxnShape {
  ranges: number
  /** Reads of a single key's value that do not return it. */
  values: number
  /** Puts with `ignore_value`. */
  keptValues: number
  deletions: number
}

/** Counts both branches, at every level. */
export function shapeOf(
  txn: TxnRequest,
  shape: TxnShape = { ranges: 0, values: 0, keptValues: 0, deletions: 0 },
): TxnShape {
  for (const { rangeEnd, target } of txn.compare) {
    if (rangeEnd.length > 0) shape.ranges++
    else if (target === CompareTarget.VALUE) shape.values++
  }
  for (const branch of [txn.success, txn.failure]) {
    for (const { requestPut, requestRange, requestDeleteRange, requestTxn } of branch) {
      if (requestDeleteRange !== undefined) shape.deletions++
      if (requestTxn !== undefined) shapeOf(requestTxn, shape)
      else if (requestPut?.ignoreValue) shape.keptValues++
      else if ((requestRange ?? requestDeleteRange)?.rangeEnd.length) shape.ranges++
      else if (requestRange !== undefined && mayDropValue(requestRange)) shape.values++
    }
  }
  return shape
}

export function mayDropValue(request: RangeRequest): boolean {
  return request.keysOnly || request.countOnly || isFiltered(request)
}
