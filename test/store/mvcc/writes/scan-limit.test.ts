import { describe, expect, test, vi } from 'vitest'
import { MemoryEngine } from '../../../../src/store/engine/index.js'
import { KeyValueState } from '../../../../src/store/mvcc/index.js'
import { ByteLimit } from '../../../../src/store/mvcc/reads/byte-budget.js'
import {
  Command,
  CommandHeader,
  Compare,
  CompareTarget,
  RangeRequest,
  type RequestOp,
  rangeOp,
  SortOrder,
  SortTarget,
  TxnRequest,
} from '../../../../src/wire/index.js'
import { bytes, deleteOp, putOp, txnOp } from '../../../support/requests.js'
import { applyAll } from '../apply-commands.js'
import { operation } from '../state-harness.js'

const mebibyte = 1024 * 1024
const small = { key: bytes('s/'), rangeEnd: bytes('s0') }
const large = { key: bytes('large') }
const header = CommandHeader.create({ limitsScan: true, requiredVersion: '0.11.0' })
const newest = { sortTarget: SortTarget.MOD, sortOrder: SortOrder.DESCEND, limit: 1 }
const byValue = { ...newest, sortTarget: SortTarget.VALUE }

const times = <Item>(count: number, item: Item): Item[] => new Array(count).fill(item)
const puts = (prefix: string, count: number, value = 'v'): RequestOp[] =>
  Array.from({ length: count }, (_, at) => putOp(`${prefix}${at}`, value))
const reads = (count: number, request: Partial<RangeRequest>): RequestOp =>
  txnOp({ success: times(count, rangeOp(request)) })
const compares = (count: number, compare: Partial<Compare>): RequestOp =>
  txnOp({ compare: times(count, Compare.create(compare)) })
const unlimited = (...success: RequestOp[]): Command =>
  Command.create({ txn: TxnRequest.create({ success }) })
const limited = (...success: RequestOp[]): Command =>
  Command.create({ header, txn: TxnRequest.create({ success }) })
/** Counts towards the limit, but takes no time. */
const untaken = (...failure: RequestOp[]): RequestOp => txnOp({ failure })

/** Revision 2 has 2,000 small keys, and one that takes a mebibyte. */
async function filled() {
  const pause = vi.fn(async () => {})
  const state = await KeyValueState.open(new MemoryEngine(), { pause })
  await applyAll(state, unlimited(...puts('s/', 2000), putOp('large', 'v'.repeat(mebibyte - 5))))
  pause.mockClear()
  return { state, pause }
}

async function codeOf(state: KeyValueState, command: Command): Promise<unknown> {
  const outcome = await applyAll(state, command)
  return outcome?.response instanceof Error ? outcome.response.code : 'applied'
}

describe('the scan limit of 0.11.0', () => {
  const value = { target: CompareTarget.VALUE }
  test.each<[string, number, (count: number) => RequestOp]>([
    ['range compares', 2500, (count) => compares(count, small)],
    ['range compares of values', 250, (count) => compares(count, { ...small, ...value })],
    ['compares of a large value', 512, (count) => compares(count, { ...large, ...value })],
    ['sorted reads', 2500, (count) => reads(count, { ...small, ...newest })],
    ['filtered reads', 2500, (count) => reads(count, { ...small, minModRevision: 9, limit: 1 })],
    ['reads sorted by value', 250, (count) => reads(count, { ...small, ...byValue })],
    ['sorted past reads', 250, (count) => reads(count, { ...small, ...newest, revision: 2 })],
    ['past counts', 2500, (count) => reads(count, { ...small, countOnly: true, revision: 2 })],
    ['whole ranges', 250, (count) => reads(count, small)],
    ['reads that drop a large value', 512, (count) => reads(count, { ...large, keysOnly: true })],
    [
      'past ranges that drop a large value',
      512,
      (count) =>
        reads(count, { ...large, rangeEnd: bytes('z'), keysOnly: true, limit: 1, revision: 2 }),
    ],
  ])('permits %s up to %i times, and changes nothing beyond', async (_what, count, scans) => {
    const { state } = await filled()
    expect(await codeOf(state, limited(putOp('a', ''), scans(count + 1)))).toBe('scan-too-large')
    expect([state.revision, state.keyCount]).toEqual([2, 2001])
    expect(await codeOf(state, limited(putOp('a', ''), untaken(scans(count))))).toBe('applied')
  })

  test.each([
    ['a count', rangeOp({ ...small, countOnly: true })],
    ['a page', rangeOp({ ...small, limit: 1 })],
    ['a deletion', deleteOp('s/', 's0')],
  ])('charges %s a hundredth of its keys', async (_what, cheap) => {
    const { state } = await filled()
    const withCheap = (count: number) =>
      limited(untaken(compares(2499, small), ...times(count, cheap)))
    expect(await codeOf(state, withCheap(100))).toBe('applied')
    expect(await codeOf(state, withCheap(101))).toBe('scan-too-large')
  })

  test('counts the keys that the transaction puts in a range, and no others', async () => {
    const { state } = await filled()
    const scans = reads(251, { key: bytes('t/'), rangeEnd: bytes('t0') })
    expect(await codeOf(state, limited(...puts('t/', 2000), scans))).toBe('scan-too-large')
    expect(await codeOf(state, limited(...puts('u/', 2000), scans))).toBe('applied')
    const ownValue = [
      putOp('v', 'v'.repeat(mebibyte)),
      reads(512, { key: bytes('v'), keysOnly: true }),
    ]
    expect(await codeOf(state, limited(...ownValue))).toBe('scan-too-large')
  })

  test.each([false, true])(
    'counts the same keys after a compaction (swept: %s)',
    async (sweeps) => {
      const { state } = await filled()
      const past = (count: number) =>
        limited(untaken(reads(count, { ...small, countOnly: true, revision: 3 })))
      // 1,111 keys are deleted at revision 3, and 111 of the other 889 later, which count 16 times.
      const deletions = [operation.deleteRange('s/1', 's/2'), operation.deleteRange('s/2', 's/3')]
      await applyAll(state, ...deletions, operation.put('a', '', 0n))
      expect(await codeOf(state, past(1957))).toBe('applied')
      expect(await codeOf(state, past(1958))).toBe('scan-too-large')
      await applyAll(state, operation.compact(5))
      while (sweeps && state.canSweep) state.sweep(1000)
      expect(state.freedDeletions).toBe(sweeps ? 1222 : 0)
      expect(await codeOf(state, limited(untaken(compares(6426, small))))).toBe('applied')
      expect(await codeOf(state, limited(untaken(compares(6427, small))))).toBe('scan-too-large')
    },
  )

  test('does not apply to an entry of 0.10.0', async () => {
    const { state } = await filled()
    // Puts "a", and has 251 reads of s/ in its other branch.
    const entry = `22cb17120512030a0161${'1a0a0a080a02732f12027330'.repeat(251)}`
    const command = Command.decode(Buffer.from(entry, 'hex'))
    expect(await codeOf(state, Command.create({ ...command, header }))).toBe('scan-too-large')
    expect(await codeOf(state, command)).toBe('applied')
    expect(state.revision).toBe(3)
  })
})

describe('the scan limit', () => {
  const current = CommandHeader.create({ limitsCost: true, requiredVersion: '0.12.0' })
  const checked = (txn: Partial<TxnRequest>) =>
    Command.create({ header: current, txn: TxnRequest.create(txn) })
  const withPut = (...scans: RequestOp[]) =>
    checked({ success: [putOp('a', ''), untaken(...scans)] })
  const value = { target: CompareTarget.VALUE }
  const past = { ...small, revision: 2 }

  test.each<[string, number, (count: number) => RequestOp]>([
    ['range compares', 2500, (count) => compares(count, small)],
    ['range compares of values', 250, (count) => compares(count, { ...small, ...value })],
    ['sorted reads', 2500, (count) => reads(count, { ...small, ...newest })],
    ['reads sorted by value', 250, (count) => reads(count, { ...small, ...byValue })],
    ['whole ranges', 250, (count) => reads(count, small)],
    ['whole past ranges', 250, (count) => reads(count, past)],
    ['filters that pass every key', 250, (count) => reads(count, { ...small, minModRevision: 1 })],
    ['reads that drop a large value', 512, (count) => reads(count, { ...large, keysOnly: true })],
  ])('permits %s up to %i times', async (_what, count, scans) => {
    const { state } = await filled()
    expect(await codeOf(state, withPut(scans(count + 1)))).toBe('scan-too-large')
    expect(await codeOf(state, withPut(scans(count)))).toBe('applied')
  })

  test.each<[string, Partial<TxnRequest>]>([
    ['past reads of few keys', { success: [reads(20, { ...past, key: bytes('s/999') })] }],
    ['past counts', { success: [untaken(reads(200, { ...past, countOnly: true }))] }],
    ['sorted past reads', { success: [untaken(reads(251, { ...past, ...newest }))] }],
    [
      'filters that pass no key',
      { success: [untaken(reads(251, { ...small, minModRevision: 9 }))] },
    ],
    [
      'branches that each fit',
      { success: [untaken(reads(200, small))], failure: [reads(200, small)] },
    ],
  ])('permits %s, which 0.11.0 rejects', async (_what, txn) => {
    const { state } = await filled()
    await applyAll(
      state,
      unlimited(...puts('s/job/', 2000)),
      operation.deleteRange('s/job/', 's/job0'),
    )
    expect(await codeOf(state, Command.create({ ...checked(txn), header }))).toBe('scan-too-large')
    expect(await codeOf(state, checked(txn))).toBe('applied')
  })

  test('counts the previous versions that a past read needs, also those that it makes itself', async () => {
    const { state } = await filled()
    const scans = untaken(reads(251, { ...past, ...newest }))
    const deleting = checked({ success: [deleteOp('s/', 's0'), scans] })
    expect(await codeOf(state, deleting)).toBe('scan-too-large')
    await applyAll(state, operation.deleteRange('s/', 's0'))
    expect(await codeOf(state, withPut(scans))).toBe('scan-too-large')
  })

  test.each([false, true])('counts only readable deletions (swept: %s)', async (sweeps) => {
    const { state } = await filled()
    // Before revision 5, 1,111 deletions are compacted and 111 are not. Then 778 keys change.
    await applyAll(state, operation.deleteRange('s/1', 's/2'), operation.put('a', '', 0n))
    await applyAll(state, operation.deleteRange('s/2', 's/3'), operation.deleteRange('s/', 's0'))
    await applyAll(state, operation.compact(4))
    while (sweeps && state.canSweep) state.sweep(1000)
    const counts = (count: number) =>
      withPut(reads(count, { ...small, countOnly: true, revision: 5 }))
    expect(await codeOf(state, counts(5624))).toBe('applied')
    expect(await codeOf(state, counts(5625))).toBe('scan-too-large')
  })
})

describe('a transaction', () => {
  test('does not walk the deleted keys of a range again', async () => {
    const { state, pause } = await filled()
    const kept = Array.from({ length: 50 }, (_, at) => `t/${at}00`)
    await applyAll(state, unlimited(...puts('t/', 5000)), operation.deleteRange('t/', 't0'))
    await applyAll(state, unlimited(...kept.map((key) => putOp(key, ''))))
    pause.mockClear()
    const last = rangeOp({ key: bytes('t/'), rangeEnd: bytes('t0'), sortOrder: SortOrder.DESCEND })
    const outcome = await applyAll(state, unlimited(last, deleteOp('t/', 't0'), last))
    expect(outcome?.response).toMatchObject({
      responses: [
        { responseRange: { count: 50 } },
        { responseDeleteRange: { deleted: 50 } },
        { responseRange: { count: 0 } },
      ],
    })
    expect(pause).not.toHaveBeenCalled()
  })

  test.each([
    [
      'compares',
      { compare: times(32, Compare.create({ ...large, target: CompareTarget.VALUE, result: 1 })) },
    ],
    ['reads', { success: times(32, rangeOp({ ...large, keysOnly: true })) }],
  ])('that only reads yields between %s of a large value', async (_what, txn) => {
    const { state, pause } = await filled()
    await state.readTxn(TxnRequest.create(txn))
    expect(pause).toHaveBeenCalledTimes(8)
  })

  const all = { key: Buffer.of(0), rangeEnd: Buffer.of(0) }
  test.each([
    ['sorted', { ...newest, sortTarget: SortTarget.CREATE, key: bytes('a'), rangeEnd: bytes('m') }],
    ['filtered', { minModRevision: 3, key: bytes('a'), rangeEnd: bytes('m') }],
    [
      'sorted by value',
      { ...byValue, sortOrder: SortOrder.ASCEND, key: bytes('a'), rangeEnd: bytes('m') },
    ],
  ])('has a small response if its %s reads scan much and return little', async (_what, read) => {
    const { state } = await filled()
    const outcome = await applyAll(state, limited(putOp('a', ''), ...times(300, rangeOp(read))))
    expect(outcome?.response).toHaveProperty('responses.300.responseRange.kvs.0.key', bytes('a'))
  })

  test('that only reads reuses the memory of its scans', async () => {
    const { state } = await filled()
    const compare = times(10, Compare.create({ ...all, target: CompareTarget.VALUE, result: 1 }))
    const success = times(10, rangeOp({ ...all, ...byValue, keysOnly: true }))
    const share = new ByteLimit(4 * mebibyte)
    const response = await state.readTxn(TxnRequest.create({ compare, success }), share)
    expect(response.succeeded).toBe(true)
    expect(share.sizeBytes).toBeGreaterThan(mebibyte)
  })

  test('is charged for every value that a sort returns', async () => {
    const { state } = await filled()
    const success = times(10, rangeOp({ ...all, ...byValue }))
    const share = new ByteLimit(100 * mebibyte)
    await state.readTxn(TxnRequest.create({ success }), share)
    expect(share.sizeBytes).toBeGreaterThan(10 * mebibyte)
  })

  test('that changes nothing is not told that its write was done', async () => {
    const { state } = await filled()
    const outcome = await applyAll(state, unlimited(untaken(putOp('a', '')), reads(257, large)))
    expect(outcome?.response).toMatchObject({
      code: 'scan-too-large',
      message: expect.stringContaining('return more than a response can hold'),
    })
  })
})

test.each([SortTarget.KEY, SortTarget.MOD, SortTarget.VALUE])(
  'a limit keeps the first keys of sort target %i across chunks',
  async (sortTarget) => {
    const state = await KeyValueState.open(new MemoryEngine(), { keysPerTurn: 3 })
    for (let at = 0; at < 40; at++)
      await applyAll(state, unlimited(...puts(`s/${(at * 7) % 40}/`, 2, `${at % 5}`)))
    for (const sortOrder of [SortOrder.ASCEND, SortOrder.DESCEND]) {
      const request = { ...small, sortTarget, sortOrder, minModRevision: 5 }
      const whole = await state.range(RangeRequest.create(request))
      const page = await state.range(RangeRequest.create({ ...request, limit: 5 }))
      expect([whole.keyValues.length, whole.more, page.more, page.count]).toEqual([
        74,
        false,
        true,
        80,
      ])
      expect(page.keyValues.map(({ key }) => key)).toEqual(
        whole.keyValues.slice(0, 5).map(({ key }) => key),
      )
    }
  },
)
