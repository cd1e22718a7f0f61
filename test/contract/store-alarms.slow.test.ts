import { expect, test } from 'vitest'
import type { Store } from '../../src/store/index.js'
import { AlarmAction, AlarmType, PutRequest, RequestOp } from '../../src/wire/index.js'
import { bytes, deleteOp, putOp, rangeOp, rejection, txnOp } from '../support/requests.js'
import { StoreFixture, storeKinds } from '../support/store-fixture.js'

const { ACTIVATE, DEACTIVATE } = AlarmAction
const { NONE, NOSPACE, CORRUPT } = AlarmType

async function standing(store: Store, alarm: number = NONE): Promise<string[]> {
  const { alarms } = await store.alarm({ alarm })
  return alarms.map((each) => `${each.memberId} ${each.alarm}`)
}

for (const kind of storeKinds) {
  async function withStore(work: (fixture: StoreFixture) => Promise<void>): Promise<void> {
    const fixture = await StoreFixture.create(kind)
    try {
      await work(fixture)
      expect(fixture.backgroundErrors).toEqual([])
    } finally {
      await fixture.dispose()
    }
  }

  test(`alarms are raised, listed and disarmed by member and type: ${kind}`, () =>
    withStore(async (fixture) => {
      const { store } = fixture
      expect(await standing(store)).toEqual([])
      const alarm = { memberId: 9n, alarm: NOSPACE }
      const raised = await store.alarm({ action: ACTIVATE, ...alarm })
      expect(raised).toMatchObject({ header: { revision: 1, memberId: 7n }, alarms: [alarm] })
      expect((await store.alarm({ action: ACTIVATE, ...alarm })).alarms).toEqual([alarm])
      await store.alarm({ action: ACTIVATE, memberId: 2n ** 64n - 1n, alarm: CORRUPT })
      await store.alarm({ action: ACTIVATE, memberId: 8n, alarm: NOSPACE })
      expect((await store.alarm({ action: ACTIVATE, memberId: 8n })).alarms).toEqual([])
      if (kind !== 'volatile memory') await fixture.restart()
      const after = fixture.store
      expect(await standing(after)).toEqual(['8 1', '9 1', `${2n ** 64n - 1n} 2`])
      expect(await standing(after, NOSPACE)).toEqual(['8 1', '9 1'])
      expect(after.storageStatus().alarms).toHaveLength(3)
      const others = { action: DEACTIVATE, memberId: 9n, alarm: CORRUPT }
      expect((await after.alarm(others)).alarms).toEqual([])
      expect((await after.alarm({ ...others, alarm: NOSPACE })).alarms).toEqual([alarm])
      expect((await after.alarm({ ...others, alarm: NOSPACE })).alarms).toEqual([])
      expect(await standing(after, NOSPACE)).toEqual(['8 1'])
    }))

  test(`an unknown alarm type or action is rejected: ${kind}`, () =>
    withStore(async ({ store }) => {
      const wrong = [
        { action: 3 },
        { action: -1, alarm: NOSPACE },
        { action: ACTIVATE, alarm: 3 },
        { action: DEACTIVATE, alarm: 77 },
        { alarm: 3 },
      ]
      for (const request of wrong)
        expect(await rejection(store.alarm(request))).toBe('unknown-alarm')
      expect(await standing(store)).toEqual([])
      await store.put({ key: bytes('a') })
    }))

  test(`a NOSPACE alarm rejects only requests that add data: ${kind}`, () =>
    withStore(async ({ store }) => {
      await store.leaseGrant({ id: 5n, ttl: 100 })
      await store.put({ key: bytes('a'), lease: 5n })
      await store.alarm({ action: ACTIVATE, alarm: NOSPACE })
      const adding = [
        store.put({ key: bytes('a') }),
        store.txn({ success: [putOp('a', '')] }),
        store.txn({ failure: [txnOp({ success: [putOp('a', '')] })] }),
        store.leaseGrant({ ttl: 100 }),
      ]
      for (const call of adding) expect(await rejection(call)).toBe('no-space')
      expect((await store.range({ key: bytes('a') })).kvs).toHaveLength(1)
      await store.txn({ success: [rangeOp('a'), deleteOp('b'), txnOp({ success: [] })] })
      await store.leaseRevoke({ id: 5n })
      expect((await store.deleteRange({ key: bytes('a') })).deleted).toBe(0)
      await store.compact({ revision: 3 })
      await store.alarm({ action: DEACTIVATE, alarm: NOSPACE })
      expect((await store.put({ key: bytes('a') })).header?.revision).toBe(4)
    }))

  test(`a CORRUPT alarm rejects writes but not reads: ${kind}`, () =>
    withStore(async ({ store }) => {
      await store.leaseGrant({ id: 5n, ttl: 100 })
      await store.put({ key: bytes('a') })
      await store.alarm({ action: ACTIVATE, alarm: CORRUPT })
      await store.alarm({ action: ACTIVATE, alarm: NOSPACE })
      const changing = [
        store.put({ key: bytes('a') }),
        store.deleteRange({ key: bytes('a') }),
        store.txn({ success: [deleteOp('a')] }),
        store.compact({ revision: 1 }),
        store.leaseGrant({ ttl: 100 }),
        store.leaseRevoke({ id: 5n }),
      ]
      for (const call of changing) expect(await rejection(call)).toBe('cluster-corrupt')
      expect((await store.range({ key: bytes('a') })).header?.revision).toBe(2)
      expect((await store.txn({ success: [rangeOp('a')] })).responses).toHaveLength(1)
      await store.alarm({ action: DEACTIVATE, alarm: CORRUPT })
      expect(await rejection(store.put({ key: bytes('a') }))).toBe('no-space')
      await store.deleteRange({ key: bytes('a') })
    }))

  test(`the hash of all replicated rows includes alarms: ${kind}`, () =>
    withStore(async ({ store }) => {
      const { hash } = await store.hash()
      await store.alarm({ action: ACTIVATE, alarm: NOSPACE })
      expect((await store.hash()).hash).not.toBe(hash)
      await store.alarm({ action: DEACTIVATE, alarm: NOSPACE })
      expect((await store.hash()).hash).toBe(hash)
    }))

  test(`a transaction cannot keep value or lease of a key that it has deleted: ${kind}`, () =>
    withStore(async ({ store }) => {
      await store.leaseGrant({ id: 5n, ttl: 100 })
      await store.put({ key: bytes('b'), value: bytes('1'), lease: 5n })
      for (const keeps of [{ ignoreValue: true }, { ignoreLease: true }]) {
        const keep = RequestOp.create({
          requestPut: PutRequest.create({ key: bytes('b'), ...keeps }),
        })
        for (const first of ['b', 'a', '\0']) {
          const whole = store.txn({ success: [deleteOp(first, '\0'), keep] })
          expect(await rejection(whole)).toBe('key-not-found')
        }
        const nested = store.txn({ success: [deleteOp('b', '\0'), txnOp({ success: [keep] })] })
        expect(await rejection(nested)).toBe('key-not-found')
        expect(await rejection(store.txn({ success: [deleteOp('b'), keep] }))).toBe('duplicate-key')
        expect(await rejection(store.txn({ success: [deleteOp('a', 'c'), keep] }))).toBe(
          'duplicate-key',
        )
      }
      const { kvs, header } = await store.range({ key: bytes('b') })
      expect([kvs[0]?.value, kvs[0]?.lease, header?.revision]).toEqual([bytes('1'), 5n, 2])
    }))

  test(`the target version of a downgrade is stored and can be cancelled: ${kind}`, () =>
    withStore(async (fixture) => {
      const { VALIDATE, ENABLE, CANCEL } = { VALIDATE: 0, ENABLE: 1, CANCEL: 2 }
      const downgrade = (action: number, version = '') =>
        fixture.store.downgrade({ action, version })
      expect(await rejection(downgrade(VALIDATE, '3.6'))).toBe('no-cluster-version')
      await fixture.publish()
      expect(await downgrade(VALIDATE, '3.6')).toMatchObject({ version: '3.7' })
      for (const version of ['3.5', '3.7', '3.8', '2.6', '4.6']) {
        expect(await rejection(downgrade(ENABLE, version))).toBe('invalid-downgrade-version')
      }
      for (const version of ['', '3', 'x', '3.6.', '3.6.0.1', '-3.6', '3.6-rc.1']) {
        expect(await rejection(downgrade(ENABLE, version))).toBe('malformed-downgrade-version')
      }
      expect(await rejection(downgrade(9))).toBe('unknown-method')
      expect(fixture.store.storageStatus().downgradeTarget).toBeUndefined()
      expect(await downgrade(ENABLE, '3.6.2-rc.1')).toMatchObject({ version: '3.7' })
      if (kind !== 'volatile memory') await fixture.restart()
      expect(fixture.store.storageStatus().downgradeTarget).toBe('3.6.0')
      expect(await rejection(downgrade(ENABLE, '3.6'))).toBe('downgrade-under-way')
      expect(await downgrade(CANCEL)).toMatchObject({ header: { revision: 1 }, version: '3.7' })
      await downgrade(CANCEL)
      expect(fixture.store.storageStatus().downgradeTarget).toBeUndefined()
    }))
}
