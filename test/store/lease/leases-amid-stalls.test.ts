import { assert, describe, expect, test } from 'vitest'
import { SimulatedDisk } from '../../sim/simulated-disk.js'
import { seededRandom } from '../../support/seeded-random.js'
import { electionTimeoutMs, idOf, type Store, StoreCluster } from '../store-cluster.js'

const id = 7n
const key = Buffer.from('k')

function pass(cluster: StoreCluster, durationMs: number): Promise<void> {
  const passed = new Promise<void>((resolve) => void cluster.clock.schedule(durationMs, resolve))
  return cluster.wait(passed, durationMs + 1)
}

async function leaseIds(cluster: StoreCluster, store: Store): Promise<bigint[]> {
  const { leases } = await cluster.wait(store.leaseLeases())
  return leases.map((lease) => lease.id)
}

/**
 * Starts three members with disks. `stall` blocks syncs on the given members and returns a release
 * function.
 */
async function startWithDisks() {
  const cluster = await StoreCluster.start({}, 0)
  const initialVoters = [1n, 2n, 3n]
  const disks = new Map<bigint, SimulatedDisk>()
  for (const member of initialVoters) {
    const fileSystem = new SimulatedDisk(cluster.clock, seededRandom(Number(member)))
    disks.set(member, fileSystem)
    const storage = { fileSystem, directory: '/data', segmentBytes: 64 * 1024 }
    await cluster.open(member, { node: { initialVoters, storage } })
  }
  const stall = (stalled: readonly bigint[]) => {
    let release = () => {}
    const hung = new Promise<void>((resolve) => {
      release = resolve
    })
    for (const [member, disk] of disks) if (stalled.includes(member)) disk.hung = hung
    return release
  }
  return { cluster, members: initialVoters, stall }
}

describe('a stalled disk', () => {
  test('triggers a leadership transfer, and a renewed lease survives', async () => {
    const { members, stall, ...started } = await startWithDisks()
    await using cluster = started.cluster
    const leader = await cluster.leader(members)
    const follower = cluster.store(idOf(leader) === 1n ? 2n : 1n)
    await cluster.wait(follower.leaseGrant({ id, ttl: 2 }))
    await pass(cluster, 1500)
    const release = stall([idOf(leader)])
    await cluster.wait(follower.put({ key }))
    await pass(cluster, 700)
    for (let renewal = 0; renewal < 10; renewal++) {
      const { ttl } = await cluster.wait(follower.leaseKeepAlive({ id }), 2 * electionTimeoutMs)
      expect(ttl).toBe(2)
      await pass(cluster, 700)
    }
    expect(await cluster.leader(members)).not.toBe(leader)
    expect(cluster.troubles.map(({ what }) => what)).toEqual(['writing the WAL'])
    release()
  })

  test('causes no election when all disks stall', async () => {
    const { members, stall, ...started } = await startWithDisks()
    await using cluster = started.cluster
    const leader = await cluster.leader(members)
    await cluster.wait(leader.put({ key }))
    const { term } = leader.getRaftStatus()
    const release = stall(members)
    const put = leader.put({ key })
    await pass(cluster, 4 * electionTimeoutMs)
    release()
    await cluster.wait(put)
    expect(leader.getRaftStatus()).toMatchObject({ term, state: 'leader' })
  })
})

describe('a lease does not lose time', () => {
  test('during a process pause, and expires afterwards', async () => {
    await using cluster = await StoreCluster.start({}, 1)
    const leader = await cluster.leader()
    await cluster.wait(leader.leaseGrant({ id, ttl: 3 }))
    await pass(cluster, 2000)
    cluster.stall(leader)
    await pass(cluster, 20_000)
    cluster.resume(leader)
    await pass(cluster, 700)
    expect(await leaseIds(cluster, leader)).toEqual([id])
    await pass(cluster, 400)
    expect(await leaseIds(cluster, leader)).toEqual([])
  })

  test('while the leader is cut off from its quorum', async () => {
    await using cluster = await StoreCluster.start()
    const leader = await cluster.leader()
    await cluster.wait(leader.leaseGrant({ id, ttl: 2 }))
    await pass(cluster, 1500)
    cluster.network.isolate(idOf(leader))
    await pass(cluster, 700)
    cluster.network.heal()
    expect(await cluster.wait(leader.leaseKeepAlive({ id }))).toMatchObject({ ttl: 2 })
  })
})

test('a lease expires on a leader whose event loop is repeatedly blocked', async () => {
  await using cluster = await StoreCluster.start({}, 1)
  const leader = await cluster.leader()
  await cluster.wait(leader.leaseGrant({ id, ttl: 3 }))
  for (let block = 0; block < 8; block++) {
    cluster.stall(leader)
    await pass(cluster, 1000)
    cluster.resume(leader)
    await pass(cluster, 1)
  }
  expect(await leaseIds(cluster, leader)).toEqual([])
})

test('a lease survives while its renewal waits longer than the TTL for a lagging quorum', async () => {
  await using cluster = await StoreCluster.start()
  const leader = await cluster.leader()
  const transport = cluster.network.transportOf(idOf(leader))
  assert(transport !== undefined)
  const take = transport.take.bind(transport)
  let delayMs = 0
  transport.take = (waiting) => void cluster.clock.schedule(delayMs, () => take(waiting))
  // The delay builds up gradually, so responses keep arriving and the lease clock keeps running.
  for (; delayMs < 2500; delayMs += 50) await pass(cluster, 50)
  await cluster.wait(leader.leaseGrant({ id, ttl: 2 }))
  expect(await cluster.wait(leader.leaseKeepAlive({ id }))).toMatchObject({ ttl: 2 })
  await pass(cluster, 2100)
  expect(await leaseIds(cluster, leader)).toEqual([])
})
