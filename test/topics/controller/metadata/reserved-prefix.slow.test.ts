import { expect, test } from 'vitest'
import { prefixRange } from '../../../../src/base/encoding/bytes.js'
import { bytes, putOp, rejection } from '../../../support/requests.js'
import { TopicsCluster } from '../topics-cluster.js'

const prefix = prefixRange('__metastore/')
const lookalikes = {
  '__metastore/brokers/not-an-id': 'not JSON',
  '__metastore/topics/orders': '{"replicationFactor":1,"partitions":[["1"]]}',
}

test('user keys under __metastore/ are not topic metadata, and block the first topic', async () => {
  await using cluster = await TopicsCluster.create(3, { seed: lookalikes })
  const { store } = cluster.members.member('b')
  const client = cluster.at('b')
  const { id: lease } = await store.leaseGrant({ ttl: 600 })
  await store.put({ key: bytes('__metastore/online/x'), lease })
  await store.txn({ success: [putOp('__metastore/leaders/orders/0', '')] })
  expect((await client.list()).topics).toEqual([])
  expect(await client.brokers()).toEqual({})
  await expect(client.delete('orders')).rejects.toThrow('orders')
  const inUse = 'such as __metastore/brokers/not-an-id: move or delete'
  await expect(client.register()).rejects.toThrow(inUse)
  await expect(client.create('orders', 1, 1)).rejects.toThrow(inUse)
  await expect(client.create('orders', 1, 1, true)).rejects.toThrow(inUse)
  await store.put({ key: bytes('__metastore/topics/later'), value: bytes('{') })
  expect((await store.deleteRange(prefix)).deleted).toBe(5)

  await client.create('orders', 1, 3)
  expect(await client.append('orders', 0, 'x')).toBe(0)
  expect(await rejection(store.put({ key: bytes('__metastore/x') }))).toBe('reserved-key')
})

test('a reset releases the prefix', async () => {
  await using cluster = await TopicsCluster.create(1, { seed: lookalikes })
  const { store } = cluster.members.member('a')
  await cluster.members.reset()
  await store.deleteRange(prefix)
  await cluster.at('a').create('events', 1, 1)
  await cluster.members.reset()
  const { kvs } = await store.range(prefix)
  expect(kvs.map(({ key }) => key.toString())).toEqual(Object.keys(lookalikes))
  expect((await cluster.at('a').list()).topics).toEqual([])
})
