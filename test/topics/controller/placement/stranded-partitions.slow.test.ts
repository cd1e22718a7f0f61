import { expect, test } from 'vitest'
import { AcceptDataLossRequest } from '../../../../src/wire/index.js'
import { partitionsDirectory } from '../simulated-brokers.js'
import { SimulatedTopic } from '../simulated-topic.js'

async function withMembers(count: number, replicas: number, seed = 1) {
  const topic = new SimulatedTopic(seed)
  topic.ids = Array.from({ length: count }, (_, at) => BigInt(at + 1))
  await topic.startAll()
  await topic.create(replicas)
  await topic.append('one')
  await topic.clock.advance(1_000)
  return topic
}

async function lose(topic: SimulatedTopic, ids: bigint[], via: bigint) {
  for (const id of ids) topic.crash(id, true)
  await topic.clock.advance(10_000)
  for (const id of ids) await topic.clock.complete(topic.at(via).store.cluster.removeMember({ id }))
  await topic.clock.advance(3_000)
}

async function start(topic: SimulatedTopic, id: bigint, ...flags: string[]) {
  topic.start(id, ...flags)
  await topic.clock.until(() => topic.running.some((each) => each.id === id))
}

async function force(topic: SimulatedTopic, id: bigint) {
  for (const each of topic.ids) topic.crash(each, true)
  await start(topic, id, '--force-new-cluster')
}

function acceptLoss(topic: SimulatedTopic, via: bigint, partition = 0) {
  const request = AcceptDataLossRequest.create({ name: 'orders', partition })
  return topic.clock.complete(topic.at(via).topics.acceptLoss(request, {}))
}

async function expectHealed(topic: SimulatedTopic, via: bigint, records: string[], count: number) {
  expect(await topic.read(via)).toEqual(records)
  // An election can follow the restart, and only an append with a producer ID is repeated after one.
  expect(await topic.append('after', via, { producerId: 9n })).toBe(records.length)
  await topic.clock.advance(30_000)
  const replicas = topic.hosts.map((id) => topic.status(id))
  const healed = { condition: 'healthy', endOffset: records.length + 1 }
  expect(replicas).toMatchObject(Array(count).fill(healed))
  expect(topic.at(via).counts.unhealthy()).toMatchObject({ lost: 0, offline: 0 })
  expect(topic.fatal).toEqual([])
}

const lost = { code: 'partition-data-lost', message: expect.stringContaining('topic accept-loss') }

test.each([1n, 2n, 3n])('a forced new cluster serves the replica of member %s', async (id) => {
  const topic = await withMembers(3, 3)
  await force(topic, id)
  await expectHealed(topic, id, ['one'], 1)
  topic.crash(id, true)
  await start(topic, id)
  expect(await topic.read(id)).toEqual(['one', 'after'])
})

test('a forced new cluster keeps a record whose commit the survivor has not heard of', async () => {
  const topic = await withMembers(3, 3)
  topic.crash(3n, true)
  await topic.append('two')
  await force(topic, 2n)
  await expectHealed(topic, 2n, ['one', 'two'], 1)
})

test('a forced member may restart without the flag as soon as it is ready', async () => {
  const topic = await withMembers(3, 3)
  await force(topic, 2n)
  await topic.describe(2n)
  while (await topic.clock.complete(topic.at(2n).counts.awaitedReplicas()))
    await topic.clock.advance(1)
  topic.crash(2n, true)
  await start(topic, 2n)
  await expectHealed(topic, 2n, ['one'], 1)
})

test('a partition without a survivor restarts empty, but only on request', async () => {
  const topic = await withMembers(3, 1)
  await force(topic, 2n)
  await topic.clock.advance(30_000)
  await expect(topic.read(2n)).rejects.toMatchObject(lost)
  expect(await acceptLoss(topic, 2n)).toMatchObject({ endOffset: 0 })
  await expectHealed(topic, 2n, [], 1)
})

test('one replica of two continues without a loss to accept', async () => {
  const topic = await withMembers(3, 2)
  await lose(topic, [1n], 3n)
  await expectHealed(topic, 3n, ['one'], 2)
})

test('one replica of three waits until the loss is accepted', async () => {
  const topic = await withMembers(5, 3)
  await lose(topic, [1n, 2n], 5n)
  await expect(topic.read(5n)).rejects.toMatchObject(lost)
  expect(topic.at(5n).counts.unhealthy()).toMatchObject({ lost: 1 })
  expect(await acceptLoss(topic, 5n)).toMatchObject({ firstOffset: 0, endOffset: 1 })
  await expectHealed(topic, 5n, ['one'], 3)
  await expect(acceptLoss(topic, 5n)).rejects.toMatchObject({ code: 'partition-not-lost' })
})

test('no loss is accepted while the last replica is merely down', async () => {
  const topic = await withMembers(7, 3)
  await lose(topic, [1n, 2n], 5n)
  topic.crash(3n, true)
  await expect(topic.read(5n)).rejects.toMatchObject({ code: 'partition-leaderless' })
  await expect(acceptLoss(topic, 5n)).rejects.toThrow('start its brokers that are down')
  await start(topic, 3n)
  await topic.clock.advance(3_000)
  await acceptLoss(topic, 5n)
  await expectHealed(topic, 5n, ['one'], 3)
})

test('no loss is accepted while the remaining replicas can elect a leader', async () => {
  const topic = await withMembers(3, 3)
  await lose(topic, [1n], 3n)
  await expect(acceptLoss(topic, 3n)).rejects.toMatchObject({ code: 'partition-not-lost' })
})

test.each([4n, 5n])('the best of two survivors wins if member %s lags', async (lagging) => {
  const topic = await withMembers(7, 5)
  topic.network(topic.groupId).isolate(lagging)
  await topic.append('two')
  await topic.clock.advance(100)
  await lose(topic, [1n, 2n, 3n], 7n)
  topic.heal()
  await acceptLoss(topic, 7n)
  await expectHealed(topic, 7n, ['one', 'two'], 4)
})

test.each([
  [5, 4],
  [1, 2],
])(
  'a survivor that was down sets its newer records aside, with the count altered to %i',
  async (replicationFactor, hosts) => {
    const topic = await withMembers(7, 5)
    topic.network(topic.groupId).isolate(4n)
    await topic.append('two')
    await topic.clock.advance(100)
    for (const id of topic.ids) topic.network(topic.groupId).isolate(id)
    const request = { name: 'orders', replicationFactor, dryRun: false }
    await topic.clock.complete(topic.at(7n).topics.alterReplicas(request, {}))
    await lose(topic, [1n, 2n, 3n], 7n)
    topic.crash(5n, true)
    topic.heal()
    await topic.clock.advance(10_000)
    await acceptLoss(topic, 7n)
    await start(topic, 5n)
    await expectHealed(topic, 7n, ['one'], hosts)
    expect(topic.disk(5n).filesUnder(`${partitionsDirectory}/set-aside`)).toHaveLength(1)
  },
)

test('a damaged survivor restarts from what it can read', async () => {
  const topic = await withMembers(5, 3)
  await lose(topic, [1n, 2n], 5n)
  topic.at(3n).groups?.reportDamage(topic.groupId, { file: 'log', reason: 'a test' })
  await topic.clock.advance(15_000)
  await expect(topic.read(5n)).rejects.toMatchObject(lost)
  await acceptLoss(topic, 5n)
  await expectHealed(topic, 5n, ['one'], 3)
})

test('a crash after the loss was accepted does not strand the partition again', async () => {
  const topic = await withMembers(5, 3)
  await lose(topic, [1n, 2n], 5n)
  const request = AcceptDataLossRequest.create({ name: 'orders' })
  // The request involves member 3, which may crash before it has responded.
  const accepting = topic
    .at(5n)
    .topics.acceptLoss(request, {})
    .catch((error) => expect(error).toMatchObject({ code: 'no-leader' }))
  while ((await topic.describe(5n))?.partitions[0]?.replicas.length !== 1)
    await topic.clock.advance(1)
  topic.crash(3n, true)
  await start(topic, 3n)
  await topic.clock.complete(accepting)
  await expectHealed(topic, 5n, ['one'], 3)
})

test('a forced start that was interrupted can be repeated', async () => {
  const topic = await withMembers(3, 3)
  await force(topic, 2n)
  await force(topic, 2n)
  await topic.clock.advance(5_000)
  expect(await topic.read(2n)).toEqual(['one'])
})

test('one removed and one damaged replica of three are a loss, although the last is down', async () => {
  const topic = await withMembers(7, 3)
  for (const id of [1n, 3n]) topic.crash(id, true)
  await lose(topic, [2n], 5n)
  topic.disk(1n).erase(partitionsDirectory)
  await start(topic, 1n)
  await topic.clock.advance(30_000)
  await expect(topic.read(5n)).rejects.toMatchObject(lost)
})
