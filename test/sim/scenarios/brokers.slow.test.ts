import { expect, test } from 'vitest'
import {
  AppendRequest,
  CreateTopicRequest,
  DeleteTopicRequest,
  DescribeTopicRequest,
  ReadRequest,
} from '../../../src/wire/index.js'
import { SimulatedCluster } from '../simulated-cluster.js'
import { leaderFirst } from './requests.js'

const self = { brokerId: 0n }

/** Requests to the named member about one topic. */
function ordersAt(cluster: SimulatedCluster, member: string) {
  const topics = cluster.topics(member)
  const name = 'orders'
  return {
    create(partitions: number) {
      const request = CreateTopicRequest.create({ name, partitions, replicationFactor: 3 })
      return cluster.complete(topics.create(request, {}))
    },
    delete: () => cluster.complete(topics.delete(DeleteTopicRequest.create({ name }), {})),
    async partitions() {
      const request = DescribeTopicRequest.create({ name })
      return (await cluster.complete(topics.catalog.describe(request, {}))).topic?.partitions ?? []
    },
    async append(partition: number, record: string) {
      const request = AppendRequest.create({
        topic: name,
        partition,
        records: [Buffer.from(record)],
      })
      return (await cluster.complete(topics.append(request, {}))).baseOffset
    },
    async read(partition: number) {
      const request = ReadRequest.create({ topic: name, partition })
      return (await cluster.complete(topics.read(request, {}))).records.map(String)
    },
  }
}

/** Whether each broker is online, according to the named member. */
async function brokersAt(cluster: SimulatedCluster, member: string, linearizable = false) {
  const { brokers } = await cluster.complete(cluster.topics(member).brokers.list({ linearizable }))
  return Object.fromEntries(brokers.map(({ name, isOnline }) => [name, isOnline]))
}

test('a running broker stays online across leader changes', async () => {
  const cluster = await SimulatedCluster.start()
  const [leader, other] = await leaderFirst(cluster)
  const all = { a: true, b: true, c: true }
  expect(await brokersAt(cluster, 'a')).toEqual({})
  for (const name of cluster.running) {
    await cluster.complete(cluster.topics(name).brokers.register(self))
  }
  expect(Object.keys(await brokersAt(cluster, other, true)).sort()).toEqual(['a', 'b', 'c'])
  await cluster.advance(1000)
  expect(await brokersAt(cluster, other)).toEqual(all)

  cluster.kill(leader)
  await cluster.advance(20_000)
  expect(await brokersAt(cluster, other)).toEqual({ ...all, [leader]: false })
  await cluster.start(leader)
  await cluster.advance(1000)
  expect(await brokersAt(cluster, leader)).toEqual(all)
})

test('an unregistered broker is not listed, and ends its heartbeat', async () => {
  const cluster = await SimulatedCluster.start({ names: ['a'] })
  const { brokers } = cluster.topics('a')
  await cluster.complete(brokers.register(self))
  await cluster.advance(1000)
  expect(await brokersAt(cluster, 'a')).toEqual({ a: true })
  await cluster.complete(brokers.unregister(self))
  expect(await brokersAt(cluster, 'a')).toEqual({})
  const leases = () => cluster.store('a').storageStatus().leases
  expect(leases()).toBeLessThan(2)
  await cluster.until(() => leases() === 0, 20_000)
})

test('partitions fail over from a lost broker, which catches up when it returns', async () => {
  const cluster = await SimulatedCluster.start()
  const [a, c] = [ordersAt(cluster, 'a'), ordersAt(cluster, 'c')]
  const lostId = cluster.idOf('b')
  await a.create(3)
  for (const partition of [0, 1, 2]) await a.append(partition, 'before')
  cluster.kill('b')
  for (const partition of [0, 1, 2]) {
    expect(await a.append(partition, 'during')).toBe(1)
    expect(await c.read(partition)).toEqual(['before', 'during'])
  }
  await cluster.advance(10_000)
  expect((await a.partitions()).map(({ leaderId }) => leaderId)).not.toContain(lostId)
  await cluster.start('b')
  cluster.kill('a')
  for (const partition of [0, 1, 2]) {
    expect(await ordersAt(cluster, 'b').append(partition, 'after')).toBe(2)
    expect(await c.read(partition)).toEqual(['before', 'during', 'after'])
  }
})

test('an offline broker does not block a deletion, and removes its partitions when it returns', async () => {
  const cluster = await SimulatedCluster.start()
  const [leader, lost] = await leaderFirst(cluster)
  await ordersAt(cluster, leader).create(3)
  cluster.kill(lost)
  expect(await ordersAt(cluster, leader).delete()).toMatchObject({
    raftGroupsStopped: 0,
    failures: [expect.stringMatching(`^broker ${lost} \\([0-9a-f]{16}\\) has not stopped`)],
  })
  await cluster.start(lost)
  const returned = ordersAt(cluster, lost)
  expect((await returned.create(3)).topic?.partitions).toHaveLength(3)
  expect(await returned.delete()).toMatchObject({ raftGroupsStopped: 3 })
})

test('a member that replaces a broker inherits its partitions', async () => {
  const cluster = await SimulatedCluster.start({ flags: ['--engine=level'] })
  const a = ordersAt(cluster, 'a')
  await a.create(1)
  await a.append(0, 'one')
  cluster.wipeDisk('b')
  await cluster.start('b', ['--replace=b'])
  await cluster.advance(30_000)
  const [partition] = await a.partitions()
  expect(new Set(partition?.replicas.map(({ brokerId }) => brokerId))).toEqual(
    new Set(cluster.running.map((name) => cluster.idOf(name))),
  )
  cluster.kill('c')
  expect(await a.read(0)).toEqual(['one'])
  expect(await a.append(0, 'two')).toBe(1)
})
