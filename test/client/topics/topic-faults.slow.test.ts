import { describe, expect, onTestFinished, test, vi } from 'vitest'
import { MetastoreError } from '../../../src/base/errors/errors.js'
import { errorOf } from '../../../src/client/transport/open-call.js'
import { withOffsetsUpTo } from '../../../src/domain/keys/consumer-offsets.js'
import { Producers } from '../../../src/topics/partitions/records/producers.js'
import { take } from '../client-fixture.js'
import { FakeTopic, numbers, turns } from './fake-topic.js'

describe('a producer', () => {
  test('batches by partition, which is the CRC-32 of the key', async () => {
    const topic = new FakeTopic([], [], [], [], [])
    const producer = topic.client.topics.producer('t')
    // The CRC-32 check value, 0xcbf43926, is 2 modulo 5.
    for (const text of numbers(3)) void producer.send(text, { key: '123456789' })
    void producer.send('3', { key: Buffer.from('123456789') })
    await producer.flush()
    expect([topic.texts, topic.appends]).toEqual([[[], [], numbers(4), [], []], 1])
    for (const text of numbers(5)) void producer.send(text)
    await producer.close()
    expect(topic.logs.map(({ length }) => length)).toEqual([1, 1, 5, 1, 1])
    await expect(producer.send('late')).rejects.toMatchObject({ code: 'client-closed' })
  })

  test('stores a record once and in order although responses are lost', async () => {
    const topic = new FakeTopic([])
    const producer = topic.client.topics.producer('t')
    topic.losesResponses = true
    const first = producer.send('a')
    await turns(3)
    const second = producer.send('b')
    await topic.run(100)
    topic.losesResponses = false
    await topic.run(1100) // beyond the longest retry delay
    expect([(await first).offset, (await second).offset]).toEqual([0, 1])
    expect(topic.texts).toEqual([['a', 'b']])
    expect(topic.appends).toBeGreaterThan(2)
  })

  test('fails waiting records after a timeout, and continues when it is forgotten', async () => {
    const topic = new FakeTopic([])
    const producer = topic.client.topics.producer('t', { timeoutMs: 50 })
    topic.losesResponses = true
    const first = producer.send('a').catch((error) => error.message)
    await turns(3)
    const second = producer.send('b').catch((error) => error.message)
    await topic.clock.advance(50)
    expect(await first).toContain('may or may not have been appended')
    expect(await second).toContain('was not sent')
    topic.losesResponses = false
    await producer.send('c')
    topic.producers = [new Producers()]
    await producer.send('d')
    expect(topic.texts).toEqual([['a', 'c', 'd']])
  })

  test('sends only records without a key elsewhere when a partition is offline', async () => {
    const topic = new FakeTopic([], [])
    const producer = topic.client.topics.producer('t')
    await producer.send('first', { partition: 1 })
    topic.offline.add(0)
    for (const text of numbers(4)) void producer.send(text)
    await turns(3)
    const pinned = producer.send('pinned', { partition: 0 })
    for (const text of ['4', '5']) void producer.send(text)
    await topic.run(4000)
    expect(topic.texts[1].sort()).toEqual([...numbers(6), 'first'])
    topic.offline.clear()
    await topic.run(1000)
    expect(await pinned).toEqual({ partition: 0, offset: 0 })
  })

  test('never moves a record that may have been stored', async () => {
    const topic = new FakeTopic([], [])
    const producer = topic.client.topics.producer('t')
    topic.losesResponses = true
    for (const text of numbers(2)) void producer.send(text)
    await turns(4)
    topic.losesResponses = false
    topic.offline.add(0)
    await topic.run(5000)
    topic.offline.clear()
    await topic.run(1000)
    await producer.flush()
    expect(topic.texts.flat().sort()).toEqual(numbers(2))
  })

  test('shares few requests with others, and appends past stalled partitions', async () => {
    const topic = new FakeTopic(...numbers(151).map(() => []))
    topic.holdsAppends = true
    for (let partition = 0; partition < 150; partition++) topic.offline.add(partition)
    const producers = numbers(150).map(() => topic.client.topics.producer('t'))
    const stalled = producers.map((producer, partition) => producer.send('a', { partition }))
    await topic.run(100)
    void producers[0].send('b', { partition: 150 })
    await topic.run(200)
    expect(topic.texts[150]).toEqual(['b'])
    await topic.run(3000)
    topic.offline.clear()
    await topic.run(7000)
    await Promise.all(stalled)
    expect(topic.texts.slice(0, 150)).toEqual(Array(150).fill(['a']))
    expect(topic.mostOpen).toBeLessThanOrEqual(104)
    expect([topic.open, topic.clock.timerCount]).toEqual([0, 0])
  })

  test('times out while it waits for its turn, and then sends nothing', async () => {
    const topic = new FakeTopic(...numbers(100).map(() => []))
    topic.holdsAppends = true
    for (let partition = 0; partition < 100; partition++) topic.offline.add(partition)
    const producer = topic.client.topics.producer('t', { timeoutMs: 500 })
    const send = (_, partition) => producer.send('a', { partition }).catch(({ code }) => code)
    const codes = Promise.all(numbers(100).map(send))
    await topic.run(700)
    expect(await codes).toEqual(Array(100).fill('request-timed-out'))
    expect([topic.appends, topic.open, topic.clock.timerCount]).toEqual([32, 0, 0])
  })

  test('retries its first lookup', async () => {
    const topic = new FakeTopic([])
    topic.errors.push(new MetastoreError('too-many-requests'), new MetastoreError('no-leader'))
    const sent = topic.client.topics.producer('t').send('a')
    await topic.run(200)
    expect(await sent).toEqual({ partition: 0, offset: 0 })
  })

  test('bounds its buffer, its batches and its records', async () => {
    const topic = new FakeTopic([])
    const producer = topic.client.topics.producer('t', { bufferBytes: 600_000 })
    const large = 'x'.repeat(300_000)
    void producer.send(large)
    void producer.send(large)
    await expect(producer.send('a')).rejects.toMatchObject({ code: 'too-many-requests' })
    await producer.ready()
    await producer.send('a')
    expect(topic.logs[0].map(({ length }) => length)).toEqual([300_000, 300_000, 1])
    expect(topic.appends).toBeGreaterThan(1)
    const huge = producer.send('x'.repeat(8 * 1024 * 1024 + 1))
    await expect(huge).rejects.toMatchObject({ code: 'request-too-large' })
    await expect(producer.send('a', { partition: -1 })).rejects.toThrow(TypeError)
  })
})

describe('a consumer', () => {
  test('takes partitions in turn, and reads at most one batch ahead', async () => {
    const topic = new FakeTopic(numbers(5000), ['b'])
    await using consumer = topic.client.topics.consumer('t')
    await consumer.next()
    await turns(2)
    expect(topic.reads).toBe(3)
    expect((await take(consumer, 1000)).at(-1)).toEqual({ partition: 1, offset: 0, value: 'b' })
  })

  test('retries a leaderless partition, but not a lost one', async () => {
    const topic = new FakeTopic(['a'])
    topic.readErrors.push(new MetastoreError('partition-leaderless'))
    const taking = take(topic.client.topics.consumer('t'), 1)
    await topic.run(100)
    expect(await taking).toMatchObject([{ value: 'a' }])
    topic.readErrors.push(new MetastoreError('partition-data-lost'))
    const failing = topic.client.topics.consumer('t').next()
    await expect(failing).rejects.toMatchObject({ code: 'partition-data-lost' })
    expect(topic.clock.timerCount).toBe(0)
  })

  test.each([
    ['retention', { firstOffset: 2500 }, 2500],
    ['a rewind', { logs: [[Buffer.from('0')]] }, 0],
  ])('reports the gap left by %s', async (_cause, change, to) => {
    const readPastGap = async (options: object) => {
      const topic = new FakeTopic(numbers(3000))
      const consumer = topic.client.topics.consumer('t', options)
      await consumer.next()
      await turns(1)
      Object.assign(topic, change)
      return (await take(consumer, 2000)).at(-1)
    }
    await expect(readPastGap({})).rejects.toMatchObject({ code: 'offset-out-of-range' })
    const gaps: unknown[] = []
    expect(await readPastGap({ onGap: (gap) => gaps.push(gap) })).toMatchObject({ offset: to })
    expect(gaps).toEqual([{ partition: 0, from: 2000, to }])
  })

  describe.each([
    ['small', ''],
    ['large', ' '.repeat(300_000)],
  ])('of %s records', (_size, padding) => {
    const logOf = (texts: string) => [...texts].map((text) => Buffer.from(text + padding))

    test.each([
      ['ends one record earlier', 'ab', 'earliest', 'abc!ab'],
      ['has grown back to its offset', 'abX', 'earliest', 'abc!abX'],
      ['has grown past its offset', 'aXYZ', 'earliest', 'abc!aXYZ'],
      ['differs, before it has read a record', 'abXY', 'latest', '!abXY'],
      ['has lost nothing', 'abcd', 'earliest', 'abcd'],
    ] as const)('continues if the restored log %s', async (_name, restored, start, expected) => {
      const topic = new FakeTopic([])
      topic.logs[0] = logOf('abc')
      let seen = ''
      const onGap = () => {
        seen += '!'
      }
      const consumer = topic.client.topics.consumer('t', { start, onGap })
      const loop = async () => {
        for await (const { value } of consumer) seen += value[0]
      }
      const looping = loop()
      await topic.run(300)
      topic.logs[0] = logOf(restored)
      topic.restarts++
      await topic.run(500)
      await Promise.all([consumer.close(), looping])
      expect(seen).toBe(expected)
    })

    test('commits no record from before a restore, whose offset is reused', async () => {
      const topic = new FakeTopic([])
      topic.logs[0] = logOf('abc')
      const consumer = topic.client.topics.consumer('t', {
        name: 'c',
        autoCommit: false,
        onGap() {},
      })
      const old = [await consumer.next(), await consumer.next(), await consumer.next()]
      await consumer.commit(old[1].value)
      topic.logs[0] = logOf('X')
      topic.restarts++
      const [records] = await Promise.all([take(consumer, 1), topic.run(800)])
      await consumer.commit(old[2].value)
      expect(JSON.parse(String(topic.stored?.value)).offsets).toEqual({ 0: 0 })
      await consumer.commit(records)
      expect(JSON.parse(String(topic.stored?.value)).offsets).toEqual({ 0: 1 })
    })

    test('notices a restore while its loop is busy', async () => {
      const topic = new FakeTopic([])
      topic.logs[0] = logOf('a')
      const consumer = topic.client.topics.consumer('t')
      await consumer.next()
      topic.logs[0] = logOf('ab')
      await topic.run(2000)
      topic.logs[0] = logOf('aX')
      const taking = take(consumer, 2).catch(({ code }) => code)
      await topic.run(200)
      expect(await taking).toBe('offset-out-of-range')
    })
  })

  test('starts at an expired offset only with onGap, and leaves the gap uncommitted', async () => {
    const topic = new FakeTopic(numbers(4))
    topic.firstOffset = 2
    const options = { name: 'c', autoCommit: false, startOffsets: { 0: 1 } }
    const { topics } = topic.client
    await expect(topics.consumer('t', options).next()).rejects.toThrow('use one from 2 to 4')
    const consumer = topics.consumer('t', { ...options, onGap() {} })
    expect(await take(consumer, 1)).toMatchObject([{ offset: 2 }])
    expect(JSON.parse(String(topic.stored?.value)).offsets).toEqual({ 0: 1 })
  })

  test('reads large records only once, also after a small one', async () => {
    const topic = new FakeTopic(['a', ...Array(5).fill('x'.repeat(300_000))])
    await using consumer = topic.client.topics.consumer('t')
    await take(consumer, 6)
    expect(topic.readBytes).toBe(1_500_002)
  })

  test('reports records that expired in partitions that it had not read', async () => {
    const topic = new FakeTopic(numbers(2))
    topic.firstOffset = 1
    const first = topic.client.topics.consumer('t', { name: 'c', autoCommit: true })
    await first.ready()
    await first.close()
    Object.assign(topic, {
      firstOffset: 3,
      logs: [numbers(4), numbers(4)].map((log) => log.map((text) => Buffer.from(text))),
    })
    const gaps: unknown[] = []
    await take(
      topic.client.topics.consumer('t', {
        name: 'c',
        autoCommit: true,
        onGap: (gap) => gaps.push(gap),
      }),
      2,
    )
    expect(gaps).toEqual([
      { partition: 0, from: 1, to: 3 },
      { partition: 1, from: 0, to: 3 },
    ])
  })

  test('waits out temporary errors when it starts and commits', async () => {
    const topic = new FakeTopic(['a'])
    await using consumer = topic.client.topics.consumer('t', { name: 'c', autoCommit: true })
    const despiteErrors = async (step) => {
      topic.errors.push(new MetastoreError('deadline-exceeded'), new MetastoreError('unreachable'))
      return (await Promise.all([step(), topic.run(300)]))[0]
    }
    const { value } = await despiteErrors(() => consumer.next())
    await despiteErrors(() => consumer.commit(value))
    expect(JSON.parse(String(topic.stored?.value)).offsets).toEqual({ 0: 1 })
  })

  test('shares few requests with others, past offline partitions', async () => {
    const topic = new FakeTopic(...numbers(200).map(() => []))
    for (let partition = 0; partition < 50; partition++) topic.offline.add(partition)
    const consumers = numbers(5).map(() => topic.client.topics.consumer('t'))
    const taken = Promise.all(consumers.map((consumer) => take(consumer, 1)))
    await topic.run(1500)
    const before = topic.requests
    await topic.run(1000)
    expect(topic.requests - before).toBe(0)
    topic.logs[199].push(Buffer.from('a'))
    await topic.run(1500)
    expect((await taken).flat()).toEqual(Array(5).fill({ partition: 199, offset: 0, value: 'a' }))
    await Promise.all(consumers.map((consumer) => consumer.close()))
    await topic.run(50)
    expect(topic.mostOpen).toBeLessThanOrEqual(40)
    expect([topic.open, topic.clock.timerCount]).toEqual([0, 0])
  })

  test('names an unreadable record, and skips it only on request', async () => {
    const { topics } = new FakeTopic(['{', '1']).client.json()
    await expect(topics.consumer('t').next()).rejects.toThrow('offset 0 in partition 0 of topic t')
    const skipped: unknown[] = []
    const consumer = topics.consumer('t', { onError: (_error, at) => skipped.push(at) })
    expect(await take(consumer, 1)).toMatchObject([{ value: 1 }])
    expect(skipped).toEqual([{ partition: 0, offset: 0 }])
  })

  test.each([
    { name: '' },
    { start: 'end' },
    { partitions: [] },
    { partitions: [0.5] },
    { nam: 1 },
  ])('rejects the options %j', (options) => {
    expect(() => new FakeTopic().client.topics.consumer('t', options as never)).toThrow(TypeError)
  })
})

test.each([
  ['partition-data-lost', 15, 'partition-data-lost'],
  ['from-a-newer-server', 15, 'server-failed'],
  ['constructor', 15, 'server-failed'],
  // Would make the client resend a write.
  ['unreachable', 14, 'connection-lost'],
])('the error code trailer %s with status %i becomes %s', (errorCode, code, expected) => {
  expect(errorOf({ code, message: 'details', errorCode, refused: false }).code).toBe(expected)
})

describe('a consumer that starts at latest', () => {
  async function start(offlineMs: number) {
    const topic = new FakeTopic(['old'], ['old'])
    topic.offline.add(1)
    const consumer = topic.client.topics.consumer('t', {
      name: 'c',
      autoCommit: true,
      start: 'latest',
    })
    onTestFinished(() => consumer.close())
    const [ready, failed] = [vi.fn(), vi.fn()]
    void consumer.ready().then(ready, failed)
    await topic.run(offlineMs)
    return { topic, consumer, ready, failed }
  }

  test('reads the other partitions while one is offline, and that one from its end', async () => {
    const { topic, consumer, ready } = await start(5500)
    topic.logs[0].push(Buffer.from('first'))
    const [first] = await Promise.all([consumer.next(), topic.run(500)])
    expect([first.value.value, ready.mock.calls]).toEqual(['first', []])
    const taking = take(consumer, 1)
    topic.offline.clear()
    await topic.run(1500)
    expect(ready).toHaveBeenCalledOnce()
    expect(JSON.parse(topic.stored.value).offsets).toEqual({ 0: 2, 1: 1 })
    topic.logs[1].push(Buffer.from('second'))
    await topic.run(500)
    expect(await taking).toMatchObject([{ value: 'second' }])
  })

  test('stops waiting for an offline partition when it is closed', async () => {
    const { topic, consumer, ready, failed } = await start(5500)
    await Promise.all([consumer.close(), topic.run(100)])
    expect([ready.mock.calls.length, failed.mock.calls.length]).toEqual([0, 1])
    expect(topic.clock.timerCount).toBe(0)
  })

  test('waits out an election', async () => {
    const { topic, ready } = await start(3000)
    expect(ready).not.toHaveBeenCalled()
    topic.offline.clear()
    await topic.run(500)
    expect(ready).toHaveBeenCalledOnce()
  })
})

test('commits that outlast timeoutMs warn once, and keep waiting', async () => {
  const warning = vi.spyOn(process, 'emitWarning').mockImplementation(() => {})
  onTestFinished(() => warning.mockRestore())
  const topic = new FakeTopic(['a'])
  await using consumer = topic.client.topics.consumer('t', { name: 'c', autoCommit: true })
  const [{ value }] = await Promise.all([consumer.next(), topic.run(200)])
  topic.errors.push(...Array(1000).fill(new MetastoreError('no-leader')))
  const commits = Promise.all([consumer.commit(value), consumer.commit()])
  await topic.clock.advance(9000)
  expect(warning).not.toHaveBeenCalled()
  await topic.clock.advance(30_000)
  topic.errors.length = 0
  await topic.clock.advance(2000)
  await commits
  const text = expect.stringMatching(/to commit .* 10000 ms \(etcdserver: no leader\)/)
  expect(warning.mock.calls).toEqual([[text, 'MetastoreWarning']])
  expect(JSON.parse(topic.stored.value).offsets).toEqual({ 0: 1 })
})

describe.each([true, false])('with autoCommit: %s, the next run after a restore', (autoCommit) => {
  async function afterCommit(restored: string[]) {
    const topic = new FakeTopic(['a', 'b'])
    const consume = (more = {}) =>
      topic.client.topics.consumer('orders', { name: 'reader', autoCommit, ...more })
    const first = consume()
    await first.next()
    await first.commit((await first.next()).value)
    await first.close()
    topic.logs[0] = restored.map((text) => Buffer.from(text))
    const next = async (more = {}) => {
      await using consumer = consume(more)
      return (await consumer.next()).value.value
    }
    return { topic, next }
  }

  test('is told if its offset now follows another record', async () => {
    const { next } = await afterCommit(['a', 'x', 'y'])
    await expect(next()).rejects.toThrow('was rewound to before offset 2: pass onGap')
    expect(await next({ onGap: () => {} })).toBe('a')
  })

  test('continues if its records came back', async () => {
    expect(await (await afterCommit(['a', 'b', 'y'])).next()).toBe('y')
  })

  test('continues from an offset that the restore has set back', async () => {
    const { topic, next } = await afterCommit(['a', 'x', 'y'])
    topic.stored.value = Buffer.from(withOffsetsUpTo(String(topic.stored.value), () => 1))
    expect(await next()).toBe('x')
  })
})
