import { expect, test, vi } from 'vitest'
import { topicController } from '../../../src/base/caller.js'
import { prefixRange } from '../../../src/base/encoding/bytes.js'
import { MetastoreError } from '../../../src/base/errors/errors.js'
import { toHexId } from '../../../src/base/ids.js'
import { ReplicatedStore } from '../../../src/store/replicated-store.js'
import { startSweeper } from '../../../src/topics/controller/deletions.js'
import { Metadata } from '../../../src/topics/controller/metadata/metadata.js'
import {
  deletionKey,
  folders,
  groupIdOf,
  topicIdOf,
} from '../../../src/topics/controller/metadata/metadata-schema.js'
import { remove, txn } from '../../../src/topics/controller/metadata/requests.js'
import { DiskStorage } from '../../../src/topics/partitions/storage.js'
import {
  AlarmAction,
  AlarmType,
  AppendRequest,
  CreateTopicRequest,
  DeleteTopicRequest,
} from '../../../src/wire/index.js'
import { unbound } from '../../support/bound-store.js'
import { bytes } from '../../support/requests.js'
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

const secret = 'a record of the deleted topic'

function filesWithSecret(topic: SimulatedTopic): string[] {
  return topic.ids.flatMap((id) =>
    [...topic.disk(id).copy(partitionsDirectory)]
      .filter(([, content]) => content !== 'directory' && content.includes(secret))
      .map(([path]) => `${id}:${path}`),
  )
}

async function topicWithSecret(replicas = 3): Promise<SimulatedTopic> {
  const topic = await SimulatedTopic.withReplicas(replicas)
  await topic.append(secret)
  await topic.clock.advance(1_000)
  expect(filesWithSecret(topic)).toHaveLength(replicas)
  return topic
}

test.each([0, 1_000, 9_990, 10_005, 10_020])(
  "a deleted topic's records leave the log, and others stay, with a power loss after %d ms",
  async (delayMs) => {
    const topic = await topicWithSecret()
    const other = CreateTopicRequest.create({ name: 'other', partitions: 1, replicationFactor: 3 })
    await topic.clock.complete(topic.at(1n).topics.create(other, {}))
    await topic.append('kept', 1n, { topic: 'other' })
    await topic.delete()
    await topic.clock.advance(delayMs)
    for (const id of topic.ids) topic.crash(id, true)
    await topic.startAll()
    await topic.clock.advance(15_000)
    expect(filesWithSecret(topic)).toEqual([])
    expect(await topic.read(1n, { topic: 'other' })).toEqual(['kept'])
    expect(topic.fatal).toEqual([])
  },
)

test('records leave the log of a broker that their partition has moved away from', async () => {
  const topic = await topicWithSecret(1)
  await topic.move([2n])
  await topic.clock.advance(15_000)
  expect(filesWithSecret(topic).map(([id]) => id)).toEqual(['2'])
  await topic.delete()
  await topic.clock.advance(15_000)
  expect(filesWithSecret(topic)).toEqual([])
})

test('a deletion is recorded under the NOSPACE alarm', async () => {
  const topic = await topicWithSecret()
  const alarm = { action: AlarmAction.ACTIVATE, alarm: AlarmType.NOSPACE, memberId: 1n }
  await topic.clock.complete(topic.at(1n).store.alarm(alarm))
  const { topicId } = await topic.delete()
  await topic.clock.advance(15_000)
  expect(filesWithSecret(topic)).toEqual([])
  expect(await valuesUnder(topic, folders.deletions)).toEqual({
    [`__metastore/deletions/${topicId}`]: '{"format":1,"name":"orders","isSwept":true}',
  })
})

test('a topic is deleted even if there is no space for the record', async () => {
  const topic = await topicWithSecret()
  const { store } = topic.at(1n)
  vi.spyOn(store, 'txn').mockImplementation(async function (request, options) {
    if (request.success?.some(({ requestPut }) => requestPut)) throw new MetastoreError('no-space')
    return ReplicatedStore.prototype.txn.call(this, request, options)
  })
  expect(await topic.delete()).toMatchObject({ raftGroupsStopped: 1 })
  expect(await valuesUnder(topic, folders.deletions)).toEqual({})
})

test.each([
  ['is deleted if a record shows the deletion', { isRecorded: true, isCompacted: true }],
  ['is deleted if the history shows its topic', { isRecorded: false, isCompacted: false }],
  ['is set aside if neither does', { isRecorded: false, isCompacted: true }],
])('a replica that the metadata no longer names at startup %s', async (_, given) => {
  const topic = await topicWithSecret()
  topic.crash(3n, false)
  const { topicId } = await topic.delete()
  const { store } = topic.at(1n)
  if (!given.isRecorded) {
    const request = txn([], [remove(deletionKey(topicId))])
    await topic.clock.complete(store.txn(request, { caller: topicController }))
  }
  if (given.isCompacted) {
    await topic.clock.complete(store.compact({ revision: store.header().revision }))
  }
  await topic.startAll()
  await topic.clock.advance(15_000)
  expect(topic.at(3n).groups?.list()).toEqual([])
  const copy = `3:${partitionsDirectory}/set-aside/${toHexId(topic.groupId)}/1/log.aside`
  expect(filesWithSecret(topic)).toEqual(given.isCompacted && !given.isRecorded ? [copy] : [])
})

test("only a deleted topic's offsets are cleared, in every namespace, even after a crash", async () => {
  const topic = await SimulatedTopic.withReplicas(3)
  const topicId = topicIdOf(topic.groupId)
  const offsets = (id: number) => JSON.stringify({ topicId: id, owner: 'o', offsets: { 0: 7 } })
  const cleared = ['__consumers/orders/a', 'app/__consumers/orders/b/c', 'z__consumers/orders/d']
  const kept = {
    '__consumers/orders/successor': offsets(topicId + 1),
    '__consumers/orders/text': 'not offsets',
    '__consumers/orders-2/a': offsets(topicId),
    ...Object.fromEntries(Array.from({ length: 2500 }, (_, at) => [`key/${at}`, ''])),
  }
  const entries = [...Object.entries(kept), ...cleared.map((key) => [key, offsets(topicId)])]
  const { store } = topic.at(1n)
  await topic.clock.complete(
    Promise.all(entries.map(([key, value]) => store.put({ key: bytes(key), value: bytes(value) }))),
  )
  await topic.delete()
  for (const id of topic.ids) topic.crash(id, true)
  await topic.startAll()
  await topic.clock.advance(15_000)
  const stub = JSON.stringify({ topicId, owner: 'o', offsets: {}, isDeleted: true })
  const stubs = Object.fromEntries(cleared.map((key) => [key, stub]))
  expect(await valuesUnder(topic, '')).toMatchObject({ ...kept, ...stubs })
})

test('the records of the oldest deletions are dropped at the limit', async () => {
  const topic = await SimulatedTopic.start()
  const { clock } = topic
  const keys: string[] = []
  for (let round = 0; round < 3; round++) {
    await topic.create(1)
    keys.push(deletionKey((await topic.delete()).topicId).toString())
  }
  const leader = topic.running.find(({ store }) => store.getRaftStatus().state === 'leader')
  const onError = vi.fn()
  const context = { store: unbound(leader.store), clock, onError, warnings: { warn: onError } }
  startSweeper({ ...context, metadata: new Metadata(context), maxDeletions: 2 })
  await clock.advance(15_000)
  expect(new Set(Object.keys(await valuesUnder(topic, folders.deletions)))).toEqual(
    new Set(keys.slice(1)),
  )
  expect(context.onError).not.toHaveBeenCalled()
})

async function valuesUnder(topic: SimulatedTopic, prefix: string) {
  const { kvs } = await topic.clock.complete(topic.at(1n).store.range(prefixRange(prefix)))
  return Object.fromEntries(kvs.map(({ key, value }) => [`${key}`, `${value}`]))
}
