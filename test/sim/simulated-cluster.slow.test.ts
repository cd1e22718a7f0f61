import { expect, test } from 'vitest'
import { peerUrlOf, SimulatedCluster } from './simulated-cluster.js'

const key = Buffer.from('key')

async function put(cluster: SimulatedCluster, name: string, value: string): Promise<void> {
  await cluster.complete(cluster.store(name).put({ key, value: Buffer.from(value) }))
}

async function localValue(cluster: SimulatedCluster, name: string): Promise<string> {
  const { kvs } = await cluster.complete(cluster.store(name).range({ key, serializable: true }))
  return String(kvs[0]?.value)
}

test('members catch up after a partition, a power loss and a graceful restart', async () => {
  const cluster = await SimulatedCluster.start()
  await put(cluster, 'a', 'old')
  await cluster.converged()
  cluster.partition('a')
  await put(cluster, await cluster.converged(['b', 'c']), 'new')
  expect(await localValue(cluster, 'a')).toBe('old')
  cluster.heal()
  cluster.kill('b', 'power')
  await cluster.stop('c')
  await cluster.start('b')
  await cluster.start('c')
  await cluster.converged()
  for (const name of ['a', 'b', 'c']) expect(await localValue(cluster, name)).toBe('new')
  expect(cluster.logs('c', 'starting member')).toHaveLength(2)
})

test('an added member joins, and exits when it is removed', async () => {
  const cluster = await SimulatedCluster.start({ flags: ['--strict-reconfig-check=false'] })
  await put(cluster, 'a', 'value')
  const membership = cluster.store('a').cluster
  await cluster.complete(membership.addMember({ peerUrls: [peerUrlOf('d')] }))
  await cluster.start('d')
  await cluster.converged()
  expect(await localValue(cluster, 'd')).toBe('value')
  await cluster.complete(membership.removeMember({ id: cluster.idOf('d') }))
  expect(await cluster.exited('d')).toMatchObject({ code: 'member-removed' })
})

test('a member that lost its disk starts only as a replacement', async () => {
  const cluster = await SimulatedCluster.start()
  await put(cluster, 'a', 'value')
  const lostId = cluster.idOf('c')
  cluster.wipeDisk('c')
  await expect(cluster.start('c')).rejects.toMatchObject({ code: 'data-lost' })
  await cluster.start('c', ['--replace=c'])
  await cluster.until(() => cluster.store('a').status.wasRemoved(lostId))
  await cluster.converged()
  expect(await localValue(cluster, 'c')).toBe('value')
})
