import {
  Compare,
  CompareResult,
  CompareTarget,
  type RequestOp,
  type TxnRequest,
} from './generated/etcdserverpb-kv.js'

/** Whether the transaction contains only ranges, and so can bypass the log and be repeated. */
export function onlyReads({ success = [], failure = [] }: Partial<TxnRequest>): boolean {
  const isRange = (operation: RequestOp): boolean => operation.requestRange !== undefined
  return success.every(isRange) && failure.every(isRange)
}

/** Holds if `key` was last modified at `revision`, or does not exist and `revision` is 0. */
export function isAtRevision(key: Buffer, revision: number): Compare {
  const result = CompareResult.EQUAL
  return Compare.create({ key, result, target: CompareTarget.MOD, modRevision: revision })
}
