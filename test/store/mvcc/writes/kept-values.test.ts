import { expect, test, vi } from 'vitest'
import { MemoryEngine } from '../../../../src/store/engine/index.js'
import { KeyValueState } from '../../../../src/store/mvcc/index.js'
import { requireBoundedKeeping } from '../../../../src/store/mvcc/writes/kept-values.js'
import { Command, PutRequest, putOp, TxnRequest } from '../../../../src/wire/index.js'
import { bytes, txnOp } from '../../../support/requests.js'
import { applyAll } from '../apply-commands.js'

const mebibyte = 1024 * 1024
/** Each key is the size of its value in MiB. */
const sizeOf = (key: Uint8Array) => Number(key.toString()) * mebibyte
const touch = (...sizes: number[]) =>
  sizes.map((size) => putOp({ key: bytes(`${size}`), ignoreValue: true }))
const check = (txn: Partial<TxnRequest>) => requireBoundedKeeping(TxnRequest.create(txn), sizeOf)

test.each<[string, Partial<TxnRequest>]>([
  ['one value of any size', { success: touch(500) }],
  ['16 MiB beside the largest value', { success: touch(7, 500, 9) }],
  ['the limit in each branch', { success: touch(16, 17), failure: touch(16, 17) }],
])('a transaction may keep %s', (_what, txn) => {
  expect(() => check(txn)).not.toThrow()
})

test.each<[string, Partial<TxnRequest>]>([
  ['in its first branch', { success: touch(8, 9, 10) }],
  ['in its second branch', { failure: touch(8, 9, 10) }],
  ['across levels', { success: [...touch(8), txnOp({ failure: touch(9, 10) })] }],
])('a transaction may not keep more %s', (_where, txn) => {
  expect(() => check(txn)).toThrow(expect.objectContaining({ code: 'request-too-large' }))
})

test('an entry without the flag keeps any amount, and lets the disk keep up', async () => {
  const engine = new MemoryEngine()
  const flush = vi.spyOn(engine, 'flush')
  const state = await KeyValueState.open(engine)
  const value = Buffer.alloc(9 * mebibyte)
  for (const key of ['1', '2', '3'])
    await applyAll(state, Command.create({ put: PutRequest.create({ key: bytes(key), value }) }))
  const txn = TxnRequest.create({ success: touch(1, 2, 3) })
  expect(await applyAll(state, Command.create({ txn }))).toMatchObject({ eventCount: 3 })
  expect(flush).toHaveBeenCalledTimes(2)
})

test('keeping a lease reads no value', async () => {
  const engine = new MemoryEngine()
  const state = await KeyValueState.open(engine, { rowCacheBytes: 0 })
  const put = (init: Partial<PutRequest>) =>
    Command.create({ put: PutRequest.create({ key: bytes('a'), ...init }) })
  await applyAll(state, put({ value: bytes('previous') }))
  const get = vi.spyOn(engine, 'get')
  await applyAll(state, put({ ignoreLease: true }))
  expect(get.mock.results.filter(({ value }) => value?.includes('previous'))).toEqual([])
})
