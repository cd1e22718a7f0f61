import { describe, expect, test, vi } from 'vitest'
import { ByteBudget } from '../../src/base/byte-budget.js'
import { MemoryEngine } from '../../src/engine/index.js'
import { KeyValueState } from '../../src/mvcc/index.js'
import { Command, RangeRequest, type RequestOp, TxnRequest } from '../../src/wire/index.js'
import { putOp } from '../support/requests.js'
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
  test('reads no rows for which there is no memory', async () => {
    const { state, view } = await withLargeValues(3)
    const share = new ByteBudget(mebibyte).share()
    expect(() => state.range(RangeRequest.create(everything), share)).toThrow('too many requests')
    expect(view).not.toHaveBeenCalled()
  })

  test('of a few large values lets other work go on', async () => {
    const { state, pause } = await withLargeValues(9)
    expect((await state.range(RangeRequest.create(everything))).keyValues).toHaveLength(9)
    expect(pause).toHaveBeenCalledTimes(2)
  })

  test('of long keys without values comes in small pieces', async () => {
    const state = await KeyValueState.open(new MemoryEngine())
    await applyAll(state, ...[...'abc'].map((each) => operation.put(each.repeat(400), '', 0n)))
    const request = RangeRequest.create({ ...everything, keysOnly: true })
    const size = { maxKeys: 10, maxBytes: 1000 }
    const pieces = state.rangePieces(request, size, new ByteBudget(0).share())
    expect((await pieces.next())?.keyValues).toHaveLength(2)
    expect((await pieces.next())?.end).toEqual({ more: false, count: 3 })
  })
})

describe('a transaction', () => {
  const txnOf = (success: RequestOp[]) => Command.create({ txn: TxnRequest.create({ success }) })

  test('of many operations lets other work go on, which sees none of it', async () => {
    const { state, pause } = await withLargeValues(0)
    const seen: number[] = []
    pause.mockImplementation(async () => {
      seen.push((await state.range(RangeRequest.create(everything))).count)
    })
    await applyAll(state, txnOf(Array.from({ length: 1000 }, (_, at) => putOp(`${at}`, 'v'))))
    expect([seen, state.keyCount]).toEqual([[0, 0, 0], 1000])
  })
})
