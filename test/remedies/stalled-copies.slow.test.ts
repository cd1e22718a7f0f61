import { expect, test } from 'vitest'
import { AlterReplicasRequest, DescribeTopicRequest } from '../../src/wire/index.js'
import { TopicSite } from '../sim/recovered/topic-site.js'
import { dataDirectory } from '../sim/simulated-cluster.js'
import { remedyIn } from './printed.js'
import { findingsOf, remediesOf } from './simulated-operator.js'

const mebibyte = 2 ** 20

async function summaryOf({ cluster }: TopicSite) {
  return (await findingsOf(cluster, 'a')).map(({ id, detail }) => `${id}: ${detail}`)
}

async function partitionOf(site: TopicSite) {
  const { topic } = await site.call('describe', DescribeTopicRequest.create({ name: 'orders' }))
  return topic.partitions[0]
}

async function restart(site: TopicSite, name: string) {
  await site.cluster.stop(name)
  site.launch(name)
  await site.cluster.converged()
}

async function withRecords(replicas: number) {
  const site = await TopicSite.open({ replicas })
  for (let count = 0; count < 24; count++) await site.append('x'.repeat(mebibyte / 2), [0])
  await site.cluster.advance(3000)
  return site
}

test('copies that set-aside data leaves no room for are reported until it is moved', async () => {
  const site = await withRecords(3)
  const { cluster } = site
  site.killAll()
  await site.bringBack('a')
  for (const name of 'bc') {
    const { disk } = cluster.machine(name)
    disk.capacityBytes = disk.usedBytes + 12 * mebibyte
  }
  await site.bringBack('bc')
  await cluster.advance(4000)
  // Each failed attempt frees its space again.
  for (let look = 0; look < 3; look++, await cluster.advance(700)) {
    expect(await summaryOf(site)).toEqual([
      ...[...'bc'].map((name) =>
        expect.stringMatching(
          `^disk-full: member ${name} .* stalled; set-aside data takes .. MiB$`,
        ),
      ),
      expect.stringMatching(/^partitions-under-replicated: .* as few as 1 of 3 replicas$/),
    ])
  }
  expect(await partitionOf(site)).toMatchObject({ isUnderReplicated: true, isOffline: false })
  for (const name of 'bc') {
    const remedy = remedyIn(await remediesOf(cluster, 'a'), 'move-set-aside-data')
    cluster.machine(name).disk.erase(`${dataDirectory}/${remedy.values.folder}`)
    await cluster.advance(9000)
  }
  expect(await summaryOf(site)).toEqual([])
  expect((await partitionOf(site)).replicas).toHaveLength(3)
  expect(await site.read(0)).toHaveLength(24)
})

test('a resize is a problem only if it stalls', async () => {
  const site = await withRecords(1)
  const { cluster } = site
  const [{ name: host }] = (await partitionOf(site)).replicas
  const target = host === 'b' ? 'c' : 'b'
  const { disk } = cluster.machine(target)
  disk.capacityBytes = disk.usedBytes + 12 * mebibyte
  await restart(site, target)
  await cluster.advance(5000)
  const request = AlterReplicasRequest.create({ name: 'orders', replicationFactor: 3 })
  await site.call('alterReplicas', request)
  await cluster.advance(10_000)
  const stalled = [expect.stringMatching(`^disk-full: member ${target} .* have stalled$`)]
  expect(await summaryOf(site)).toEqual(stalled)
  expect(await remediesOf(cluster, 'a')).not.toContain('set-aside')
  // The new processes have not seen the resize begin.
  for (const name of 'abc') await restart(site, name)
  await cluster.advance(10_000)
  expect(await summaryOf(site)).toEqual(stalled)
  disk.capacityBytes *= 4
  await cluster.advance(9000)
  expect(await summaryOf(site)).toEqual([])
})

test('a recovered cluster passes once the operator keeps it smaller', async () => {
  const site = await TopicSite.open({ replicas: 3 })
  const { cluster } = site
  site.killAll()
  await site.bringBack('a')
  const remedy = remedyIn(await remediesOf(cluster, 'a'), 'keep-smaller-cluster')
  expect(remedy.command('member')).toBe('member remove NAME')
  for (const { memberId: id } of cluster.machine('a').port.services.statuses.own().recovery.awaited)
    await cluster.complete(cluster.store('a').cluster.removeMember({ id }))
  await cluster.advance(3000)
  expect(await summaryOf(site)).toEqual([])
  expect(await partitionOf(site)).toMatchObject({ isUnderReplicated: false })
})

test('a topic with one replica passes after a recovery of three members', async () => {
  const site = await TopicSite.open({ replicas: 1 })
  site.killAll()
  await site.bringBack('abc')
  await site.cluster.advance(5000)
  expect(await summaryOf(site)).toEqual([])
  expect((await partitionOf(site)).replicas).toHaveLength(1)
})

test('a cluster passes after it has shrunk below the replication factor', async () => {
  const site = await TopicSite.open({ names: 'abcd', replicas: 4 })
  const { cluster } = site
  await cluster.advance(6000)
  await cluster.complete(cluster.store('a').cluster.removeMember({ id: cluster.idOf('d') }))
  await cluster.advance(10_000)
  expect(await summaryOf(site)).toEqual([])
  await cluster.stop('c')
  await cluster.advance(6000)
  expect(await summaryOf(site)).toContainEqual(expect.stringContaining('under-replicated'))
})
