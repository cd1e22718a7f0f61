import { describe, expect, test } from 'vitest'
import { MetastoreError } from '../../../src/base/errors/errors.js'
import { TopicCalls } from '../../../src/client/topics/topic-calls.js'
import { ServedClient, take, ways } from '../client-fixture.js'

test('says that etcd has no topics', async () => {
  const calls = new TopicCalls({ call: () => Promise.reject(new MetastoreError('unimplemented')) })
  await expect(calls.wait({})).rejects.toThrow('does not support topics')
})

describe.each(ways)('topics (%s)', (way) => {
  test('carry JSON records from a producer to a consumer that resumes by name', async () => {
    await using served = await ServedClient.create(way, { name: 'a' })
    const { topics } = served.client.namespace('app/').json<number>()
    const created = await topics.create('t', { retentionMs: 60_000 })
    const summary = { name: 't', id: created.id, partitionCount: 1, replicas: 3 }
    expect(created).toMatchObject({ ...summary, retentionMs: 60_000, retentionBytes: -1 })
    expect(created.partitions).toMatchObject([{ partition: 0, leader: 'a', replicas: ['a'] }])
    expect(await topics.list()).toEqual([summary])
    await using producer = topics.producer('t')
    const sent = await Promise.all([10, 11, 12].map((value) => producer.send(value)))
    expect(sent.map(({ offset }) => offset)).toEqual([0, 1, 2])
    await take(topics.consumer('t', { name: 'c', autoCommit: true }), 2)
    // The loop was left while it handled the second record.
    expect(await take(topics.consumer('t', { name: 'c', autoCommit: true }), 1)).toEqual([
      { partition: 0, offset: 1, value: 11 },
    ])
    expect(await served.client.json().get('app/__consumers/t/c')).toMatchObject({
      offsets: { 0: 1 },
    })
    expect([await topics.delete('t'), await topics.delete('t')]).toEqual([true, false])
  })

  test('report the position or the error of each partition that a producer sends to', async () => {
    await using served = await ServedClient.create(way)
    const { topics } = served.client
    await topics.create('t', { partitions: 2 })
    await using producer = topics.producer('t')
    await producer.send('first', { partition: 1 })
    const sent = [0, 5, 1].map((partition) => producer.send('a', { partition }))
    const message = 'topic t has no partition 5 (valid range: 0 to 1)'
    expect(await Promise.allSettled(sent)).toMatchObject([
      { value: { partition: 0, offset: 0 } },
      { reason: { code: 'topic-not-found', message } },
      { value: { partition: 1, offset: 1 } },
    ])
  })
})
