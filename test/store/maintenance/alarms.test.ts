import { expect, test } from 'vitest'
import { AlarmAction, AlarmType } from '../../../src/wire/index.js'
import { testLimits } from '../../support/member-store.js'
import { bytes, rejection } from '../../support/requests.js'
import { idOf, type Store, StoreCluster } from '../store-cluster.js'

const quotaBytes = 10_000

/** With a one-byte key, this uses 1,000 bytes of quota. */
const put = (store: Store, key: string) => store.put({ key: bytes(key), value: Buffer.alloc(743) })

function startWith(quotaOf: (id: bigint) => number): Promise<StoreCluster> {
  return StoreCluster.start((id) => ({ limits: { ...testLimits, quotaBytes: quotaOf(id) } }))
}

async function publish(cluster: StoreCluster, store: Store): Promise<void> {
  const self = { id: idOf(store), name: '', peerUrls: [], clientUrls: [] }
  await cluster.wait(store.publish(self))
}

test('all members reject the same writes at the same size', async () => {
  await using cluster = await startWith(() => quotaBytes)
  await cluster.leader()
  for (const store of cluster.all()) await publish(cluster, store)
  const writes = Array.from({ length: 30 }, (_, at) => {
    const store = cluster.all()[at % 3] as Store
    return put(store, String.fromCharCode(97 + (at % 5))).then(
      () => 'done',
      (error: { code: string }) => error.code,
    )
  })
  const answers = await cluster.wait(Promise.all(writes))
  expect(answers.filter((answer) => answer === 'done')).toHaveLength(9)
  expect(new Set(answers)).toEqual(new Set(['done', 'no-space']))
  await cluster.settled()
  const statuses = () => cluster.all().map((store) => store.storageStatus())
  const alarms = [{ memberId: expect.any(BigInt), alarm: 1 }]
  for (const status of statuses()) {
    expect(status).toMatchObject({ quotaBytes, quotaUsedBytes: 9000, alarms })
  }
  const follower = await cluster.follower()
  await cluster.wait(follower.compact({ revision: 10 }))
  await cluster.wait(put(await cluster.leader(), 'a'))
  await cluster.settled()
  expect(new Set(statuses().map((status) => status.quotaUsedBytes))).toEqual(new Set([6000]))
  expect(statuses().flatMap((status) => status.alarms)).toEqual([])
})

test('the last member to start sets the cluster quota', async () => {
  await using cluster = await startWith((id) => Number(id - 1n) * quotaBytes)
  await cluster.leader()
  const quotas = async () => {
    await cluster.settled()
    return cluster.all().map((store) => store.storageStatus().quotaBytes)
  }
  for (const id of [3n, 2n]) await publish(cluster, cluster.store(id))
  expect(await quotas()).toEqual([quotaBytes, quotaBytes, quotaBytes])
  for (let written = 0; written < 9; written++) await cluster.wait(put(cluster.store(1n), 'a'))
  expect(await cluster.wait(rejection(put(cluster.store(3n), 'a')))).toBe('no-space')
  await publish(cluster, cluster.store(1n))
  expect(await quotas()).toEqual([0, 0, 0])
  await cluster.wait(put(cluster.store(3n), 'a'))
})

test('leases that expire during a corruption alarm are revoked once it is cleared', async () => {
  await using cluster = await StoreCluster.start()
  const leader = await cluster.leader()
  await cluster.wait(leader.leaseGrant({ id: 1n, ttl: 2 }))
  await cluster.wait(leader.put({ key: bytes('a'), lease: 1n }))
  const alarm = { memberId: 9n, alarm: AlarmType.CORRUPT }
  await cluster.wait(leader.alarm({ action: AlarmAction.ACTIVATE, ...alarm }))
  const count = async () => (await cluster.wait(leader.range({ key: bytes('a') }))).count
  await cluster.clock.advance(10_000)
  expect(await count()).toBe(1)
  await cluster.wait(leader.alarm({ action: AlarmAction.DEACTIVATE, ...alarm }))
  await cluster.clock.advance(1000)
  expect(await count()).toBe(0)
  expect(cluster.troubles).toEqual([])
})
