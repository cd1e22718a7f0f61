import { describe, expect, onTestFinished, test } from 'vitest'
import { remoteStoreOptions } from '../../../src/client/connect-store.js'
import { TopicCalls } from '../../../src/client/topics/topic-calls.js'
import { RemoteStore } from '../../../src/client/transport/remote-store.js'
import { connect } from '../../../src/index.js'
import { serveStore } from '../../api/grpc/served-store.js'
import { FakeClock } from '../../support/fake-clock.js'
import { hostKinds } from '../../support/hosts.js'
import { waitFor } from '../../support/wait-for.js'
import { ServedClient, take, ways } from '../client-fixture.js'

describe.each(ways)('topics (%s)', (way) => {
  test('are followed into new partitions, but not into a re-created topic', async () => {
    await using served = await ServedClient.create(way)
    const { topics } = served.client
    await topics.create('t')
    await using producer = topics.producer('t')
    await producer.send('before')
    await using consumer = topics.consumer('t', { name: 'c', autoCommit: true, start: 'latest' })
    await consumer.ready()
    await topics.alter('t', { partitions: 2 })
    await producer.send('added', { partition: 1 })
    const { value: added } = await consumer.next()
    expect(added).toEqual({ partition: 1, offset: 0, value: 'added' })
    await consumer.commit(added)

    await topics.delete('t')
    await topics.create('t', { partitions: 2 })
    await expect(consumer.next()).rejects.toMatchObject({ code: 'topic-not-found' })
    await expect(producer.send('late')).rejects.toMatchObject({ code: 'topic-not-found' })
    await topics.producer('t').send('new', { partition: 1 })
    expect(
      await take(topics.consumer('t', { name: 'c', autoCommit: true, start: 'latest' }), 1),
    ).toEqual([{ partition: 1, offset: 0, value: 'new' }])
  })

  test('stop a consumer whose name is taken over, or whose signal aborts or server stops', async () => {
    await using served = await ServedClient.create(way)
    const { topics } = served.client
    await topics.create('t')
    await topics.producer('t').send('a')
    const first = topics.consumer('t', { name: 'c', autoCommit: true })
    const { value: record } = await first.next()
    const abort = new AbortController()
    const second = topics.consumer('t', { name: 'c', autoCommit: true, signal: abort.signal })
    await second.next()
    await expect(first.commit(record)).rejects.toMatchObject({ code: 'revision-mismatch' })
    await expect(first.close()).rejects.toMatchObject({ code: 'revision-mismatch' })
    const waiting = second.next()
    abort.abort()
    expect((await waiting).done).toBe(true)

    await served.client.put('__consumers/t/other', '{"topicId":1}')
    const misread = topics.consumer('t', { name: 'other', autoCommit: true }).next()
    await expect(misread).rejects.toMatchObject({ code: 'value-unreadable' })

    const third = topics.consumer('t', { name: 'c', autoCommit: true })
    await third.ready()
    const last = third.next()
    await served[Symbol.asyncDispose]()
    expect((await last).done).toBe(true)
  })
})

test("a deleted topic's offsets stay cleared, and its successor is read from the start", async () => {
  await using served = await ServedClient.create('network')
  const { topics } = served.client
  await topics.create('t')
  await topics.producer('t').send('old')
  const consumer = topics.consumer('t', { name: 'c', autoCommit: true })
  const { value: old } = await consumer.next()
  await topics.delete('t')
  const stored = () => served.client.json().get('__consumers/t/c')
  await waitFor('the offsets are cleared', async () => (await stored()).isDeleted, 20_000)
  await consumer.commit(old)
  await consumer.close()
  expect((await stored()).offsets).toEqual({})

  await topics.create('t')
  await topics.producer('t').send('new')
  const successor = topics.consumer('t', { name: 'c', autoCommit: true, start: 'latest' })
  const { value: record } = await successor.next()
  expect(record).toEqual({ partition: 0, offset: 0, value: 'new' })
  await successor.commit(record)
  await successor.close()
  expect((await stored()).offsets).toEqual({ 0: 1 })
})

describe.each(hostKinds)('over the %s host', (grpcServer) => {
  test('errors with details keep their code', async () => {
    await using served = await ServedClient.create('network', { grpcServer })
    const { topics } = served.client
    await expect(topics.describe('t')).rejects.toMatchObject({
      code: 'topic-not-found',
      message: 'topic t does not exist',
    })
    await expect(topics.create('a b')).rejects.toMatchObject({ code: 'invalid-topic' })
    await expect(topics.create('t', { replicas: 3 })).rejects.toMatchObject({
      code: 'too-few-brokers',
    })
  })
})

test('a server without topics is named as the problem', async () => {
  await using served = await serveStore({ host: 'own' })
  await using client = connect(served.endpoint)
  const { topics } = client
  const message = 'the server does not support topics: they require metastore, not etcd'
  const calls = [topics.list(), topics.producer('t').send('a'), topics.consumer('t').next()]
  for (const outcome of await Promise.allSettled(calls)) {
    expect(outcome).toMatchObject({ reason: { code: 'unimplemented', message } })
  }
})

test("a long poll outlasts the client's timeout", async () => {
  await using served = await ServedClient.create('embedded')
  const { topics } = served.client
  await topics.create('t')
  const clock = new FakeClock()
  const options = remoteStoreOptions(served.server.endpoints, { timeoutMs: 100 })
  const store = new RemoteStore({ ...options, clock })
  onTestFinished(() => store.close())
  const reading = new TopicCalls(store).read({ topic: 't', waitMs: 10_000 })
  await clock.advance(200)
  await topics.producer('t').send('a')
  expect((await reading).records.map(String)).toEqual(['a'])
})
