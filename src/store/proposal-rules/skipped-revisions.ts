import { MetastoreError } from '../../base/errors/errors.js'
import type { Command, TxnRequest } from '../../wire/index.js'
import type { RevisionGaps } from '../mvcc/index.js'

/**
 * Rejects a transaction that reads at a skipped revision, in either branch. Apply cannot do so:
 * stored logs have such transactions, and must replay with the same outcome.
 */
export function skippedReadOf(gaps: RevisionGaps, { txn }: Command): MetastoreError | undefined {
  const isRejected = txn !== undefined && gaps.latest !== undefined && readsSkipped(gaps, txn)
  return isRejected ? new MetastoreError('compacted') : undefined
}

function readsSkipped(gaps: RevisionGaps, { success, failure }: TxnRequest): boolean {
  return [...success, ...failure].some(({ requestRange, requestTxn }) =>
    requestTxn ? readsSkipped(gaps, requestTxn) : gaps.skips(requestRange?.revision ?? 0),
  )
}
