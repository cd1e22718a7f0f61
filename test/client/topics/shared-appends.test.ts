import { expect, test, vi } from 'vitest'
import { MetastoreError } from '../../../src/base/errors/errors.js'
import { FakeTopic, numbers } from './fake-topic.js'

function setUp(partitionCount: number, options = {}) {
  const topic = new FakeTopic(...numbers(partitionCount).map(() => []))
  const producer = topic.client.topics.producer('t', options)
  const send = (text: string, partition: number) =>
    producer.send(text, { partition }).then(
      ({ offset }) => offset,
      ({ code }) => code,
    )
  const sendToAll = (text: string) => topic.logs.map((_, partition) => send(text, partition))
  return { topic, producer, send, sendToAll }
}

test('keyed records for 100 partitions take one request', async () => {
  const { topic, producer } = setUp(100)
  await producer.send('looks up the topic')
  const before = topic.requests
  const sent = await Promise.all(numbers(2000).map((key) => producer.send(key, { key })))
  expect([topic.requests - before, topic.combined]).toEqual([1, [100]])
  const { texts } = topic
  expect(sent.map(({ partition, offset }) => texts[partition][offset])).toEqual(numbers(2000))
})

test.for([
  ['batches', 1002, 1, '', [1000, 2]],
  ['bytes', 4, 1, 'x'.repeat(200_000), [2, 2]],
  ['records', 8, 10_000, '', [6, 2]],
] as const)('a request has a limit on %s', async ([, partitions, records, text, expected]) => {
  const { topic, producer } = setUp(partitions)
  for (let count = 0; count < partitions * records; count++) void producer.send(text)
  await producer.flush()
  expect(topic.combined).toEqual(expected)
})

test('a slow, an offline and a full partition neither delay nor fail the others', async () => {
  const { topic, send, sendToAll } = setUp(4)
  topic.slow.add(0)
  topic.offline.add(1)
  topic.appendErrors.set(2, new MetastoreError('no-space'))
  const sent = sendToAll('a')
  expect([await sent[2], await sent[3], await send('b', 3)]).toEqual(['no-space', 0, 1])
  const behind = send('b', 0)
  topic.slow.clear()
  topic.offline.clear()
  await topic.run(1100)
  expect(await Promise.all([...sent, behind])).toEqual([0, 0, 'no-space', 0, 1])
  expect([topic.open, topic.clock.timerCount]).toEqual([0, 0])
})

test.for(['connection-lost', 'server-stopped'] as const)(
  'batches are stored once if their request ends with %s',
  async (code) => {
    const { topic, producer } = setUp(3)
    const appendMany = topic.AppendMany.bind(topic)
    vi.spyOn(topic, 'AppendMany').mockImplementationOnce(async (request, signal) => {
      await appendMany(request, signal, undefined, () => {})
      // Only this partition can recognise the duplicate, so its record must not move.
      topic.offline.add(0)
      throw new MetastoreError(code)
    })
    const sent = Promise.all(numbers(3).map((text) => producer.send(text)))
    await topic.run(5000)
    topic.offline.clear()
    await topic.run(1100)
    await sent
    expect(topic.texts.flat().sort()).toEqual(numbers(3))
  },
)

test('a batch without a result is resent', async () => {
  const { topic, sendToAll } = setUp(2)
  vi.spyOn(topic, 'AppendMany').mockImplementationOnce(async (_request, _signal, _, onMessage) =>
    onMessage(Buffer.of(0xff)),
  )
  const sent = Promise.all(sendToAll('a'))
  await topic.run(100)
  expect(await sent).toEqual([0, 0])
})

test('a batch that times out is canceled on the server, and not stored after the next', async () => {
  const { topic, send, sendToAll } = setUp(2, { timeoutMs: 200 })
  topic.slow.add(0)
  const sent = Promise.all(sendToAll('a'))
  await topic.run(300)
  expect(await sent).toEqual(['request-timed-out', 0])
  topic.slow.clear()
  await send('b', 0)
  await topic.run(100)
  expect(topic.texts).toEqual([['b'], ['a']])
})

test.for(['invalid-auth-token', 'auth-revision-old', 'no-leader'] as const)(
  'a batch that is rejected with %s is resent alone, for the connection to recover',
  async (code) => {
    const { topic, sendToAll } = setUp(2)
    topic.appendErrors.set(0, new MetastoreError(code))
    expect(await Promise.all(sendToAll('a'))).toEqual([0, 0])
    expect([topic.combined, topic.appends]).toEqual([[2], 3])
  },
)

test('batches are still combined while stalled requests hold half of the slots', async () => {
  const { topic, sendToAll } = setUp(50)
  topic.slow.add(0)
  const stalled = numbers(32).map(() =>
    topic.client.topics.producer('t').send('', { partition: 0 }),
  )
  await topic.run(100)
  const sent = sendToAll('a')
  expect(await Promise.all(sent.slice(1))).toEqual(Array(49).fill(0))
  expect(topic.combined).toEqual([50])
  topic.slow.clear()
  await Promise.all([...stalled, ...sent, topic.run(100)])
})
