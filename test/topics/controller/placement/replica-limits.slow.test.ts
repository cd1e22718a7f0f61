import { expect, test, vi } from 'vitest'
import { topicController } from '../../../../src/base/caller.js'
import type { MetastoreError } from '../../../../src/base/errors/errors.js'
import { ReplicatedStore } from '../../../../src/store/replicated-store.js'
import {
  brokerKey,
  encodeBroker,
  encodeTopic,
  topicKey,
} from '../../../../src/topics/controller/metadata/metadata-schema.js'
import { put, txn } from '../../../../src/topics/controller/metadata/requests.js'
import {
  CreatePartitionsRequest,
  CreateTopicRequest,
  DeleteTopicRequest,
} from '../../../../src/wire/index.js'
import { SimulatedTopic } from '../simulated-topic.js'

const rejected = { code: 'too-many-replicas' }

/** Gives each member the heap for which its default limit is the given one. */
async function withLimits(...limits: number[]): Promise<SimulatedTopic> {
  const cluster = new SimulatedTopic(1)
  for (const [index, limit] of limits.entries())
    cluster.heapBytes.set(BigInt(index + 1), limit * 40 * 1024)
  await cluster.startAll()
  await cluster.clock.complete(cluster.at(1n).topics.brokers.registerAll())
  await cluster.clock.advance(500)
  return cluster
}

function create(cluster: SimulatedTopic, request: Partial<CreateTopicRequest>, via = 1n) {
  const defaults = { name: 'other', partitions: 1, replicationFactor: 1 }
  return cluster.at(via).topics.create(CreateTopicRequest.create({ ...defaults, ...request }), {})
}

function hosted(cluster: SimulatedTopic) {
  return cluster.ids.map((id) => (cluster.isUp(id) ? cluster.at(id).groups?.list().length : 0))
}

test('requests are rejected at the limit of any broker, until a deletion makes room', async () => {
  const cluster = await withLimits(9, 9, 2)
  const { clock } = cluster
  await cluster.create(3, 2)
  for (const dryRun of [true, false]) {
    await expect(clock.complete(create(cluster, { replicationFactor: 3, dryRun }))).rejects.toThrow(
      /partitions of topic other need 3 more replicas.*0003 has 2 of 2.*--max-partition-replicas/,
    )
  }
  const larger = CreatePartitionsRequest.create({ name: 'orders', partitions: 3 })
  const growing = cluster.at(2n).topics.createPartitions(larger, {})
  await expect(clock.complete(growing)).rejects.toMatchObject(rejected)
  await clock.complete(create(cluster, { partitions: 4, replicationFactor: 2 }))
  expect(hosted(cluster)).toEqual([6, 6, 2])
  await cluster.delete()
  await clock.complete(create(cluster, { name: 'third', replicationFactor: 3 }, 2n))
  expect(hosted(cluster)).toEqual([5, 5, 1])
})

test('a reassignment to a full broker is rejected, even while it is down', async () => {
  const cluster = await withLimits(5, 5, 1)
  await cluster.create(1, 3)
  cluster.crash(3n, false)
  await cluster.clock.advance(10_000)
  await expect(cluster.move([3n])).rejects.toMatchObject(rejected)
  await cluster.move([2n])
})

test.each([
  { limit: 4, sizes: [1, 1, 1, 1, 1, 1, 1, 1, 1], total: 4 },
  { limit: 70, sizes: [40, 40, 40], total: 40 },
])('concurrent requests to all members stay within $limit', async ({ limit, sizes, total }) => {
  const cluster = await withLimits(limit, 1, 1)
  for (const brokerId of [2n, 3n])
    await cluster.clock.complete(cluster.at(1n).topics.brokers.unregister({ brokerId }))
  await cluster.clock.advance(100)
  const outcomes = sizes.map((partitions, index) =>
    create(cluster, { name: `t${index}`, partitions }, BigInt(1 + (index % 3))).then(
      () => undefined,
      (error: MetastoreError) => error.code,
    ),
  )
  const codes = await cluster.clock.complete(Promise.all(outcomes))
  expect(new Set(codes)).toEqual(new Set([undefined, rejected.code]))
  expect(hosted(cluster)).toEqual([total, 0, 0])
})

test('the healer waits for room on a broker', async () => {
  const cluster = await withLimits(3, 3, 3)
  await cluster.create(1, 1)
  await cluster.clock.complete(create(cluster, { partitions: 6 }))
  // Partitions of another cluster's broker can go anywhere, as after a restore.
  await cluster.clock.complete(assignToForeignBroker(cluster, 'restored', 4))
  await cluster.clock.advance(3_000)
  expect(hosted(cluster)).toEqual([3, 3, 3])
  await cluster.delete({ name: 'other' })
  await cluster.clock.advance(3_000)
  expect(hosted(cluster).reduce((sum = 0, count = 0) => sum + count)).toBe(5)
})

function assignToForeignBroker(cluster: SimulatedTopic, name: string, count: number) {
  const topic = encodeTopic({
    replicationFactor: 1,
    partitions: Array.from({ length: count }, () => [9n]),
    moves: new Map(),
    leaving: new Map(),
    config: new Map(),
  })
  const request = txn([], [put(brokerKey(9n), encodeBroker('old')), put(topicKey(name), topic)])
  return cluster.at(1n).store.txn(request, { caller: topicController })
}

test('a member with more replicas than its heap holds runs the oldest topics', async () => {
  const cluster = await withLimits(9, 9, 9)
  const { clock } = cluster
  await cluster.create(3, 2)
  await clock.complete(create(cluster, { partitions: 3, replicationFactor: 3 }))
  for (const id of cluster.ids) {
    cluster.crash(id, false)
    cluster.heapBytes.set(id, 60 * 1024)
  }
  await cluster.startAll()
  expect(await cluster.append('one')).toBe(0)
  await clock.complete(cluster.at(1n).store.put({ key: Buffer.from('key') }))
  const running = () => cluster.running.map(({ counts }) => counts.groupsRunning)
  expect(running()).toEqual([2, 2, 2])
  expect((await cluster.delete()).failures).toEqual([])
  expect(await cluster.append('two', 1n, { topic: 'other', partition: 2 })).toBe(0)
  expect(running()).toEqual([3, 3, 3])
  await cluster.delete({ name: 'other' })
  expect(hosted(cluster)).toEqual([0, 0, 0])
})

test('all leaders of a large topic are recorded, a limited number at a time', async () => {
  const cluster = await withLimits(600, 600, 600)
  const { store } = cluster.at(1n)
  let [inFlight, most] = [0, 0]
  vi.spyOn(store, 'txn').mockImplementation(function (...request) {
    most = Math.max(most, ++inFlight)
    return ReplicatedStore.prototype.txn.apply(this, request).finally(() => inFlight--)
  })
  expect((await cluster.create(1, 900)).warnings).toEqual([])
  expect(most).toBe(256)
})

test('the work of creating and deleting a topic does not depend on the other topics', async () => {
  let lookups = 0
  const counted =
    <Result>(look: (id: bigint) => Result) =>
    (id: bigint) => {
      lookups++
      return look(id)
    }
  const cluster = await SimulatedTopic.start((groups) => ({
    ...groups,
    has: counted(groups.has),
    status: counted(groups.status),
    list: () => {
      lookups += groups.list().length
      return groups.list()
    },
  }))
  const { clock } = cluster
  const cost = async () => {
    await clock.advance(100)
    lookups = 0
    await clock.complete(create(cluster, {}))
    const request = DeleteTopicRequest.create({ name: 'other' })
    await clock.complete(cluster.at(1n).topics.delete(request, {}))
    return lookups
  }
  await cluster.create(1)
  const alone = await cost()
  const others = Array.from({ length: 30 }, (_, index) => create(cluster, { name: `t${index}` }))
  await clock.complete(Promise.all(others))
  expect(alone).toBeGreaterThan(0)
  expect(await cost()).toBeLessThanOrEqual(2 * alone)
})
