import { expect, test } from 'vitest'
import { encodeReport } from '../../../src/settings/fleet/instance-report.js'
import { ImportKeysRequest, KeyChange, putOp } from '../../../src/wire/index.js'
import { bytes, rejection } from '../../support/requests.js'
import { enableAuthFor, put, setQuota, setSchema, startWithRules } from '../rules/rules-cluster.js'

const key = bytes('shop/settings/discount')
const record = bytes('shop/live/.rollout/0123456789abcdef/record')
const report = {
  key: bytes('shop/live/a'),
  value: bytes(encodeReport({ host: 'a', pid: 1, prefixes: ['shop/settings/'] })),
}
const reportPrefix = bytes('shop/live/')

/** `key` was 5 at revision 2, and is 95 since revision 3. Not a byte is left in the quota. */
async function startFull(members = 1, version?: string, hasSchema = true) {
  const started = await startWithRules(members, {}, version)
  const { cluster, wait } = started
  const store = cluster.store(1n)
  for (const value of ['5', '95']) await wait(put(store, `${key}`, value))
  if (hasSchema) await wait(setSchema(store, 'shop/settings/', {}))
  await wait(setQuota(store, 'shop/', { bytes: 2 * (256 + key.length) + 3 }))
  const { id: lease } = await wait(store.leaseGrant({ ttl: 600 }))
  const importing = (isUndo: boolean, change: Partial<KeyChange>) =>
    store.imports.apply(ImportKeysRequest.create({ changes: [KeyChange.create(change)], isUndo }))
  const writes = {
    rollback: () => store.history.rollback({ key, targetRevision: 2 }),
    undo: () => importing(true, { key, value: bytes('5'), modRevision: 3 }),
    state: () => store.txn({ success: [putOp({ key: record })] }),
    report: () => store.put({ ...report, lease }),
  }
  const fullPrefixes = async () =>
    (await wait(store.rules.list({ reportPrefix }))).fullPrefixes.map(String)
  return { ...started, store, lease, importing, writes, fullPrefixes }
}

test.each(['rollback', 'undo', 'state', 'report'] as const)(
  '%s passes a full quota',
  async (kind) => {
    await using started = await startFull()
    const { store, wait, writes, fullPrefixes } = started
    await wait<unknown>(writes[kind]())
    expect((await wait(store.range({ key }))).header.revision).toBe(4)
    expect(await fullPrefixes()).toEqual([])
  },
)

test('other writes get no margin, and only its use rules out a downgrade', async () => {
  // Setting a schema rules it out too.
  await using started = await startFull(1, undefined, false)
  const { store, wait, lease, importing, writes, required } = started
  for (const write of [
    () => put(store, `${key}`, '5'),
    () => importing(false, { key, value: bytes('5'), modRevision: 3 }),
    () => store.put(report),
    () => store.put({ key: report.key, lease }),
    () => store.txn({ success: [putOp({ key: record }), putOp({ key: bytes('shop/data') })] }),
  ]) {
    expect(await rejection(wait<unknown>(write()))).toBe('prefix-quota-exceeded')
  }
  await wait(store.put({ key: bytes('other/.rollout/0123456789abcdef/record') }))
  const before = [...required]
  await wait(writes.report())
  await wait(store.put({ ...report, ignoreLease: true }))
  expect([before.includes('0.12.0'), required.has('0.12.0')]).toEqual([false, true])
})

test('rollouts leave half of the margin to an undo, and no claim gets beyond it', async () => {
  await using started = await startFull()
  const { store, wait, importing, writes, fullPrefixes } = started
  await wait(store.put({ key: record, value: Buffer.alloc(128 * 1024 - 256 - record.length) }))
  await expect(wait(writes.report())).rejects.toThrow(
    'the quota of "shop/" is exceeded, even with its margin',
  )
  expect(await fullPrefixes()).toEqual(['shop/'])
  await wait(writes.undo())
  const claim = importing(true, { key: bytes('shop/data'), value: Buffer.alloc(128 * 1024) })
  await expect(wait(claim)).rejects.toMatchObject({
    code: 'prefix-quota-exceeded',
    message: expect.stringMatching(/--bytes SIZE\); do not compact first/),
  })
})

test('beside a member of 0.11.0, there is no margin', async () => {
  await using started = await startFull(3, '0.11.0')
  const { wait, writes, required, fullPrefixes } = started
  for (const write of Object.values(writes)) {
    expect(await rejection(wait<unknown>(write()))).toBe('prefix-quota-exceeded')
  }
  expect(required).not.toContain('0.12.0')
  expect(await fullPrefixes()).toEqual(['shop/'])
})

test('only a reader of the reports learns of a full quota, and only of one around them', async () => {
  await using started = await startFull()
  const { store, wait } = started
  await wait(store.put({ key: record, value: Buffer.alloc(127 * 1024) }))
  const asAnn = await wait(enableAuthFor(store, 'shop/live/', 'shop/'))
  expect(await wait(store.rules.list({ reportPrefix }, asAnn))).toMatchObject({
    rules: [],
    fullPrefixes: [bytes('shop/')],
  })
  const denied = store.rules.list({ reportPrefix: bytes('shop/other/') }, asAnn)
  expect(await rejection(wait(denied))).toBe('permission-denied')
  expect((await wait(store.rules.list({ reportPrefix: bytes('other/') }))).fullPrefixes).toEqual([])
})
