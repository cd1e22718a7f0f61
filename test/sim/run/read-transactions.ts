import { isAtRevision, RequestOp, rangeOp, TxnRequest } from '../../../src/wire/index.js'

/** Transactions that write nothing. None asks for `serializable` throughout, so all are linearizable. */
export function readTransactions(name: string, revision: number): [string, TxnRequest][] {
  const key = Buffer.from(name)
  const compare = [isAtRevision(key, revision)]
  const current = rangeOp({ key })
  const local = rangeOp({ key, serializable: true })
  const nested = (init: Partial<TxnRequest>) => [
    RequestOp.create({ requestTxn: TxnRequest.create(init) }),
  ]
  const shapes: Record<string, Partial<TxnRequest>> = {
    empty: {},
    'compare-only': { compare },
    'one-branch': { compare, failure: [current] },
    'partly serializable': { compare, success: [current], failure: [local] },
    'nested empty': { success: nested({}) },
    'nested compare-only': { success: nested({ compare }) },
    'nested reading': { success: [local, ...nested({ compare, failure: [current] })] },
  }
  return Object.entries(shapes).map(([shape, init]) => [shape, TxnRequest.create(init)])
}
