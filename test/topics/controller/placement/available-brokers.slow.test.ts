import { expect, test } from 'vitest'
import { topicController } from '../../../../src/base/caller.js'
import { putTopic } from '../../../../src/topics/controller/metadata/requests.js'
import { CreateTopicRequest } from '../../../../src/wire/index.js'
import { addEmpty, findingsOf } from '../../../remedies/simulated-operator.js'
import { SimulatedCluster } from '../../../sim/simulated-cluster.js'
import { SimulatedTopic } from '../simulated-topic.js'

const name = 'orders'

async function copiesOf(topic: SimulatedTopic, via = 1n) {
  return (await topic.describe(via)).partitions.map(({ replicas }) => replicas.length)
}

function grow(topic: SimulatedTopic, partitions: number) {
  return topic.clock.complete(topic.at(1n).topics.createPartitions({ name, partitions }, {}))
}

test.each([
  [1, 1],
  [2, 2],
  [3, 3],
  [5, 3],
])('without a count, %i voters hold %i copies', async (voters, copies) => {
  const topic = new SimulatedTopic(1)
  topic.ids = [1n, 2n, 3n, 4n, 5n].slice(0, voters)
  await topic.startAll()
  const request = CreateTopicRequest.create({ name, partitions: 1, dryRun: true })
  const planned = await topic.clock.complete(topic.at(1n).topics.create(request, {}))
  expect(planned.topic.partitions[0].replicas).toHaveLength(copies)
  await topic.create(0)
  await grow(topic, 2)
  await topic.move(topic.hosts.toReversed())
  await topic.clock.advance(5_000)
  expect(await copiesOf(topic)).toEqual([copies, copies])
  expect(topic.at(1n).counts.findings()).toMatchObject({ totals: { underReplicated: 0 } })
})

test('a topic that is created while a member is down gains its third copy', async () => {
  const topic = await SimulatedTopic.start()
  await topic.clock.advance(5_000)
  topic.crash(3n, true)
  await topic.clock.advance(5_000)
  await topic.create(0)
  await grow(topic, 2)
  await topic.append('one')
  expect(await copiesOf(topic)).toEqual([2, 2])
  await topic.startAll()
  await topic.clock.advance(10_000)
  expect(await copiesOf(topic)).toEqual([3, 3])
  await expect(topic.move([1n, 2n])).rejects.toThrow('exactly 3 distinct brokers')
  topic.crash(1n, true)
  await topic.clock.advance(5_000)
  expect(await topic.read(3n)).toEqual(['one'])
})

test('a topic never starts with one copy because the other brokers are offline', async () => {
  const topic = await SimulatedTopic.withReplicas(1)
  await topic.delete()
  const { store } = topic.at(1n)
  // Their heartbeats lapse, while they still vote.
  for (const id of [2n, 3n]) topic.at(id).topics.close()
  await topic.clock.advance(20_000)
  expect(store.getRaftStatus().leaderId).not.toBe(0n)
  await expect(topic.create(0)).rejects.toMatchObject({ code: 'too-few-brokers' })
})

test.each([1, 2, 3])('without a count, an existing topic keeps its %i', async (replicas) => {
  const topic = await SimulatedTopic.withReplicas(replicas)
  expect((await topic.create(0)).topic.replicationFactor).toBe(replicas)
  await expect(topic.create(0, 2)).rejects.toMatchObject({ code: 'topic-exists' })
  await topic.clock.advance(5_000)
  expect(await copiesOf(topic)).toEqual([replicas])
  expect(topic.at(1n).counts.findings().singleCopies).toEqual([])
})

test('as a cluster grows and shrinks, only topics without a count follow it', async () => {
  const cluster = await SimulatedCluster.start({ names: ['a'] })
  const { topics, store } = cluster.machine('a').port.services
  const create = (name: string, replicationFactor: number) =>
    cluster.complete(
      topics.create(CreateTopicRequest.create({ name, partitions: 1, replicationFactor }), {}),
    )
  const find = (name: string) => cluster.complete(topics.catalog.find({ name, topicId: 0 }, true))
  const state = async () => {
    await cluster.clock.advance(10_000)
    const copies = []
    for (const each of ['default', 'chosen', 'old'])
      copies.push((await find(each)).stored.partitions[0].length)
    const findings = (await findingsOf(cluster, 'a')).filter(({ id }) =>
      /^(topics|partitions)-/.test(id),
    )
    return [copies, findings.map(({ detail }) => detail)]
  }
  await create('default', 0)
  await create('chosen', 1)
  await create('old', 1)
  const unmarked = { ...(await find('old')).stored, isSingleCopyChosen: false }
  await cluster.complete(store.txn(putTopic(unmarked), { caller: topicController }))
  expect(await state()).toEqual([[1, 1, 1], []])

  await addEmpty(cluster, 'a', 'bcd')
  // A program's start confirms nothing: clients up to 0.10.0 send 1 for no count.
  await create('old', 1)
  expect(await state()).toEqual([[3, 1, 1], ['1 topic has one replica: old']])

  for (const each of 'bcd') {
    await cluster.complete(cluster.store('a').cluster.removeMember({ id: cluster.idOf(each) }))
    await cluster.stop(each)
    await cluster.clock.advance(10_000)
  }
  expect(await state()).toEqual([[1, 1, 1], []])
})
