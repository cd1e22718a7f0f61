import { expect, test } from 'vitest'
import { isReversed } from '../../../../src/store/mvcc/auth/permission-tree.js'
import { permissionsForTxn } from '../../../../src/store/mvcc/auth/required-permissions.js'
import { AuthorizedReads } from '../../../../src/store/mvcc/index.js'
import { keysOf } from '../../../../src/store/mvcc/key-set.js'
import { TxnRequest } from '../../../../src/wire/index.js'
import { bytes } from '../../../support/requests.js'

const request = { key: bytes('k'), rangeEnd: bytes(''), lease: 0n }
const keys = keysOf(request.key, request.rangeEnd)
const read = { access: 'read', keys }
const write = { access: 'write', keys }
const comparison = TxnRequest.create({ compare: [request] })

test.each([
  ['a put', { requestPut: request }, [write]],
  ['a put with prevKv', { requestPut: { ...request, prevKv: true } }, [write, read]],
  ['a delete', { requestDeleteRange: request }, [write]],
  ['a delete with prevKv', { requestDeleteRange: { ...request, prevKv: true } }, [write, read]],
  ['a nested comparison', { requestTxn: comparison }, [read]],
])('the permissions for %s, in either branch', (_, operation, expected) => {
  for (const branch of ['success', 'failure']) {
    expect(permissionsForTxn(TxnRequest.create({ [branch]: [operation] }))).toEqual(expected)
  }
})

test('an unknown operation is not taken to need no permission', () => {
  expect(() => permissionsForTxn(TxnRequest.create({ success: [{}] }))).toThrow('empty transaction')
})

test.each([
  ['range', request],
  ['rangePieces', request],
  ['readTxn', comparison],
])('%s requires read permission before it reads', (method, argument) => {
  const calls = []
  const state = {
    auth: { require: (...args) => calls.push(args) },
    [method]: () => calls.push(method),
  }
  new AuthorizedReads(state, 'caller')[method](argument)
  expect(calls).toEqual([['caller', read], method])
})

test('only a range that ends before its start is reversed', () => {
  expect(['a', 'b', 'c', undefined].filter((end) => isReversed({ start: 'b', end }))).toEqual(['a'])
})
