import {
  Compare,
  CompareResult,
  CompareTarget,
  DeleteRangeRequest,
  PutRequest,
  RangeRequest,
  RequestOp,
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

/** Holds if `key` was created at `revision`, or does not exist and `revision` is 0. */
export function isCreatedAt(key: Buffer, revision: number): Compare {
  const result = CompareResult.EQUAL
  return Compare.create({ key, result, target: CompareTarget.CREATE, createRevision: revision })
}

/** Holds if no key that is in the range now has been written after `revision`. */
export function isUnwrittenSince(
  range: Pick<Compare, 'key' | 'rangeEnd'>,
  revision: number,
): Compare {
  const result = CompareResult.LESS
  return Compare.create({ ...range, result, target: CompareTarget.MOD, modRevision: revision + 1 })
}

export function rangeOp(request: Partial<RangeRequest>): RequestOp {
  return RequestOp.create({ requestRange: RangeRequest.create(request) })
}

export function putOp(request: Partial<PutRequest>): RequestOp {
  return RequestOp.create({ requestPut: PutRequest.create(request) })
}

export function deleteOp(request: Partial<DeleteRangeRequest>): RequestOp {
  return RequestOp.create({ requestDeleteRange: DeleteRangeRequest.create(request) })
}
