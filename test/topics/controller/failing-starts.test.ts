import { expect, test } from 'vitest'
import { MetastoreError } from '../../../src/base/errors/errors.js'
import {
  CreateTopicRequest,
  DescribeTopicRequest,
  ListBrokersRequest,
} from '../../../src/wire/index.js'
import { SimulatedBrokers } from './simulated-brokers.js'

test('topic creation rolls back if a partition cannot start', async () => {
  let isFull = true
  const brokers = new SimulatedBrokers(1, (groups, memberId) => ({
    ...groups,
    start: async (group) => {
      if (memberId === 2n && isFull) throw new MetastoreError('no-space')
      await groups.start(group)
    },
  }))
  const { clock, ids } = brokers
  for (const id of ids) brokers.start(id)
  await clock.until(() => brokers.running.length === ids.length)
  const [{ topics } = { topics: undefined }] = brokers.running
  if (topics === undefined) throw new Error('all run')
  const request = CreateTopicRequest.create({ name: 'orders', partitions: 2, replicationFactor: 3 })
  const creating = clock.complete(topics.create(request, {}))
  await expect(creating).rejects.toThrow(
    'topic orders: broker 0000000000000002 cannot start its partitions: etcdserver: mvcc: database space exceeded',
  )
  const describing = topics.catalog.describe(DescribeTopicRequest.create({ name: 'orders' }), {})
  await expect(clock.complete(describing)).rejects.toThrow('topic orders does not exist')
  expect(brokers.running.map(({ groups }) => groups?.list())).toEqual([[], [], []])
  const listed = await clock.complete(topics.brokers.list(ListBrokersRequest.create()))
  expect(listed.brokers.map(({ name, isOnline }) => [name, isOnline])).toEqual(
    ids.map((id) => [`m${id}`, true]),
  )

  isFull = false
  const { warnings } = await clock.complete(topics.create(request, {}))
  expect(warnings).toEqual([])
})
