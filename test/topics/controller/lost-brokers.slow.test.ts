import { expect, test } from 'vitest'
import { waitFor } from '../../support/wait-for.js'
import { TopicsCluster } from './topics-cluster.js'

test('partitions fail over from a lost broker, which catches up when it returns', async () => {
  await using cluster = await TopicsCluster.create()
  const { topic } = await cluster.at('a').create('orders', 3, 3)
  const idOf = new Map(topic?.partitions[0]?.replicas.map(({ name, brokerId }) => [name, brokerId]))
  for (const partition of [0, 1, 2]) await cluster.at('a').append('orders', partition, 'before')
  await cluster.members.kill('b')
  for (const partition of [0, 1, 2]) {
    expect(await cluster.at('a').append('orders', partition, 'during')).toBe(1)
    expect(await cluster.at('c').read('orders', partition)).toEqual(['before', 'during'])
  }
  await waitFor('the records name living leaders', async () => {
    const { partitions } = await cluster.at('a').describe('orders')
    return partitions.every(({ leaderId }) => leaderId !== idOf.get('b'))
  })
  await cluster.members.restart('b')
  await cluster.members.kill('a')
  for (const partition of [0, 1, 2]) {
    expect(await cluster.at('b').append('orders', partition, 'after')).toBe(2)
    expect(await cluster.at('c').read('orders', partition)).toEqual(['before', 'during', 'after'])
  }
})

test('an offline broker does not block a deletion, and removes its partitions when it returns', async () => {
  await using cluster = await TopicsCluster.create()
  await cluster.at('a').create('orders', 3, 3)
  await cluster.members.kill('c')
  const { raftGroupsStopped, failures } = await cluster.at('a').delete('orders')
  expect(raftGroupsStopped).toBe(0)
  expect(failures).toEqual([expect.stringMatching(/^broker c \([0-9a-f]{16}\) has not stopped/)])
  await cluster.members.restart('c')
  const { topic } = await cluster.at('c').create('orders', 3, 3)
  expect(topic?.partitions.length).toBe(3)
  expect(await cluster.at('c').delete('orders')).toMatchObject({ raftGroupsStopped: 3 })
})
