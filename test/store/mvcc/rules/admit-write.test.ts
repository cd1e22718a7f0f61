import { describe, expect, test } from 'vitest'
import type { Attempt } from '../../../../src/store/mvcc/index.js'
import {
  AlarmAction,
  AlarmRequest,
  AlarmType,
  Command,
  CommandHeader,
  Compare,
  CompareTarget,
  PutRequest,
  QuotaMargin,
  RequestOp,
  RollbackRequest,
  SetQuota,
  TxnRequest,
} from '../../../../src/wire/index.js'
import { applyAll } from '../apply-commands.js'
import { bytes, operation } from '../state-harness.js'
import {
  approved,
  changeRule,
  openState,
  put,
  resultOf,
  setQuota,
  setSchema,
  shopState,
  usedBytes,
} from './rule-commands.js'

const rollback = RollbackRequest.create({
  key: bytes('s'),
  rangeEnd: bytes('t'),
  targetRevision: 2,
})

describe('a schema', () => {
  test.each<[string, Command]>([
    ['a put', put('shop/a', 'new')],
    ['a lease on a setting', put('shop/a', 'v', 5n)],
    ['a deletion', operation.deleteRange('shop/a', '')],
    ['a deletion of all keys', operation.deleteRange('\0', '\0')],
    ['a transaction', operation.txn([{ kind: 'put', key: 'shop/c', value: '' }])],
    ['a rollback', Command.create({ rollbackWithoutRollouts: rollback })],
    ['a rollback of an earlier release', Command.create({ rollback })],
  ])('rejects %s unless it is approved', async (_name, command) => {
    const state = await shopState()
    expect(await resultOf(state, command)).toBe('schema-conflict')
    expect(state.revision).toBe(3)
    expect(await resultOf(state, await approved(state, command))).toBe('ok')
    expect(state.revision).toBe(4)
  })

  test('needs no approval for writes that change no setting, and they void none', async () => {
    const state = await shopState()
    const waiting = await approved(state, put('shop/a', 'new'))
    const record = 'shop/.rollout/0123456789abcdef/record'
    for (const command of [
      put('shop/b', 'v'),
      put('shop0'),
      put('shop/lock', 'v', 5n),
      put(record),
      operation.deleteRange('shop/.', 'shop/a'),
      operation.revoke(5n),
      waiting,
    ]) {
      expect(await resultOf(state, command)).toBe('ok')
    }
    expect(state.revision).toBe(10)
  })

  test('accepts only the first of two racing writes, and reports both attempts', async () => {
    const state = await shopState()
    const attempts: Attempt[] = []
    state.rules.onAttempt((attempt) => attempts.push(attempt))
    const first = await approved(state, put('shop/a', '1'))
    const second = await approved(state, put('shop/b', '2'))
    // They are in one batch.
    await state.apply(state.appliedIndex + 1, 1, first)
    const outcome = await state.apply(state.appliedIndex + 2, 1, second)
    expect(outcome?.response).toMatchObject({ code: 'schema-conflict' })
    expect(attempts).toEqual([
      { memberId: 7n, prefixes: ['shop/'], isConflict: false },
      { memberId: 7n, prefixes: ['shop/'], isConflict: true },
    ])
  })

  test('voids an approval when it is replaced, or an enclosing one is added', async () => {
    const state = await shopState()
    await applyAll(state, await setSchema(state, 'shop/x/'))
    await applyAll(state, changeRule('shop/', { removeSchema: true }))
    for (const prefix of ['shop/x/', 'shop/']) {
      const waiting = await approved(state, put('shop/x/a'))
      await applyAll(state, await setSchema(state, prefix, 'false'))
      expect(await resultOf(state, waiting)).toBe('schema-conflict')
    }
  })

  test('voids an approval if settings changed while it was removed', async () => {
    const state = await shopState()
    const waiting = await approved(state, put('shop/a', 'new'))
    await applyAll(state, changeRule('shop/', { removeSchema: true }), put('shop/b', 'new'))
    await applyAll(state, await setSchema(state, 'shop/'))
    expect(await resultOf(state, waiting)).toBe('schema-conflict')
  })

  test('voids the approval of a transaction that takes another branch', async () => {
    const state = await shopState()
    const branch = (value: string) => [RequestOp.create({ requestPut: put('shop/a', value).put })]
    const compare = [Compare.create({ key: bytes('other'), target: CompareTarget.VERSION })]
    const txn = TxnRequest.create({ compare, success: branch('1'), failure: branch('2') })
    const waiting = await approved(state, Command.create({ txn }))
    await applyAll(state, put('other'))
    expect(await resultOf(state, waiting)).toBe('schema-conflict')
  })

  test('applies to a key that loses its lease', async () => {
    const state = await shopState()
    await applyAll(state, put('shop/lock', 'v', 5n))
    const keep = (ignored: Partial<PutRequest>) =>
      Command.create({ put: PutRequest.create({ key: bytes('shop/lock'), ...ignored }) })
    expect(await resultOf(state, keep({ ignoreLease: true }))).toBe('ok')
    expect(await resultOf(state, keep({ ignoreValue: true }))).toBe('schema-conflict')
  })

  test('does not hide the CORRUPT alarm', async () => {
    const state = await shopState()
    const alarm = { action: AlarmAction.ACTIVATE, alarm: AlarmType.CORRUPT, memberId: 1n }
    await applyAll(state, Command.create({ alarm: AlarmRequest.create(alarm) }))
    expect(await resultOf(state, put('shop/a', 'new'))).toBe('cluster-corrupt')
  })
})

describe('a byte quota', () => {
  /** It costs 1,024 bytes. */
  const write = put('data/a', 'x'.repeat(762))

  test('counts overwrites until they are compacted, and rejects only growth under it', async () => {
    const state = await openState()
    await applyAll(state, write, setQuota('data/', 2048))
    expect(await resultOf(state, write)).toBe('ok')
    expect((await applyAll(state, write))?.response).toMatchObject({
      code: 'prefix-quota-exceeded',
      message:
        'the quota of "data/" is exceeded: the write does not fit beside its values and history (metastore quota list); root or the owner of a wider prefix can raise the quota (metastore quota set PREFIX --bytes SIZE), or root can delete keys and compact (metastore compact now), which removes the history of every prefix, so undo or roll back first',
    })
    expect(await resultOf(state, put('data0'))).toBe('ok')
    await applyAll(state, setQuota('data/', 1024))
    expect(await resultOf(state, operation.deleteRange('data/a', ''))).toBe('ok')
    expect(state.rules.knownBytes('data/')).toBe(2048)
    await applyAll(state, operation.compact(state.revision))
    expect(state.rules.knownBytes('data/')).toBeUndefined()
    expect(await resultOf(state, write)).toBe('ok')
    expect(await resultOf(state, write)).toBe('prefix-quota-exceeded')
  })

  test.each([
    [1000, 'ROLLOUT', 128 * 1024],
    [1000, 'UNDO', 256 * 1024],
    [3_000_000, 'ROLLOUT', 150_000],
    [3_000_000, 'UNDO', 300_000],
  ] as const)('of %i has a margin for %s of %i', async (limit, kind, margin) => {
    const state = await openState()
    const header = CommandHeader.create({ quotaMargin: QuotaMargin[kind] })
    const costing = (cost: number) => ({ ...put('data/a', 'x'.repeat(cost - 262)), header })
    await applyAll(state, setQuota('data/', limit))
    expect(await resultOf(state, costing(limit + margin + 1))).toBe('prefix-quota-exceeded')
    expect(await resultOf(state, costing(limit + margin))).toBe('ok')
    expect(await resultOf(state, costing(262))).toBe('prefix-quota-exceeded')
  })

  test('applies together with those that enclose it', async () => {
    const state = await openState()
    await applyAll(state, setQuota('d', 1500), setQuota('data/', 5000), write)
    expect((await applyAll(state, write))?.response).toMatchObject({
      message: expect.stringContaining('the quota of "d" is exceeded'),
    })
  })

  test("rejects a write before the store's quota can raise an alarm", async () => {
    const state = await openState()
    const storeQuota = Command.create({ setQuota: SetQuota.create({ bytes: 1000, memberId: 1n }) })
    await applyAll(state, storeQuota, setQuota('data/', 500))
    expect(await resultOf(state, write)).toBe('prefix-quota-exceeded')
    expect(state.alarms.all).toEqual([])
    await applyAll(state, setQuota('data/', 5000))
    expect(await resultOf(state, write)).toBe('no-space')
    expect(state.rules.knownBytes('data/')).toBe(0)
  })

  test('counts again after it limited only the write rate', async () => {
    const state = await openState()
    await applyAll(state, setQuota('data/', 2048), write, setQuota('data/', 0, 10), write)
    await applyAll(state, setQuota('data/', 2048))
    expect(await resultOf(state, write)).toBe('prefix-quota-exceeded')
  })

  test('is counted at one revision while later writes, a compaction and a sweep run', async () => {
    const state = await openState()
    const keys = ['data/a', 'data/b', 'data/c', 'data/d']
    const overwrite = () => applyAll(state, ...keys.map((key) => put(key)))
    for (let round = 0; round < 20; round++) await overwrite()
    const count = usedBytes(state, 'data/')
    const deletion = operation.deleteRange('data/c', '')
    for (const command of [put('data/b'), deletion, put('data/e'), operation.compact(84)]) {
      state.apply(state.appliedIndex + 1, 1, command)
      state.commit()
    }
    state.sweep(1000)
    expect(await count).toBe(80 * 263)
    expect(await usedBytes(state, 'data/')).toBe(4 * 263)
  })
})
