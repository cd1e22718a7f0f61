import { expect, test, vi } from 'vitest'
import { ReplicatedStore } from '../../../src/store/replicated-store.js'
import { AppendRequest, CreateTopicRequest, ReadRequest } from '../../../src/wire/index.js'
import { dataDirectory, peerUrlOf, SimulatedCluster } from '../simulated-cluster.js'
import { readyz } from '../world/readyz.js'

const partitions = [0, 1, 2]
const three = ['a', 'b', 'c']
const five = [...three, 'd', 'e']
const allRecords = partitions.map((partition) => `record ${partition}`)
const copying = '[-]replicas failed: partitions left to copy'

async function clusterWithTopic(names = three, replicationFactor = 3, seed = 1) {
  const flags = ['--auto-replace', '--auto-replace-after=2s']
  const cluster = await SimulatedCluster.start({ names, flags, seed })
  const topics = cluster.topics('a')
  const topic = { name: 't', partitions: partitions.length, replicationFactor }
  await cluster.complete(topics.create(CreateTopicRequest.create(topic), {}))
  for (const [partition, text] of allRecords.entries()) {
    const request = AppendRequest.create({ topic: 't', partition, records: [Buffer.from(text)] })
    await cluster.complete(topics.append(request, {}))
  }
  return cluster
}

function readiness(cluster: SimulatedCluster, name: string, query = ''): Promise<string> {
  return cluster.complete(readyz(cluster.machine(name), query))
}

async function untilReady(cluster: SimulatedCluster, name: string, query = ''): Promise<void> {
  const endMs = cluster.clock.nowMs() + 60_000
  for (;;) {
    const body = await readiness(cluster, name, query)
    if (body === 'ok') return
    if (cluster.clock.nowMs() > endMs) throw new Error(`${name} is not ready: ${body}`)
    await cluster.advance(5)
  }
}

async function replaceVolume(cluster: SimulatedCluster, name: string, query = ''): Promise<void> {
  cluster.wipeDisk(name)
  cluster.launch(name)
  await untilReady(cluster, name, query)
}

async function losePartitionFiles(cluster: SimulatedCluster, name: string): Promise<void> {
  await cluster.stop(name)
  const { disk } = cluster.machine(name)
  disk.erase(`${dataDirectory}/partitions`)
  cluster.launch(name)
  await untilReady(cluster, name)
}

/** Each partition's records, or the error from reading them. */
function recordsOn(cluster: SimulatedCluster, name: string): Promise<string[]> {
  const reads = partitions.map((partition) =>
    cluster
      .topics(name)
      .read(ReadRequest.create({ topic: 't', partition }), {})
      .then(({ records }) => records.join(), String),
  )
  return cluster.complete(Promise.all(reads))
}

test.each([
  { names: three, seed: 1 },
  { names: five, seed: 3 },
])('a topic survives replacing the volumes of $names (seed $seed)', async ({ names, seed }) => {
  const cluster = await clusterWithTopic(names, 3, seed)
  for (const name of names) await replaceVolume(cluster, name)
  expect(await recordsOn(cluster, 'a')).toEqual(allRecords)
})

test('without the replicas check, the same procedure keeps the quorum but loses records', async () => {
  const cluster = await clusterWithTopic()
  for (const name of three) await replaceVolume(cluster, name, 'exclude=replicas')
  expect(await recordsOn(cluster, 'a')).not.toEqual(allRecords)
  for (const name of three) await untilReady(cluster, name)
})

test('a topic survives losing the partition files of each member in turn', async () => {
  const cluster = await clusterWithTopic()
  for (const name of three) await losePartitionFiles(cluster, name)
  expect(await recordsOn(cluster, 'a')).toEqual(allRecords)
})

test('only the replacement waits for a source that is down, even after restarts', async () => {
  const cluster = await clusterWithTopic()
  await replaceVolume(cluster, 'a', 'exclude=replicas')
  cluster.kill('b')
  for (const name of ['a', 'c']) {
    await cluster.stop(name)
    await cluster.start(name)
  }
  await cluster.advance(10_000)
  expect(await readiness(cluster, 'a')).toContain(copying)
  expect(await readiness(cluster, 'c')).toBe('ok')
  cluster.launch('b')
  await untilReady(cluster, 'a')
})

test('a replacement with another name waits too', async () => {
  const cluster = await clusterWithTopic()
  cluster.kill('c')
  await cluster.advance(10_000)
  cluster.launch('d', ['--replace=c'])
  await untilReady(cluster, 'd')
  await replaceVolume(cluster, 'a')
  expect(await recordsOn(cluster, 'd')).toEqual(allRecords)
})

test.each([1, 2])('a topic with %i replicas keeps no member unready', async (replicas) => {
  const cluster = await clusterWithTopic(three, replicas)
  await replaceVolume(cluster, 'a')
  await losePartitionFiles(cluster, 'b')
  for (const name of three) expect(await readiness(cluster, name)).toBe('ok')
})

test('a replacement without room for its replicas becomes ready', async () => {
  const cluster = await clusterWithTopic()
  cluster.wipeDisk('a')
  cluster.launch('a', ['--max-partition-replicas=1'])
  await untilReady(cluster, 'a')
  expect(await recordsOn(cluster, 'a')).toEqual(allRecords)
})

test('a replacement that has not published its name is not ready', async () => {
  const cluster = await clusterWithTopic()
  const members = cluster.store('a').cluster
  const id = cluster.idOf('c')
  cluster.wipeDisk('c')
  await cluster.converged()
  await cluster.complete(members.removeMember({ id }))
  await cluster.complete(members.addMember({ peerUrls: [peerUrlOf('c')] }))
  using _held = vi
    .spyOn(ReplicatedStore.prototype, 'publish')
    .mockReturnValue(new Promise(() => {}))
  cluster.launch('c')
  await expect(untilReady(cluster, 'c')).rejects.toThrow(copying)
})

test('a replacement beside a quorum does not recommend a recovery', async () => {
  const cluster = await SimulatedCluster.start({ flags: ['--auto-replace'] })
  await replaceVolume(cluster, 'a')
  const hints = cluster
    .logs('a')
    .map(({ message, fields }) => fields.hint && `${message}; ${fields.hint}`)
  expect(hints.join()).toContain('the cluster has a quorum')
  expect(hints.join()).not.toContain('metastore recover')
})
