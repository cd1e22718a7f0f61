import { expect, test } from 'vitest'
import { checkTxn } from '../../../src/store/kv/request-checks.js'
import { Compare, type RequestOp, TxnRequest } from '../../../src/wire/index.js'
import { bytes, rangeOp, txnOp } from '../../support/requests.js'

/** Builds a transaction with `width` compares and `width` operations per branch. */
function full(width: number, operation: RequestOp): TxnRequest {
  const compare = new Array(width).fill(Compare.create({ key: bytes('a') }))
  const operations = new Array(width).fill(operation)
  return TxnRequest.create({ compare, success: operations, failure: operations })
}

test('the largest two-level transaction is accepted', () => {
  expect(() => checkTxn(full(64, txnOp(full(64, rangeOp('a')))), 128)).not.toThrow()
})

test('a transaction with too many operations across all levels is rejected', () => {
  const deep = full(15, txnOp(full(15, txnOp(full(15, rangeOp('a'))))))
  expect(() => checkTxn(deep, 128)).toThrow('too many operations')
  expect(() => checkTxn(deep, 256)).not.toThrow()
})
