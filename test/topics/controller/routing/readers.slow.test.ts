import { expect, test } from 'vitest'
import { TopicsService } from '../../../../src/wire/generated/services.js'
import { ReadRequest } from '../../../../src/wire/index.js'
import { TopicsCluster } from '../topics-cluster.js'

test('waiting readers do not starve leases, appends or other reads', async () => {
  await using cluster = await TopicsCluster.create(2)
  const { topic } = await cluster.at('a').create('orders', 2, 1)
  const leader = await cluster.members.leader()
  const other = leader.name === 'a' ? 'b' : 'a'
  const partition =
    topic?.partitions.findIndex(({ replicas }) => replicas[0]?.name === leader.name) ?? 0
  const client = cluster.at(other)
  const { id } = await leader.store.leaseGrant({ ttl: 600 })
  const request = ReadRequest.create({ topic: 'orders', partition, waitMs: 30_000 })
  const reads = Array.from({ length: 1001 }, () =>
    client.raw.call(TopicsService.read, request, 60_000),
  )
  expect((await Promise.race(reads)).records).toEqual([])
  expect((await cluster.members.member(other).store.leaseKeepAlive({ id })).ttl).toBe(600)
  expect(await client.read('orders', partition)).toEqual([])
  expect(await client.append('orders', partition, 'one')).toBe(0)
  await Promise.all(reads)
})
