import { expect, test, vi } from 'vitest'
import { MemoryEngine } from '../../../../src/store/engine/index.js'
import { KeyValueState } from '../../../../src/store/mvcc/index.js'
import {
  Command,
  RangeRequest,
  RequestOp,
  SortOrder,
  SortTarget,
  TxnRequest,
} from '../../../../src/wire/index.js'
import { applyAll } from '../apply-commands.js'
import { bytes, operation } from '../state-harness.js'

const first = 0x694d_7a1b_fc3d_0001n
const second = -2n
const all = { key: bytes('a'), rangeEnd: bytes('z') }
const keysOnly = (fields = {}) => RangeRequest.create({ ...all, keysOnly: true, ...fields })
const shown = (keyValues) => keyValues.map(({ key, value, lease }) => [`${key}${value}`, lease])

const before = [
  ['a', first],
  ['b', 0n],
  ['c', second],
  ['d', first],
]
const changes = [
  operation.put('a', 'v', second),
  operation.put('b', 'v', second),
  operation.put('c', 'v', 0n),
  operation.revoke(first),
]

async function leasedState(engine = new MemoryEngine()) {
  const state = await KeyValueState.open(engine, { rowCacheBytes: 0 })
  await applyAll(state, operation.grant(first), operation.grant(second))
  await applyAll(state, ...before.map(([key, lease]) => operation.put(key, 'v', lease)))
  return state
}

test.each([
  ['in key order', {}, before],
  ['of one key', { rangeEnd: bytes('') }, before.slice(0, 1)],
  ['with a limit', { limit: 3 }, before.slice(0, 3)],
  ['in reverse', { sortOrder: SortOrder.DESCEND }, before.toReversed()],
  ['with a filter', { minModRevision: 3 }, before.slice(1)],
  ['sorted by revision', { sortTarget: SortTarget.MOD }, before],
  ['sorted by value', { sortTarget: SortTarget.VALUE }, before],
])('a keys-only range %s has the leases of its revision', async (_, fields, expected) => {
  const state = await leasedState()
  const { revision } = state
  expect(shown((await state.range(keysOnly(fields))).keyValues)).toEqual(expected)
  await applyAll(state, ...changes)
  expect(shown((await state.range(keysOnly({ ...fields, revision }))).keyValues)).toEqual(expected)
})

test('a keys-only list of the current revision reads no rows', async () => {
  const engine = new MemoryEngine()
  const state = await leasedState(engine)
  const reads = [vi.spyOn(engine, 'get'), vi.spyOn(engine, 'view')]
  expect(shown((await state.range(keysOnly())).keyValues)).toEqual(before)
  for (const read of reads) expect(read).not.toHaveBeenCalled()
})

test('a keys-only list of an earlier revision reads rows only for keys that were deleted since', async () => {
  const engine = new MemoryEngine()
  const state = await KeyValueState.open(engine, { rowCacheBytes: 0 })
  const put = (keys) => applyAll(state, ...[...keys].map((key) => operation.put(key, 'v', 0n)))
  await put('aabccdde')
  const { revision } = state
  const expected = (await state.range(keysOnly())).keyValues.map(({ encoded }) => encoded)
  await applyAll(state, ...[...'cde'].map((key) => operation.deleteRange(key, '')))
  await put('abde')
  const get = vi.spyOn(engine, 'get')
  const { keyValues } = await state.range(keysOnly({ revision }))
  expect(keyValues.map(({ encoded }) => encoded)).toEqual(expected)
  // The index knows that the first version of `e` is its own creation.
  expect(get).toHaveBeenCalledTimes(2)
})

test('a keys-only range does not see the leases of uncommitted writes', async () => {
  const state = await leasedState()
  for (const [at, change] of changes.entries()) await state.apply(7 + at, 1, change)
  expect(shown((await state.range(keysOnly())).keyValues)).toEqual(before)
})

test('a keys-only stream keeps the leases of its revision while they change', async () => {
  const state = await leasedState()
  const pieces = state.rangePieces(keysOnly())
  const start = await pieces.next({ maxKeys: 1, maxBytes: 1000 })
  await applyAll(state, ...changes)
  const rest = await pieces.next({ maxKeys: 10, maxBytes: 1000 })
  pieces.close()
  expect(shown([...start.keyValues, ...rest.keyValues])).toEqual(before)
})

test('a keys-only range in a transaction sees the leases of the writes before it', async () => {
  const state = await leasedState()
  const read = RequestOp.create({ requestRange: keysOnly({ limit: 1 }) })
  const write = RequestOp.create({ requestPut: operation.put('a', 'v', second).put })
  const txn = TxnRequest.create({ success: [read, write, read] })
  const outcome = await applyAll(state, Command.create({ txn }))
  const kvs = outcome.response.responses.flatMap(({ responseRange }) => responseRange?.kvs ?? [])
  expect(kvs.map(({ lease }) => lease)).toEqual([first, second])
})
