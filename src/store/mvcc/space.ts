import type { PutRequest, RequestOp, TxnRequest } from '../../wire/index.js'
import type { Engine } from '../engine/engine.js'
import { type Footprint, footprintOf } from './footprint.js'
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
  leases: Pick<LeaseTable, 'size'>,
  compactedRevision: number,
): number {
  const replacedBytes = past.replacedBytes - past.replacedBytesAt(compactedRevision)
  return liveBytes + replacedBytes + leases.size * leaseBytes
}

/** The size of the data by each measure that has a limit. */
export interface Usage {
  readonly footprint: Footprint
  readonly quotaBytes: number
  /** The rows in the engine, before compression. */
  readonly rowBytes: number
}

/** A row's revision, the fields around its key and value, and its revision info. */
const rowOverheadBytes = 64

/** What the data would take after a compaction to `revision`. Takes O(log n). */
export function usageAt(
  index: KeyIndex,
  leases: Pick<LeaseTable, 'size'>,
  revision: number,
  engine: Engine['kind'],
): Usage {
  const { past, liveCount } = index
  const footprint = footprintOf(index, revision, leases.size, engine)
  const quotaBytes = storedBytes(index, leases, revision)
  const versions = liveCount + past.endAt(Number.POSITIVE_INFINITY) - past.endAt(revision)
  const contentBytes = quotaBytes - versions * versionCost(0, 0)
  const rowBytes = contentBytes + (liveCount + footprint.historyChanges) * rowOverheadBytes
  return { footprint, quotaBytes, rowBytes }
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
