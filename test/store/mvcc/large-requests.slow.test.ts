import { describe, expect, test, vi } from 'vitest'
import { MemoryEngine } from '../../../src/store/engine/index.js'
import { KeySet, KeyValueState } from '../../../src/store/mvcc/index.js'
import { ByteLimit } from '../../../src/store/mvcc/reads/byte-budget.js'
import {
  Command,
  Compare,
  CompareTarget,
  PutRequest,
  RangeRequest,
  RequestOp,
  TxnRequest,
} from '../../../src/wire/index.js'
import { deleteOp, putOp, rangeOp } from '../../support/requests.js'
import { applyAll } from './apply-commands.js'
import { operation } from './state-harness.js'

const mebibyte = 1024 * 1024
const everything = { key: Buffer.of(0), rangeEnd: Buffer.of(0) }

/** A state with keys k0, k1 and so on, each of which holds a mebibyte. */
async function withLargeValues(count: number) {
  const engine = new MemoryEngine()
  const pause = vi.fn(async () => {})
  const state = await KeyValueState.open(engine, { pause })
  const value = 'v'.repeat(mebibyte)
  for (let at = 0; at < count; at++) await applyAll(state, operation.put(`k${at}`, value, 0n))
  return { state, pause, view: vi.spyOn(engine, 'view') }
}

describe('a range', () => {
  test('reads no rows beyond its memory budget', async () => {
    const { state, view } = await withLargeValues(3)
    const share = new ByteLimit(mebibyte)
    expect(() => state.range(RangeRequest.create(everything), share)).toThrow('too many requests')
    expect(view).not.toHaveBeenCalled()
  })

  test('at an old revision is charged for the old value sizes', async () => {
    const { state } = await withLargeValues(1)
    const request = RangeRequest.create({ ...everything, revision: 2 })
    const [then, now] = [new ByteLimit(2 * mebibyte), new ByteLimit(2 * mebibyte)]
    await state.range(request, then)
    await applyAll(state, operation.deleteRange('k0', ''))
    await state.range(request, now)
    expect(now.sizeBytes).toBe(then.sizeBytes)
  })

  test('of a few large values yields', async () => {
    const { state, pause } = await withLargeValues(9)
    expect((await state.range(RangeRequest.create(everything))).keyValues).toHaveLength(9)
    expect(pause).toHaveBeenCalledTimes(2)
  })

  test('of long keys without values is streamed in small chunks', async () => {
    const state = await KeyValueState.open(new MemoryEngine())
    await applyAll(state, ...[...'abc'].map((each) => operation.put(each.repeat(400), '', 0n)))
    const request = RangeRequest.create({ ...everything, keysOnly: true })
    const size = { maxKeys: 10, maxBytes: 1000 }
    const pieces = state.rangePieces(request, new ByteLimit(mebibyte))
    expect((await pieces.next(size))?.keyValues).toHaveLength(2)
    expect((await pieces.next(size))?.end).toEqual({ more: false, count: 3 })
  })
})

describe('a transaction', () => {
  const txnOf = (success: RequestOp[]) => Command.create({ txn: TxnRequest.create({ success }) })

  test('of many operations yields without exposing partial results', async () => {
    const { state, pause } = await withLargeValues(0)
    const seen: number[] = []
    pause.mockImplementation(async () => {
      seen.push((await state.range(RangeRequest.create({ key: Buffer.from('0') }))).count)
    })
    await applyAll(state, txnOf(Array.from({ length: 4000 }, (_, at) => putOp(`${at}`, 'v'))))
    expect([seen, state.keyCount]).toEqual([[0, 0, 0], 4000])
  })

  test('whose response is too large is applied and reports the error', async () => {
    const { state } = await withLargeValues(1)
    const outcome = await applyAll(
      state,
      txnOf([...new Array(300).fill(rangeOp('k0')), putOp('a', 'v')]),
    )
    expect(outcome?.response).toHaveProperty('code', 'response-too-large')
    expect(outcome?.events).toHaveLength(1)
    expect(state.keyCount).toBe(2)
  })

  test('counts previous values towards the size of its response', async () => {
    const { state } = await withLargeValues(1)
    const requestPut = PutRequest.create({ key: Buffer.from('k0'), prevKv: true })
    const operations = [...new Array(255).fill(rangeOp('k0')), RequestOp.create({ requestPut })]
    const outcome = await applyAll(state, txnOf(operations))
    expect(outcome?.response).toHaveProperty('code', 'response-too-large')
  })

  test('of many ranges yields', async () => {
    const { state, pause } = await withLargeValues(0)
    await applyAll(state, txnOf(new Array(16).fill(deleteOp('a', 'b'))))
    expect(pause).toHaveBeenCalledTimes(2)
  })

  test('skips ranges on a member where no caller is waiting', async () => {
    const { state } = await withLargeValues(1)
    const outcome = await state.apply(2, 1, txnOf([rangeOp('k0'), putOp('a', 'v')]), false)
    expect(outcome?.response).toHaveProperty('responses.0.responseRange.kvs.length', 0)
    expect(state.keyCount).toBe(2)
  })

  test('affects the keys that it changes, and those between the keys of one deletion', async () => {
    const { state } = await withLargeValues(0)
    await applyAll(state, txnOf([...'bdfkm'].map((key) => putOp(key, ''))))
    const operations = [putOp('x', ''), deleteOp('a', 'h'), putOp('i', ''), deleteOp('j', 'l')]
    const affected = (await applyAll(state, txnOf(operations)))?.affectedKeys
    expect([...'abcdefghijklmxy'].filter((key) => affected?.has(key)).join('')).toBe('bcdefikx')
  })

  test('compares large values in chunks and stops at the first mismatch', async () => {
    const { state } = await withLargeValues(9)
    const value = Buffer.alloc(mebibyte, 'v')
    const compare = [Compare.create({ ...everything, target: CompareTarget.VALUE, value })]
    const holds = async (maxBytes: number) =>
      (await state.readTxn(TxnRequest.create({ compare }), new ByteLimit(maxBytes))).succeeded
    expect(await holds(10 * mebibyte)).toBe(true)
    await applyAll(state, operation.put('k8', 'other', 0n))
    expect(await holds(10 * mebibyte)).toBe(false)
    await applyAll(state, operation.put('k0', 'other', 0n))
    expect(await holds(5 * mebibyte)).toBe(false)
  })
})

test('a history read loads only the requested previous values and counts their size', async () => {
  const { state } = await withLargeValues(3)
  await applyAll(state, ...['k0', 'k1', 'k2'].map((key) => operation.deleteRange(key, '')))
  const previousOf = new KeySet([{ start: 'k1', end: undefined }])
  const { batches, nextRevision } = await state.read(5, 7, {
    previousOf,
    maxRows: 10,
    maxBytes: mebibyte,
  })
  expect(batches.map(({ events }) => events[0]?.prevKv?.valueBytes)).toEqual([undefined, mebibyte])
  expect(nextRevision).toBe(7)
})

test('revoking a lease affects the range from its first to its last key', async () => {
  const { state } = await withLargeValues(0)
  const puts = [...'ebd'].map((key) => operation.put(key, '', 1n))
  const outcome = await applyAll(state, operation.grant(1n), ...puts, operation.revoke(1n))
  expect([...'abcdef'].filter((key) => outcome?.affectedKeys.has(key)).join('')).toBe('bcde')
})
