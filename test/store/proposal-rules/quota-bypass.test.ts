import { expect, test } from 'vitest'
import {
  brokerLeaseHolder,
  essentialTopicController,
  topicController,
} from '../../../src/base/caller.js'
import { AlarmAction, AlarmType } from '../../../src/wire/index.js'
import { StoreCluster } from '../store-cluster.js'

const key = Buffer.from('__metastore/leaders/orders/0')
const essential = { caller: essentialTopicController }
const noSpace = { code: 'no-space' }

/** Requests go to the first member. */
async function start() {
  const cluster = await StoreCluster.start()
  await cluster.leader()
  const store = cluster.store(1n)
  return {
    cluster,
    store,
    raise: (alarm: AlarmType = AlarmType.NOSPACE) =>
      store.alarm({ action: AlarmAction.ACTIVATE, alarm, memberId: 1n }),
    async expectRevision(revision: number) {
      await cluster.settled()
      for (const each of cluster.all()) expect(each.header().revision).toBe(revision)
    },
    [Symbol.asyncDispose]: () => cluster[Symbol.asyncDispose](),
  }
}

test('only essential writes pass the NOSPACE alarm', async () => {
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
  await setup.expectRevision(2)

  const lease = await cluster.wait(store.leaseGrant({ ttl: 60 }, { caller: brokerLeaseHolder }))
  await cluster.wait(store.put({ key, lease: lease.id }, essential))
  await expectOthersRejected()
  await setup.expectRevision(3)
})

test('an essential write passes an alarm that was raised while it was in flight', async () => {
  await using setup = await start()
  await setup.cluster.wait(Promise.all([setup.raise(), setup.store.put({ key }, essential)]))
  await setup.expectRevision(2)
})

test('the CORRUPT alarm rejects essential writes', async () => {
  await using setup = await start()
  await setup.cluster.wait(Promise.all([setup.raise(), setup.raise(AlarmType.CORRUPT)]))
  const put = setup.cluster.wait(setup.store.put({ key }, essential))
  await expect(put).rejects.toMatchObject({ code: 'cluster-corrupt' })
  await setup.expectRevision(1)
})
