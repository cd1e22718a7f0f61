import { expect, test, vi } from 'vitest'
import { toHexId } from '../../../src/base/ids.js'
import { groupIdOf } from '../../../src/topics/controller/metadata/metadata-schema.js'
import { DiskStorage } from '../../../src/topics/partitions/storage.js'
import { AppendRequest, CreateTopicRequest, DeleteTopicRequest } from '../../../src/wire/index.js'
import { partitionsDirectory, SimulatedBrokers } from './simulated-brokers.js'
import { SimulatedTopic } from './simulated-topic.js'

test('a deleted topic leaves no data behind', async () => {
  const brokers = new SimulatedBrokers(1)
  const { clock } = brokers
  for (const id of brokers.ids) brokers.start(id)
  await clock.until(() => brokers.running.length === 3)
  const [{ topics }] = brokers.running as [(typeof brokers.running)[0]]
  const createAndDelete = async (name: string, partitions: number) => {
    const create = CreateTopicRequest.create({ name, partitions, replicationFactor: 3 })
    const { topic } = await clock.complete(topics.create(create, {}))
    const groupIds = Array.from({ length: partitions }, (_, partition) =>
      groupIdOf(topic?.topicId ?? 0, partition),
    )
    for (let partition = 0; partition < partitions; partition++) {
      const append = AppendRequest.create({ topic: name, partition, records: [Buffer.alloc(100)] })
      await clock.complete(topics.append(append, {}))
    }
    expect((await brokers.remainsOf(groupIds)).length).toBe(3 * partitions)
    await clock.complete(topics.delete(DeleteTopicRequest.create({ name }), {}))
    await clock.advance(60_000)
    expect(await brokers.remainsOf(groupIds)).toEqual([])
    expect(brokers.running.map(({ groups }) => groups?.list())).toEqual([[], [], []])
    return clock.waiting
  }
  const timers = await createAndDelete('first', 1)
  expect(await createAndDelete('second', 20)).toBe(timers)
})

test('a group whose files cannot be deleted is not reported as stopped, and is removed later', async () => {
  const topic = await SimulatedTopic.withReplicas(1)
  const disk = topic.disk(1n)
  await topic.clock.complete(
    disk.makeDirectory(`${partitionsDirectory}/records/${toHexId(topic.groupId)}`),
  )
  const removal = vi.spyOn(disk, 'remove').mockRejectedValue(new Error('busy'))
  expect((await topic.delete()).raftGroupsStopped).toBe(0)
  removal.mockRestore()
  await topic.clock.advance(1_000)
  expect(await topic.remainsOf([topic.groupId])).toEqual([])
  expect(topic.at(1n).counts).toMatchObject({ groupsRunning: 0, groupsStopped: 1 })
})

test('a group newer than the known metadata is quarantined', async () => {
  const topic = await SimulatedTopic.withReplicas(1)
  const { clock, random } = topic
  const id = groupIdOf(topic.at(1n).store.header().revision + 8, 0)
  const fileSystem = topic.disk(1n)
  const openStorage = () => {
    topic.crash(1n, false)
    fileSystem.handTo(clock)
    return clock.complete(
      DiskStorage.open({ fileSystem, directory: partitionsDirectory, memberId: 1n, random, clock }),
    )
  }
  const storage = await openStorage()
  const entries = [{ index: 2, term: 1, kind: 'normal', data: Buffer.from('kept') }] as const
  await clock.complete(storage.open({ id, replicas: [1n] }))
  await clock.complete(
    storage.append(id, { checkpoint: undefined, entries, hardState: undefined, mustSync: true }),
  )
  await clock.complete(storage.close())
  await topic.startAll()
  await topic.read()
  await topic.delete()
  await topic.create(1, 8)
  // The ID could now belong to a deleted topic.
  topic.crash(1n, true)
  await topic.startAll()
  await topic.read()
  await clock.complete(fileSystem.remove(`${partitionsDirectory}/unknown/${toHexId(id)}`))
  const found = await clock.complete((await openStorage()).open({ id, replicas: [1n] }))
  expect(found).toMatchObject({ entries })
})

test.each([
  ['is deleted if the history shows its topic', false],
  ['is set aside if the history does not', true],
])('a replica that the metadata no longer names at startup %s', async (_, isCompacted) => {
  const topic = await SimulatedTopic.withReplicas(3)
  await topic.append('kept')
  await topic.clock.advance(1_000)
  topic.crash(3n, false)
  await topic.delete()
  const { store } = topic.at(1n)
  if (isCompacted) await topic.clock.complete(store.compact({ revision: store.header().revision }))
  await topic.startAll()
  await topic.clock.advance(10_000)
  expect(topic.at(3n).groups?.list()).toEqual([])
  const copies = `${partitionsDirectory}/set-aside`
  const copy = `${copies}/${toHexId(topic.groupId)}/1/log.aside`
  expect(topic.disk(3n).filesUnder(copies)).toEqual(isCompacted ? [copy] : [])
  expect(topic.disk(1n).filesUnder(copies)).toEqual([])
})
