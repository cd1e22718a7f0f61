import { expect, test } from 'vitest'
import { AppendBatch } from '../../../../src/wire/index.js'
import { SimulatedTopic } from '../simulated-topic.js'

async function threePartitions(replicas: number): Promise<SimulatedTopic> {
  const topic = await SimulatedTopic.start()
  await topic.create(replicas, 3)
  return topic
}

/** Starts an append of one record to each partition. */
function begin(topic: SimulatedTopic, via: bigint, partitions: number[], topicId = 0) {
  const batches = partitions.map((partition) =>
    AppendBatch.create({ partition, records: [Buffer.from('a')], producerId: 9n }),
  )
  const request = { topic: 'orders', topicId, batches }
  return topic.at(via).topics.appendMany(request, {})
}

function outcomes(topic: SimulatedTopic, via: bigint, partitions: number[], topicId = 0) {
  const settle = (append) =>
    append.then(
      ({ baseOffset }) => baseOffset,
      ({ code }) => code,
    )
  const all = begin(topic, via, partitions, topicId).then((each) => Promise.all(each.map(settle)))
  return topic.clock.complete(all)
}

test('batches reach every leader, and are duplicates of each other and of an Append', async () => {
  const topic = await threePartitions(3)
  await topic.append('before', 1n, { partition: 1 })
  expect(await outcomes(topic, 1n, [0, 1, 2, 3])).toEqual([0, 1, 0, 'topic-not-found'])
  expect(await outcomes(topic, 2n, [0, 1, 2])).toEqual([0, 1, 0])
  expect(await topic.append('a', 3n, { partition: 1, producerId: 9n })).toBe(1)
  expect(await topic.read(1n, { partition: 1 })).toEqual(['before', 'a'])
})

test('a batch does not wait for a leader', async () => {
  const topic = await threePartitions(1)
  topic.crash(1n, false)
  await topic.clock.advance(5000)
  const startMs = topic.clock.nowMs()
  expect(await outcomes(topic, 2n, [0, 1, 2])).toEqual(['partition-leaderless', 0, 0])
  expect(topic.clock.nowMs() - startMs).toBeLessThan(1000)
})

test('a batch whose leader loses its quorum has an unknown outcome, and delays no other', async () => {
  const topic = await threePartitions(3)
  topic.network(topic.groupId).isolate(1n)
  const [stalled, other] = await topic.clock.complete(begin(topic, 1n, [0, 1]))
  const seen: unknown[] = []
  const first = stalled.catch(({ code }) => seen.push(code))
  void other.then(({ baseOffset }) => seen.push(baseOffset))
  await topic.clock.complete(first)
  expect(seen).toEqual([0, 'leader-failed'])
})

test('batches do not reach a re-created topic', async () => {
  const topic = await threePartitions(1)
  const { topicId } = await topic.describe()
  await topic.delete()
  await topic.create(1, 3)
  expect(await outcomes(topic, 1n, [0, 1], topicId)).toEqual(Array(2).fill('topic-not-found'))
})

test('a request with more than 1,000 batches appends nothing', async () => {
  const topic = await threePartitions(1)
  const tooMany = outcomes(topic, 1n, Array(1001).fill(0))
  await expect(tooMany).rejects.toMatchObject({ code: 'request-too-large' })
  expect(await topic.read()).toEqual([])
  expect(await outcomes(topic, 1n, Array(1000).fill(0))).toEqual(Array(1000).fill(0))
})
