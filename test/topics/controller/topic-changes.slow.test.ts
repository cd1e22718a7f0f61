import { expect, test } from 'vitest'
import { MetastoreError } from '../../../src/base/errors/errors.js'
import { partitionOf, topicIdOf } from '../../../src/topics/controller/metadata/metadata-schema.js'
import { SimulatedTopic } from './simulated-topic.js'

test('creation waits at most 30 seconds, reports a missing leader and records it once elected', async () => {
  let release = () => {}
  const released = new Promise<void>((resolve) => {
    release = resolve
  })
  const topic = await SimulatedTopic.start((groups) => ({
    ...groups,
    start: (group) => released.then(() => groups.start(group)),
  }))
  // The first topic waits for all members to come online.
  topic.crash(3n, false)
  const startMs = topic.clock.nowMs()
  expect((await topic.create(2)).warnings).toEqual(['partition 0 has no leader yet'])
  expect(topic.clock.nowMs() - startMs).toBeLessThan(30_100)
  release()
  await topic.clock.advance(3_000)
  expect((await topic.describe())?.partitions[0]?.leaderId).toBe(1n)
})

test('an added partition that cannot start is reported in the response and starts later', async () => {
  let isFull = true
  const topic = await SimulatedTopic.withReplicas(1, (groups) => ({
    ...groups,
    start: async (group) => {
      if (isFull && partitionOf(group.id) === 1) throw new MetastoreError('no-space')
      await groups.start(group)
    },
  }))
  const adding = topic.at(1n).topics.createPartitions({ name: 'orders', partitions: 2 }, {})
  expect((await topic.clock.complete(adding)).warnings).toEqual([
    expect.stringContaining('cannot start its partitions'),
    'partition 1 has no leader yet',
  ])
  isFull = false
  expect(await topic.append('one', 1n, { partition: 1 })).toBe(0)
})

test('preferred leaders are restored in batches', async () => {
  let transfers = 0
  let mostTransfers = 0
  const topic = await SimulatedTopic.start((groups) => ({
    ...groups,
    transferLeadership: (...transfer) => {
      mostTransfers = Math.max(mostTransfers, ++transfers)
      return groups.transferLeadership(...transfer).finally(() => transfers--)
    },
  }))
  const leaders = async () => (await topic.describe())?.partitions.map(({ leaderId }) => leaderId)
  await topic.create(3, 105)
  const preferred = await leaders()
  topic.isolate(3n)
  await topic.clock.advance(3_000)
  topic.heal()
  await topic.clock.advance(3_000)
  expect(await leaders()).not.toContain(3n)
  await topic.clock.complete(topic.at(1n).topics.electPreferred({ name: 'orders' }, {}))
  expect([await leaders(), mostTransfers]).toEqual([preferred, 32])
})

test('deleting by ID does not affect a re-created topic', async () => {
  const topic = await SimulatedTopic.withReplicas(1)
  const topicId = topicIdOf(topic.groupId)
  expect(await topic.delete({ topicId })).toMatchObject({ name: 'orders', raftGroupsStopped: 1 })
  await topic.create(1)
  for (const name of ['', 'orders']) {
    await expect(topic.delete({ name, topicId })).rejects.toMatchObject({ code: 'topic-not-found' })
  }
})
