import type { Command, PutRequest, RequestOp, TxnRequest } from '../../wire/index.js'
import { type KeyIndex, versionCost } from './key-index/key-index.js'
import type { LeaseTable } from './lease-table.js'

/** Quota cost of a lease. */
const leaseBytes = 64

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

/** Upper bound on the quota usage that a command adds. */
export function costOf({ put, txn, leaseGrant }: Command): number {
  if (put !== undefined) return costOfPut(put)
  if (txn !== undefined) return costOfTxn(txn)
  return leaseGrant === undefined ? 0 : leaseBytes
}

function costOfPut({ key, value }: PutRequest): number {
  return versionCost(key.length, value.length)
}

/** Uses the more expensive branch, since the outcome is not known yet. */
function costOfTxn({ success, failure }: TxnRequest): number {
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
