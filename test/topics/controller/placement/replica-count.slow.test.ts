import { expect, test } from 'vitest'
import { SimulatedTopic } from '../simulated-topic.js'

function alter(topic: SimulatedTopic, replicationFactor: number, via = 1n, dryRun = false) {
  const request = { name: 'orders', replicationFactor, dryRun }
  return topic.clock.complete(topic.at(via).topics.alterReplicas(request, {}))
}

const tooFew = { code: 'too-few-brokers' }

test.each([1, 2])('overlapping changes and power losses lose no record (seed %i)', async (seed) => {
  const topic = new SimulatedTopic(seed)
  const { clock, random } = topic
  await topic.startAll()
  await topic.create(1)
  const acknowledged = new Map<string, number>()
  let sent = 0
  const write = async (count: number, pauseMs: number) => {
    for (let left = count; left > 0; left--) {
      const text = `${sent++}`
      topic.beginAppend(text, topic.running[0]?.id).then(
        ({ baseOffset }) => acknowledged.set(text, baseOffset),
        () => {},
      )
      await clock.advance(pauseMs)
    }
  }
  for (const last of [3, 1, 2, 3, 2, 1]) {
    for (const count of [1 + random.below(3), last]) {
      await alter(topic, count)
      await write(random.below(20), 1 + random.below(5))
    }
    topic.crash(BigInt(1 + random.below(3)), true)
    await write(random.below(10), 300)
    await topic.startAll()
    await clock.advance(25_000)
    expect([topic.hosts.length, await topic.moves(), topic.fatal]).toEqual([last, [], []])
    const records = await topic.read()
    expect([...acknowledged].filter(([text, offset]) => records[offset] !== text)).toEqual([])
    for (const id of topic.hosts) expect(topic.status(id)?.endOffset).toBe(records.length)
  }
  expect(acknowledged.size).toBeGreaterThan(20)
})

test('with a member down, a lower count drops its replica, and a higher one is rejected', async () => {
  const topic = await SimulatedTopic.withReplicas(3)
  await expect(alter(topic, 4)).rejects.toMatchObject(tooFew)
  await expect(alter(topic, 0)).rejects.toMatchObject({ code: 'invalid-topic' })
  topic.crash(1n, true)
  await topic.clock.advance(5_000)
  await topic.append('newest', 2n)
  await alter(topic, 3, 2n)
  await alter(topic, 1, 2n)
  await topic.clock.advance(5_000)
  await expect(alter(topic, 3, 2n)).rejects.toMatchObject(tooFew)
  await topic.startAll()
  await topic.clock.advance(5_000)
  expect([topic.hosts, await topic.read()]).toEqual([[2n], ['newest']])
})

test('the other copies stay until the remaining one has caught up', async () => {
  const topic = await SimulatedTopic.withReplicas(3)
  topic.crash(1n, false)
  await topic.clock.advance(5_000)
  await topic.append('newest', 2n)
  topic.network(topic.groupId).isolate(1n)
  await topic.startAll()
  await topic.clock.advance(5_000)
  await alter(topic, 1)
  await topic.clock.advance(10_000)
  expect(topic.hosts).toEqual([1n, 2n, 3n])
  expect(topic.status(1n)?.endOffset).toBe(0)
  topic.heal()
  await topic.clock.advance(20_000)
  expect([topic.hosts, (await topic.read()).at(-1)]).toEqual([[1n], 'newest'])
})

test('a lower count does not keep a damaged replica', async () => {
  const topic = await SimulatedTopic.withReplicas(3)
  topic.network(topic.groupId).isolate(2n)
  topic.at(2n).groups?.reportDamage(topic.groupId, { file: 'log', reason: 'a test' })
  await topic.clock.advance(100)
  await alter(topic, 2)
  await topic.clock.advance(5_000)
  expect(topic.hosts).toEqual([1n, 3n])
})

test('a partition without a working majority is left alone until it has one', async () => {
  const topic = await SimulatedTopic.withReplicas(1)
  await topic.append('only')
  topic.crash(1n, false)
  await topic.clock.advance(5_000)
  await expect(alter(topic, 2, 2n)).rejects.toThrow('too few working replicas')
  await topic.startAll()
  await topic.clock.advance(5_000)
  await alter(topic, 2, 2n)
  await topic.clock.advance(5_000)
  expect([topic.hosts.length, await topic.read()]).toEqual([2, ['only']])
})

test('repeating a change replaces a target that has gone down', async () => {
  const topic = await SimulatedTopic.withReplicas(1)
  await alter(topic, 2)
  topic.crash(2n, false)
  await topic.clock.advance(5_000)
  expect(await topic.moves()).toEqual([[1n, 2n]])
  const listing = topic.at(1n).topics.catalog.reassignments({ name: 'orders' }, {})
  expect((await topic.clock.complete(listing)).topics).toMatchObject([
    { partitions: [{ leaderId: 1n }] },
  ])
  await alter(topic, 2)
  await topic.clock.advance(5_000)
  expect([topic.hosts, await topic.moves()]).toEqual([[1n, 3n], []])
})

test('registers a voter only if the brokers are too few, and not in a dry run', async () => {
  const topic = await SimulatedTopic.withReplicas(1)
  const { brokers } = topic.at(1n).topics
  await topic.clock.complete(brokers.unregister({ brokerId: 2n }))
  await alter(topic, 3, 1n, true)
  await alter(topic, 2)
  await topic.clock.advance(5_000)
  expect(topic.hosts).toEqual([1n, 3n])
  await alter(topic, 3)
  await topic.clock.advance(5_000)
  const replicas = (await topic.describe())?.partitions[0]?.replicas
  expect(replicas?.map(({ name }) => name)).toEqual(['m1', 'm3', 'm2'])
})

test('a count beyond the replica limit changes nothing', async () => {
  const topic = new SimulatedTopic(1)
  for (const id of topic.ids) topic.start(id, '--max-partition-replicas=2')
  await topic.startAll()
  await topic.create(1, 3)
  await expect(alter(topic, 3)).rejects.toMatchObject({ code: 'too-many-replicas' })
  expect([(await topic.describe())?.replicationFactor, await topic.moves()]).toEqual([1, []])
})
