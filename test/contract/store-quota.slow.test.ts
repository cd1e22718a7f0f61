import { expect, test } from 'vitest'
import type { Store, StoreLimits } from '../../src/store/index.js'
import { AlarmAction, AlarmType } from '../../src/wire/index.js'
import { bytes, deleteOp, putOp, rejection, txnOp } from '../support/requests.js'
import { StoreFixture, storeKinds } from '../support/store-fixture.js'

const nospace = { memberId: 7n, alarm: AlarmType.NOSPACE }
/** Costs 1,000 bytes of quota with a one-byte key. */
const value = Buffer.alloc(743)

const put = (store: Store, key: string) => store.put({ key: bytes(key), value })

for (const kind of storeKinds) {
  async function withQuota(
    limits: Partial<StoreLimits>,
    work: (fixture: StoreFixture) => Promise<void>,
  ): Promise<void> {
    const fixture = await StoreFixture.create(kind, limits)
    try {
      await fixture.publish()
      await work(fixture)
      expect(fixture.backgroundErrors).toEqual([])
    } finally {
      await fixture.dispose()
    }
  }

  test(`a write that would fill the quota is rejected, as are later writes: ${kind}`, () =>
    withQuota({ quotaBytes: 3001 }, async ({ store }) => {
      for (const key of ['a', 'b', 'c']) await put(store, key)
      expect(store.storageStatus()).toMatchObject({ quotaBytes: 3001, quotaUsedBytes: 3000 })
      expect(store.storageStatus().alarms).toEqual([])
      expect(await rejection(store.leaseGrant({ ttl: 60 }))).toBe('no-space')
      expect(store.storageStatus().alarms).toEqual([nospace])
      expect(await rejection(store.put({ key: bytes('a') }))).toBe('no-space')
      expect((await store.range({ key: bytes('a') })).kvs).toHaveLength(1)
    }))

  test(`old versions use quota until a compaction frees it: ${kind}`, () =>
    withQuota({ quotaBytes: 3001 }, async ({ store }) => {
      for (const key of ['a', 'a', 'b']) await put(store, key)
      expect(await rejection(put(store, 'b'))).toBe('no-space')
      await store.deleteRange({ key: bytes('b') })
      expect(store.storageStatus().quotaUsedBytes).toBe(3000)
      expect(await rejection(put(store, 'b'))).toBe('no-space')
      await store.compact({ revision: 3 })
      expect(store.storageStatus()).toMatchObject({ quotaUsedBytes: 2000, alarms: [] })
      await put(store, 'b')
      await store.compact({ revision: 6 })
      expect(store.storageStatus().quotaUsedBytes).toBe(2000)
    }))

  test(`all puts of the larger branch of a transaction count, nested ones too: ${kind}`, () =>
    withQuota({ quotaBytes: 3001 }, async ({ store }) => {
      const some = putOp('a', 'x'.repeat(743))
      const more = [some, txnOp({ success: [putOp('b', 'x'.repeat(743)), deleteOp('c')] })]
      await store.txn({ success: more, failure: [putOp('c', 'x'.repeat(2743))] })
      expect(store.storageStatus().quotaUsedBytes).toBe(2000)
      expect(await rejection(store.txn({ failure: [txnOp({ failure: more })] }))).toBe('no-space')
      expect(store.storageStatus().quotaUsedBytes).toBe(2000)
    }))

  test(`leases use quota until they are revoked: ${kind}`, () =>
    withQuota({ quotaBytes: 129 }, async ({ store }) => {
      for (const id of [1n, 2n]) await store.leaseGrant({ id, ttl: 60 })
      expect(await rejection(store.leaseGrant({ id: 3n, ttl: 60 }))).toBe('no-space')
      await store.leaseRevoke({ id: 1n })
      await store.leaseGrant({ id: 3n, ttl: 60 })
      expect(store.storageStatus()).toMatchObject({ quotaUsedBytes: 128, alarms: [] })
    }))

  test(`a manually raised alarm stays active until it is disarmed: ${kind}`, () =>
    withQuota({ quotaBytes: 3001 }, async ({ store }) => {
      for (const key of ['a', 'a', 'a']) await put(store, key)
      await store.alarm({ action: AlarmAction.ACTIVATE, ...nospace })
      await store.compact({ revision: 4 })
      expect(await rejection(put(store, 'b'))).toBe('no-space')
      await store.alarm({ action: AlarmAction.DEACTIVATE, ...nospace })
      await put(store, 'b')
    }))

  test(`a quota alarm stays active with quotaAlarmClears false, as in etcd: ${kind}`, () =>
    withQuota({ quotaBytes: 3001, quotaAlarmClears: false }, async ({ store }) => {
      for (const key of ['a', 'a', 'a']) await put(store, key)
      expect(await rejection(put(store, 'b'))).toBe('no-space')
      await store.compact({ revision: 4 })
      expect(await rejection(put(store, 'b'))).toBe('no-space')
      await store.alarm({ action: AlarmAction.DEACTIVATE, ...nospace })
      await put(store, 'b')
    }))

  if (kind === 'volatile memory') continue

  test(`a quota below current usage blocks writes until space is freed: ${kind}`, () =>
    withQuota({}, async (fixture) => {
      for (const key of ['a', 'b', 'c', 'd']) await put(fixture.store, key)
      expect(fixture.store.storageStatus()).toMatchObject({ quotaBytes: 0, quotaUsedBytes: 0 })
      await fixture.restart({ quotaBytes: 2500 })
      await fixture.publish()
      const { store } = fixture
      expect(store.storageStatus()).toMatchObject({ quotaBytes: 2500, quotaUsedBytes: 4000 })
      expect(await rejection(put(store, 'a'))).toBe('no-space')
      await store.deleteRange({ key: bytes('a') })
      await store.compact({ revision: 6 })
      expect(store.storageStatus()).toMatchObject({ quotaUsedBytes: 3000, alarms: [nospace] })
      await store.deleteRange({ key: bytes('b'), rangeEnd: bytes('d') })
      await store.compact({ revision: 7 })
      await put(store, 'a')
    }))

  test(`a full store accepts writes after restarting with a larger quota or none: ${kind}`, () =>
    withQuota({ quotaBytes: 1500 }, async (fixture) => {
      await put(fixture.store, 'a')
      expect(await rejection(put(fixture.store, 'b'))).toBe('no-space')
      await fixture.restart()
      expect(await rejection(put(fixture.store, 'b'))).toBe('no-space')
      await fixture.restart({ quotaBytes: 2500 })
      await fixture.publish()
      await put(fixture.store, 'b')
      expect(await rejection(put(fixture.store, 'c'))).toBe('no-space')
      await fixture.restart({})
      await fixture.publish()
      await put(fixture.store, 'c')
      expect(fixture.store.storageStatus()).toMatchObject({ quotaBytes: 0, alarms: [] })
    }))
}
