import { expect, test, vi } from 'vitest'
import { KeyValueState } from '../../../src/store/mvcc/key-value-state.js'
import { PutRequest, RequestOp } from '../../../src/wire/index.js'
import { bytes, rejection } from '../../support/requests.js'
import { idOf, StoreCluster } from '../store-cluster.js'

/** Deleting this many keys takes two event loop turns. */
const keyCount = 1100
const allKeys = { key: bytes('k'), rangeEnd: bytes('l') }

/** Attaches all keys to lease 1 and returns the leader. */
async function fill(cluster: StoreCluster) {
  const store = await cluster.leader()
  await cluster.wait(store.leaseGrant({ id: 1n, ttl: 100 }))
  for (let first = 0; first < keyCount; first += 100) {
    const success = Array.from({ length: 100 }, (_, at) =>
      RequestOp.create({
        requestPut: PutRequest.create({ key: bytes(`k${first + at}`), lease: 1n }),
      }),
    )
    await cluster.wait(store.txn({ success }))
  }
  return store
}

test('the key list of a lease never reflects a partial deletion', async () => {
  await using cluster = await StoreCluster.start()
  const store = await fill(cluster)
  const [, { keys }, { leases }] = await cluster.wait(
    Promise.all([
      store.deleteRange(allKeys),
      store.leaseTimeToLive({ id: 1n, keys: true }),
      store.leased({ limit: 1 }),
    ]),
  )
  expect([0, keyCount]).toContain(keys.length)
  expect([0, keyCount]).toContain(leases[0]?.count)
})

test('only 8 key lists are in memory at a time', async () => {
  await using cluster = await StoreCluster.start()
  const store = await fill(cluster)
  using listed = vi.spyOn(KeyValueState.prototype, 'attachedKeys')
  const held: number[] = []
  const list = async () => {
    const { keys } = await store.leaseTimeToLive({ id: 1n, keys: true })
    held.push(listed.mock.calls.length - held.length)
    return keys.length
  }
  const counts = await cluster.wait(Promise.all(Array.from({ length: 20 }, list)))
  expect(counts).toEqual(Array(20).fill(keyCount))
  expect(Math.max(...held)).toBe(8)
})

/** Starts a deletion that the leader applies only after `finish`, while the followers are fast. */
async function startLongDeletion() {
  let turn = Promise.resolve()
  let slowId = 0n
  const cluster = await StoreCluster.start((id) => ({
    nextTurn: () => (id === slowId ? turn : Promise.resolve()),
  }))
  const leader = await fill(cluster)
  const follower = await cluster.follower()
  slowId = idOf(leader)
  let resume = () => {}
  turn = new Promise((resolve) => {
    resume = resolve
  })
  const granting = leader.leaseGrant({ id: 2n, ttl: 2 })
  const deleting = Promise.allSettled([leader.deleteRange(allKeys)])
  await cluster.wait(granting, 100)
  const finish = () => {
    resume()
    return cluster.wait(deleting)
  }
  return { cluster, leader, follower, finish }
}

test('renewals, health checks and the lease clock do not wait for a long deletion', async () => {
  const { leader, follower, finish, ...started } = await startLongDeletion()
  await using cluster = started.cluster
  for (const store of [leader, follower]) {
    expect((await cluster.wait(store.leaseKeepAlive({ id: 1n }), 50)).ttl).toBe(100)
    expect((await cluster.wait(store.leaseTimeToLive({ id: 1n }), 50)).grantedTtl).toBe(100)
  }
  await cluster.wait(Promise.all([leader.health.read(), leader.health.write()]), 50)
  await cluster.clock.advance(2500)
  await finish()
  expect((await cluster.wait(follower.leaseTimeToLive({ id: 2n }))).ttl).toBe(-1)
})

test('a renewal sees the grant and the revocation that a faster member acknowledged', async () => {
  const { follower, finish, ...started } = await startLongDeletion()
  await using cluster = started.cluster
  await cluster.wait(follower.leaseRevoke({ id: 1n }))
  await cluster.wait(follower.leaseGrant({ id: 3n, ttl: 30 }))
  const renewals = Promise.all([1n, 3n].map((id) => follower.leaseKeepAlive({ id })))
  await cluster.clock.advance(100)
  await finish()
  expect((await cluster.wait(renewals)).map(({ ttl }) => ttl)).toEqual([0, 30])
})

test('a long deletion hides neither a lost quorum nor an entry that never finishes', async () => {
  const { leader, finish, ...started } = await startLongDeletion()
  await using cluster = started.cluster
  await cluster.wait(leader.health.read())
  await cluster.clock.advance(7000)
  expect(await cluster.wait(rejection(leader.health.read()))).toBe('request-timed-out')
  cluster.network.isolate(idOf(leader))
  expect(await cluster.wait(rejection(leader.leaseKeepAlive({ id: 1n })))).toBe('no-leader')
  await finish()
})
