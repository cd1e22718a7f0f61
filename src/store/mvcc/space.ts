import type { PutRequest, RequestOp, TxnRequest } from '../../wire/index.js'
import { type KeyIndex, versionCost } from './key-index/key-index.js'
import type { LeaseTable } from './tables/lease-table.js'

/** Quota cost of a lease. */
export const leaseBytes = 64

/**
 * Quota usage: all readable key versions and all leases. It depends only on the log, so members
 * agree regardless of their sweep progress.
 */
export function storedBytes(
  { liveBytes, past }: KeyIndex,
  leases: LeaseTable,
  compactedRevision: number,
): number {
  const replacedBytes = past.replacedBytes - past.replacedBytesAt(compactedRevision)
  return liveBytes + replacedBytes + leases.size * leaseBytes
}

export function costOfPut({ key, value }: PutRequest): number {
  return versionCost(key.length, value.length)
}

/** Uses the more expensive branch, since the outcome is not known yet. */
export function costOfTxn({ success, failure }: TxnRequest): number {
  return Math.max(costOfAll(success), costOfAll(failure))
}

function costOfAll(operations: readonly RequestOp[]): number {
  let cost = 0
  for (const { requestPut, requestTxn } of operations) {
    if (requestPut !== undefined) cost += costOfPut(requestPut)
    else if (requestTxn !== undefined) cost += costOfTxn(requestTxn)
  }
  return cost
}
