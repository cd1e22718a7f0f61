import { describe, expect, test } from 'vitest'
import { SimulatedCluster } from '../simulated-cluster.js'
import { reliableNetwork } from '../world/network.js'
import { durationMs, expectEqualData, leaderFirst, put, read } from './requests.js'

const roundTripMs = 40
const segmentBytes = 64 * 1024

async function startDistant(flags = []) {
  const cluster = await SimulatedCluster.start({ flags, tuning: { storage: { segmentBytes } } })
  const delayMs = roundTripMs / 2
  cluster.network.conditions = { ...reliableNetwork, minDelayMs: delayMs, maxDelayMs: delayMs }
  const [leader, follower, other] = await leaderFirst(cluster)
  await put(cluster, leader, 'key', 'old')
  await cluster.advance(2000)
  const roundTrips = async (work) => Math.round((await durationMs(cluster, work)) / roundTripMs)
  const startPut = (value) =>
    void cluster
      .store(leader)
      .put({ key: Buffer.from('key'), value: Buffer.from(value) })
      .catch(() => {})
  return { cluster, leader, follower, other, roundTrips, startPut }
}

/** Each returns a function that repairs the disk. */
const diskFaults = {
  stalled({ disk, process }) {
    let resume: () => void
    disk.hung = new Promise<void>((resolve) => {
      resume = resolve
    })
    return () => {
      disk.hung = undefined
      process.run(resume)
    }
  },
  full({ disk }) {
    const { capacityBytes } = disk
    disk.capacityBytes = 0
    return () => {
      disk.capacityBytes = capacityBytes
    }
  },
}

test('a put takes one round trip through any member', async () => {
  const { cluster, roundTrips } = await startDistant()
  for (const name of cluster.running) {
    for (const value of ['1', '2', '3'])
      expect(await roundTrips(() => put(cluster, name, 'key', value))).toBe(1)
  }
})

test("a follower applies the leader's put before the leader does", async () => {
  const { cluster, leader, follower, startPut } = await startDistant()
  startPut('new')
  await cluster.advance(roundTripMs * 0.75)
  expect(await read(cluster, follower, 'key', { serializable: true })).toBe('new')
  expect(await read(cluster, leader, 'key', { serializable: true })).toBe('old')
})

test('a read takes one round trip through any member while writes are in flight', async () => {
  const { cluster, roundTrips, startPut } = await startDistant()
  for (let atMs = 0; atMs < 500; atMs += 5) cluster.clock.schedule(atMs, () => startPut(`${atMs}`))
  await cluster.advance(roundTripMs)
  for (const name of cluster.running)
    expect(await roundTrips(() => read(cluster, name, 'key'))).toBe(1)
})

describe('when only a follower knows that its write is committed', () => {
  /** The follower's acknowledgement is lost, and the other follower's disk is slow. */
  async function afterEarlyCommit(write, prepare = async (_group) => {}) {
    const group = await startDistant(['--bcrypt-cost=4'])
    const { cluster, leader, follower, other } = group
    await prepare(group)
    const repair = diskFaults.stalled(cluster.machine(other))
    const result = await cluster.complete(write(cluster.store(follower)))
    cluster.partition(follower)
    const commitOf = (name) => cluster.store(name).getRaftStatus().commit
    expect(commitOf(follower)).toBeGreaterThan(commitOf(leader))
    cluster.clock.schedule(500, repair)
    return { ...group, result }
  }
  const putNew = (store) => store.put({ key: Buffer.from('key'), value: Buffer.from('new') })

  test.each(['leader', 'other'])('a read sees it through the %s member', async (role) => {
    const group = await afterEarlyCommit(putNew)
    expect(await read(group.cluster, group[role], 'key')).toBe('new')
  })

  test.each(['leader', 'other'])(
    'a new lease can be renewed through the %s member',
    async (role) => {
      const group = await afterEarlyCommit((store) => store.leaseGrant({ id: 7n, ttl: 60 }))
      const renewal = group.cluster.store(group[role]).leaseKeepAlive({ id: 7n })
      expect(await group.cluster.complete(renewal)).toMatchObject({ ttl: 60 })
    },
  )

  test.each([
    ['shuts down', ({ cluster, leader }) => cluster.stop(leader)],
    ['loses power', ({ cluster, leader }) => cluster.kill(leader, 'power')],
  ])('the other two keep it if the leader %s', async (_name, stop) => {
    const group = await afterEarlyCommit(putNew)
    const { cluster, leader, other } = group
    await stop(group)
    await cluster.start(leader)
    await cluster.converged([leader, other])
    expect(await read(cluster, other, 'key')).toBe('new')
    cluster.heal()
    await expectEqualData(cluster)
  })
})

describe.each(Object.entries(diskFaults))("with the followers' disks %s", (_name, inject) => {
  test('reads continue on every member, and writes resume after a repair', async () => {
    const { cluster, follower, other, startPut } = await startDistant()
    const repairs = [follower, other].map((name) => inject(cluster.machine(name)))
    // Larger than the space that the WAL has allocated.
    const value = 'v'.repeat(4 * segmentBytes)
    startPut(value)
    await cluster.advance(roundTripMs)
    for (const name of [follower, ...cluster.running]) {
      const readOld = async () => expect((await read(cluster, name, 'key')).slice(0, 9)).toBe('old')
      expect(await durationMs(cluster, readOld)).toBeLessThan(600)
    }
    for (const repair of repairs) repair()
    await cluster.advance(2000)
    expect(await read(cluster, follower, 'key')).toHaveLength(value.length)
  })
})

test('a read on a follower completes if a new leader discards the entries that it waits for', async () => {
  const { cluster, leader, follower, startPut } = await startDistant()
  const { network } = cluster
  const carry = network.carry.bind(network)
  const leaderId = cluster.idOf(leader)
  network.carry = (sender, message) => {
    if (message.from !== leaderId || message.type !== 'append-request') carry(sender, message)
  }
  for (let count = 0; count < 20; count++) startPut('new')
  cluster.clock.schedule(roundTripMs * 1.5, () => cluster.kill(leader))
  expect(await read(cluster, follower, 'key')).toBe('old')
})
