import { writeFile } from 'node:fs/promises'
import { expect, test } from 'vitest'
import type { Metastore } from '../../../../src/index.js'
import { substitute } from '../../../../src/topics/controller/placement/healer.js'
import { DiskStorage } from '../../../../src/topics/partitions/storage.js'
import { createMetastore } from '../../../support/embedded-server.js'
import { snapshotCommand } from '../../../support/snapshot-command.js'
import { temporaryFolder } from '../../../support/temporary-folder.js'
import { waitFor } from '../../../support/wait-for.js'
import { partitionsDirectory } from '../simulated-brokers.js'
import { SimulatedTopic } from '../simulated-topic.js'
import { TopicsClient, TopicsCluster } from '../topics-cluster.js'

test.each([
  { replicas: 2, hosts: [1n, 2n], removed: 3n, brokers: ['m1', 'm2'] },
  { replicas: 1, hosts: [], removed: 1n, brokers: ['m1', 'm2', 'm3'] },
])(
  'a removed member stays a broker while it hosts a partition: $brokers',
  async ({ replicas, hosts, removed, brokers }) => {
    const topic = await SimulatedTopic.withReplicas(replicas)
    const { store, topics } = topic.at(2n)
    topic.crash(removed, false)
    await topic.clock.advance(10_000)
    await topic.clock.complete(store.cluster.removeMember({ id: removed }))
    await topic.clock.advance(5_000)
    const listed = await topic.clock.complete(topics.brokers.list({ linearizable: true }))
    expect([listed.brokers.map(({ name }) => name), topic.hosts]).toEqual([brokers, hosts])
  },
)

test('a lost broker without a successor is replaced by online brokers, round-robin', () => {
  const lost = new Map([[2n, { isForeign: false, successor: undefined }]])
  const online = new Set([1n, 4n, 5n])
  const chosen = [0, 1, 2].map(
    (turn) => substitute([1n, 2n], lost, [1n, 3n, 4n, 5n], online, turn)[1],
  )
  expect(chosen).toEqual([4n, 5n, 4n])
})

async function restore({ store }: Metastore, folder: string): Promise<Metastore> {
  const pieces: Buffer[] = []
  for await (const { blob } of store.snapshot()) pieces.push(blob)
  const [file, dataDirectory] = [`${folder}/snapshot.db`, `${folder}/data`]
  await writeFile(file, Buffer.concat(pieces))
  expect((await snapshotCommand('restore', file, '--data-dir', dataDirectory))[0]).toBe(0)
  return createMetastore({ dataDirectory })
}

test('topics restart empty in a restored cluster with different members', async () => {
  await using folder = await temporaryFolder('healing')
  await using cluster = await TopicsCluster.create()
  await cluster.at('a').create('orders', 2, 3)
  await using server = await restore(cluster.members.member('a'), folder.path)
  using client = new TopicsClient(server.endpoints[0] ?? '')
  expect((await client.create('another', 3, 1)).warnings).toEqual([])
  expect(await client.append('orders', 1, 'one')).toBe(0)
  await waitFor(
    'the old brokers are gone',
    async () => Object.keys(await client.brokers()).length === 1,
  )
})

test('leaders of restored partitions are recorded regardless of term', async () => {
  const topic = await SimulatedTopic.withReplicas(2)
  await topic.clock.advance(1_000)
  const transfer = topic.at(1n).groups?.transferLeadership(topic.groupId, 2n)
  await topic.clock.complete(Promise.resolve(transfer))
  await topic.clock.advance(1_000)
  // Simulate a restore: keep the store and drop the partitions.
  for (const id of topic.ids) topic.crash(id, false)
  for (const id of topic.ids) {
    topic.disk(id).handTo(topic.clock)
    const { clock, random } = topic
    const fileSystem = topic.disk(id)
    fileSystem.erase(partitionsDirectory)
    fileSystem.erase(`${partitionsDirectory}.inventory`)
    const options = { fileSystem, directory: partitionsDirectory, memberId: id, random, clock }
    await clock.complete(
      DiskStorage.open({ ...options, isNew: true }).then((empty) => empty.close()),
    )
  }
  await topic.startAll()
  expect(await topic.append('one', 3n)).toBe(0)
  expect((await topic.describe())?.partitions[0]).toMatchObject({ leaderId: 1n, term: 2 })
})
