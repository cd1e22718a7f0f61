import { expect, test } from 'vitest'
import {
  brokerLeaseHolder,
  essentialTopicController,
  topicController,
} from '../../../src/base/caller.js'
import { firstVersion, quotaBypassVersion, thisRelease } from '../../../src/store/mvcc/index.js'
import { AlarmAction, AlarmType } from '../../../src/wire/index.js'
import { idOf, StoreCluster } from '../store-cluster.js'

const key = Buffer.from('__metastore/leaders/orders/0')
const essential = { caller: essentialTopicController }
const noSpace = { code: 'no-space' }

/** The third member runs `version`, so that writes are not stamped. Requests go to the first. */
async function start(version = quotaBypassVersion) {
  const required = new Map<bigint, string>()
  const cluster = await StoreCluster.start((id) => ({
    release: id === 3n ? { ...thisRelease, version } : thisRelease,
    onRequiredVersion: (each) => required.set(id, each),
  }))
  for (const store of cluster.all()) {
    const self = { id: idOf(store), name: `m${idOf(store)}`, peerUrls: [], clientUrls: [] }
    await cluster.wait(store.publish(self))
  }
  await cluster.settled()
  const store = cluster.store(1n)
  return {
    cluster,
    store,
    raise: (alarm: AlarmType = AlarmType.NOSPACE) =>
      store.alarm({ action: AlarmAction.ACTIVATE, alarm, memberId: 1n }),
    /** Expects each member to have this revision and minimum version. */
    async expectState(revision: number, minVersion: string) {
      await cluster.settled()
      for (const each of cluster.all()) {
        const state = [each.header().revision, required.get(idOf(each)) ?? firstVersion]
        expect(state).toEqual([revision, minVersion])
      }
    },
    [Symbol.asyncDispose]: () => cluster[Symbol.asyncDispose](),
  }
}

test('only essential writes pass the NOSPACE alarm, and only then raise the minimum version', async () => {
  await using setup = await start()
  const { cluster, store } = setup
  const expectOthersRejected = async () => {
    await expect(cluster.wait(store.put({ key: Buffer.from('k') }))).rejects.toMatchObject(noSpace)
    await expect(cluster.wait(store.leaseGrant({ ttl: 60 }))).rejects.toMatchObject(noSpace)
    const put = store.put({ key }, { caller: topicController })
    await expect(cluster.wait(put)).rejects.toMatchObject(noSpace)
  }
  await cluster.wait(store.put({ key }, essential))
  await cluster.wait(setup.raise())
  await expectOthersRejected()
  await setup.expectState(2, firstVersion)

  const lease = await cluster.wait(store.leaseGrant({ ttl: 60 }, { caller: brokerLeaseHolder }))
  await cluster.wait(store.put({ key, lease: lease.id }, essential))
  await expectOthersRejected()
  await setup.expectState(3, quotaBypassVersion)
})

test('an essential write passes an alarm that was raised while it was in flight', async () => {
  await using setup = await start()
  await setup.cluster.wait(Promise.all([setup.raise(), setup.store.put({ key }, essential)]))
  await setup.expectState(2, quotaBypassVersion)
})

test('essential writes stay rejected while a member runs 0.2.0', async () => {
  await using setup = await start('0.2.0')
  const { cluster, store } = setup
  await cluster.wait(store.put({ key }, essential))
  await cluster.wait(setup.raise())
  await expect(cluster.wait(store.put({ key }, essential))).rejects.toMatchObject(noSpace)
  const grant = store.leaseGrant({ ttl: 60 }, { caller: brokerLeaseHolder })
  await expect(cluster.wait(grant)).rejects.toMatchObject(noSpace)
  await setup.expectState(2, firstVersion)
})

test('the CORRUPT alarm rejects essential writes', async () => {
  await using setup = await start()
  await setup.cluster.wait(Promise.all([setup.raise(), setup.raise(AlarmType.CORRUPT)]))
  const put = setup.cluster.wait(setup.store.put({ key }, essential))
  await expect(put).rejects.toMatchObject({ code: 'cluster-corrupt' })
  await setup.expectState(1, firstVersion)
})
