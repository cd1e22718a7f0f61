import { expect, test } from 'vitest'
import { PutRequest, RequestOp } from '../../../src/wire/index.js'
import { bytes } from '../../support/requests.js'
import { StoreCluster } from '../store-cluster.js'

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
      store.leased(1),
    ]),
  )
  expect([0, keyCount]).toContain(keys.length)
  expect([0, keyCount]).toContain(leases[0]?.count)
})

test('a lease does not expire while its renewal waits for a long deletion', async () => {
  let turn = Promise.resolve()
  await using cluster = await StoreCluster.start({ nextTurn: () => turn })
  const store = await fill(cluster)
  await cluster.wait(store.leaseGrant({ id: 2n, ttl: 5 }))
  await cluster.clock.advance(4000)
  turn = new Promise((resolve) => cluster.clock.schedule(1500, resolve))
  const deleting = store.deleteRange(allKeys)
  await cluster.clock.advance(500)
  expect((await cluster.wait(store.leaseKeepAlive({ id: 2n }))).ttl).toBe(5)
  await cluster.wait(deleting)
})
