import type { RequestOp, TxnRequest } from './generated/etcdserverpb-kv.js'

/** Whether the transaction contains only ranges, and so can bypass the log and be repeated. */
export function onlyReads({ success = [], failure = [] }: Partial<TxnRequest>): boolean {
  const isRange = (operation: RequestOp): boolean => operation.requestRange !== undefined
  return success.every(isRange) && failure.every(isRange)
}
