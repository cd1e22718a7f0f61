import { beforeEach, describe, expect, onTestFinished, test, vi } from 'vitest'
import { MetastoreError } from '../../../src/base/errors/errors.js'
import { withOffsetsUpTo } from '../../../src/domain/keys/consumer-offsets.js'
import { take } from '../client-fixture.js'
import { FakeTopic } from './fake-topic.js'

let warnings: string[]
beforeEach(() => {
  warnings = []
  const spy = vi.spyOn(process, 'emitWarning').mockImplementation((text) => {
    warnings.push(String(text))
  })
  return () => spy.mockRestore()
})

/** Each letter is a record. */
class RestoredTopic extends FakeTopic {
  /** The records that consumers have yielded, with gaps as `(FROM>TO)` and failures as `!`. */
  seen = ''

  constructor(...logs: string[]) {
    super(...logs.map((log) => [...log]))
    this.epochs = logs.map(() => [{ id: '', offset: 0 }])
  }

  get offsets() {
    return JSON.parse(String(this.stored.value)).offsets
  }

  append(letters: string, partition = 0): void {
    this.logs[partition].push(...[...letters].map((letter) => Buffer.from(letter)))
  }

  /** Keeps the records before `end`, and brings back `stored` as the consumer's key. */
  restore(end: number, { stored = this.stored, beginsEpoch = true } = {}): void {
    for (const log of this.logs) log.length = end
    if (beginsEpoch)
      this.epochs = this.epochs.map((each) => [...each, { id: `e${this.restarts}`, offset: end }])
    const setBack = stored && withOffsetsUpTo(String(stored.value), () => end)
    this.stored = setBack ? { value: Buffer.from(setBack), modRevision: ++this.revision } : stored
    this.restarts++
  }

  readonly onGap = ({ from, to }): void => {
    this.seen += `(${from}>${to})`
  }

  /** Runs a loop in the background, for long enough to commit. */
  async consume(options: object, handle = (_consumer, _record): unknown => undefined) {
    const consumer = this.client.topics.consumer('t', options)
    const loop = async () => {
      for await (const record of consumer) {
        this.seen += record.value
        await handle(consumer, record)
      }
    }
    const failure = loop().catch((error) => {
      this.seen += '!'
      return error
    })
    onTestFinished(() => consumer.close())
    await this.settle()
    return { consumer, failure }
  }

  settle(): Promise<void> {
    return this.run(2500)
  }
}

const commit = (consumer, record) => consumer.commit(record)

describe.each([
  ['an unnamed consumer', {}, undefined],
  ['a named consumer', { name: 'c', autoCommit: true }, undefined],
  ['a consumer that commits by hand', { name: 'c', autoCommit: false }, commit],
])('%s', (_kind, options, handle) => {
  test.each([
    ['has lost nothing', 5, 'X', 'abcdeX'],
    ['ends earlier', 3, '', 'abcde(5>3)'],
    ['has grown past its offset', 3, 'XYZ', 'abcde(5>3)XYZ'],
    ['has the same bytes at its offset', 3, 'Xe', 'abcde(5>3)Xe'],
    ['is empty', 0, 'X', 'abcde(5>0)X'],
  ])('continues where the histories part if the partition %s', async (_name, end, more, seen) => {
    const topic = new RestoredTopic('abcde')
    await topic.consume({ ...options, onGap: topic.onGap }, handle)
    topic.restore(end)
    topic.append(more)
    await topic.settle()
    expect([topic.seen, warnings]).toEqual([seen, []])
  })

  test('goes back to the lowest of several restores that it has missed', async () => {
    const topic = new RestoredTopic('abcde')
    await topic.consume({ ...options, onGap: topic.onGap }, handle)
    topic.restore(2)
    topic.append('WXY')
    topic.restore(4)
    await topic.settle()
    expect(topic.seen).toBe('abcde(5>2)WX')
  })

  test('ignores a restore from before it read the records', async () => {
    const topic = new RestoredTopic('abc')
    topic.restore(1)
    topic.append('XY')
    await topic.consume(options, handle)
    topic.restore(3)
    topic.append('Z')
    await topic.settle()
    expect([topic.seen, warnings]).toEqual(['aXYZ', []])
  })
})

describe.each([
  ['automatic commits', { name: 'c', autoCommit: true }, undefined],
  ['commits by hand', { name: 'c', autoCommit: false }, commit],
])('with %s', (_kind, options, handle) => {
  test('a consumer without onGap fails once for all partitions, and then continues', async () => {
    const topic = new RestoredTopic('abc', 'ABC')
    const { failure } = await topic.consume(options, handle)
    topic.restore(2)
    topic.append('x')
    topic.append('X', 1)
    topic.seen = ''
    await topic.settle()
    expect(await failure).toMatchObject({
      code: 'offset-out-of-range',
      message: expect.stringContaining('or start the consumer again, to continue at offset 2'),
    })
    await topic.consume(options, handle)
    expect([[...topic.seen].sort().join(''), topic.offsets]).toEqual(['!Xx', { 0: 3, 1: 3 }])
  })

  test.each([
    ['onGap', true, 'abcde(5>3)XYZ', 0],
    ['a warning', false, 'abcdeXYZ', 1],
  ])('the next run is told by %s', async (_name, hasOnGap, seen, count) => {
    for (const isSetBack of [true, false]) {
      warnings = []
      const topic = new RestoredTopic('abcde')
      await (await topic.consume(options, handle)).consumer.close()
      const { stored } = topic
      topic.restore(3)
      // A commit can also arrive after the restore.
      if (!isSetBack) topic.stored = stored
      topic.append('XYZ')
      await topic.consume({ ...options, onGap: hasOnGap ? topic.onGap : undefined }, handle)
      const warning = expect.stringContaining('offset 5: the consumer continues at offset 3')
      expect([topic.seen, warnings]).toEqual([seen, Array(count).fill(warning)])
    }
  })

  /** The key is from when the consumer had handled two records, and all five survive. */
  async function withOlderKey(more: object, hasEpochs = true) {
    const topic = new RestoredTopic('ab')
    if (!hasEpochs) topic.epochs = []
    const run = await topic.consume({ ...options, onGap: topic.onGap, ...more }, handle)
    const { stored } = topic
    topic.append('cde')
    await topic.settle()
    topic.restore(5, { stored })
    return { topic, ...run }
  }

  test.each([true, false])(
    'an idle consumer follows its stored offset back (epochs: %s)',
    async (hasEpochs) => {
      const { topic } = await withOlderKey({}, hasEpochs)
      await topic.settle()
      expect([topic.seen, topic.offsets]).toEqual(['abcde(5>2)cde', { 0: 5 }])
    },
  )

  test('a new epoch reveals a restore that did not interrupt the connection', async () => {
    const { topic } = await withOlderKey({})
    topic.restarts--
    topic.append('f')
    await topic.settle()
    expect(topic.seen).toBe('abcde(5>2)cdef')
  })

  test('a consumer without onGap fails, and leaves the restored offset', async () => {
    const { topic } = await withOlderKey({ onGap: undefined })
    topic.append('f')
    await topic.settle()
    expect([topic.seen, topic.offsets]).toEqual(['abcde!', { 0: 2 }])
    await topic.consume(options, handle)
    expect(topic.seen).toBe('abcde!cdef')
  })

  test.each([
    ['an older revision', false],
    ['a reused revision', true],
  ])('a commit does not overwrite a restored key with %s', async (_name, isReused) => {
    const topic = new RestoredTopic('abcde')
    await using consumer = topic.client.topics.consumer('t', { ...options, onGap: topic.onGap })
    const commitNext = async () => consumer.commit((await consumer.next()).value)
    await commitNext()
    const { stored } = topic
    await commitNext()
    const { value } = await consumer.next()
    topic.stored = isReused ? { ...stored, modRevision: topic.revision } : stored
    const { revision } = topic
    await consumer.commit(value)
    await consumer.commit(value)
    // Only the write itself reveals a reused revision, and a second one repairs it.
    expect([topic.offsets, topic.revision - revision]).toEqual([{ 0: 1 }, isReused ? 2 : 1])
    const [next] = await Promise.all([consumer.next(), topic.settle()])
    expect([topic.seen, next.value.value, warnings]).toEqual(['(3>1)', 'b', []])
  })

  test('a restart that loses nothing repeats nothing that is uncommitted', async () => {
    const topic = new RestoredTopic('abc')
    await topic.consume(options)
    topic.errors.push(new MetastoreError('connection-lost'))
    topic.restarts++
    topic.append('d')
    await topic.settle()
    expect([topic.seen, warnings]).toEqual(['abcd', []])
  })
})

test('a batch that is finished after a restore commits only the records that survived', async () => {
  const topic = new RestoredTopic('abcde')
  const batch = []
  const options = { name: 'c', autoCommit: false, onGap: topic.onGap }
  const { consumer } = await topic.consume(options, (_, record) => batch.push(record))
  topic.restore(3)
  topic.append('XYZ')
  await topic.settle()
  expect([topic.seen, topic.offsets]).toEqual(['abcde(5>3)XYZ', { 0: 0 }])
  await consumer.commit(batch.slice(0, 5))
  expect(topic.offsets).toEqual({ 0: 3 })
})

test('the record in progress is not committed once the stored offset has moved back', async () => {
  const topic = new RestoredTopic('abcde')
  await using consumer = topic.client.topics.consumer('t', {
    name: 'c',
    autoCommit: true,
    onGap: topic.onGap,
  })
  const { value: first } = await consumer.next()
  const { stored } = topic
  await consumer.commit(first)
  await consumer.next()
  await consumer.next()
  topic.stored = stored
  await topic.settle()
  await consumer.commit()
  expect(topic.offsets).toEqual({ 0: 0 })
})

test('its own lower offset is no second restore, although the response was lost', async () => {
  const topic = new RestoredTopic('abcde')
  await topic.consume({ name: 'c', autoCommit: true, onGap: topic.onGap })
  const { stored } = topic
  topic.restore(3)
  Object.assign(topic, { stored, losesResponses: true })
  await topic.run(1500)
  topic.losesResponses = false
  topic.append('X')
  await topic.settle()
  expect([topic.seen, topic.offsets]).toEqual(['abcde(5>3)X', { 0: 4 }])
})

test('a consumer starts over if its offset is from an epoch that was given up', async () => {
  const topic = new RestoredTopic('a')
  topic.restore(1)
  topic.append('b')
  await (await topic.consume({ name: 'c', autoCommit: true })).consumer.close()
  topic.epochs[0][1] = { id: 'another', offset: 1 }
  await topic.consume({ name: 'c', autoCommit: true, onGap: topic.onGap })
  expect(topic.seen).toBe('ab(2>0)ab')
})

test.each([
  ['cleared', { offsets: {}, isDeleted: true }],
  ['not yet cleared', { offsets: { 0: 9 } }],
])(
  "a consumer starts over if a restore brings back an earlier topic's offsets, %s",
  async (_, old) => {
    const topic = new RestoredTopic('ab')
    await topic.consume({ name: 'c', autoCommit: true, onGap: topic.onGap })
    const { topicId } = JSON.parse(String(topic.stored.value))
    const value = Buffer.from(JSON.stringify({ topicId: topicId - 1, owner: 'earlier', ...old }))
    topic.restore(2)
    topic.stored = { value, modRevision: 1 }
    await topic.settle()
    expect([topic.seen, topic.offsets]).toEqual(['ab(2>0)ab', { 0: 2 }])
  },
)

test('an idle consumer fails if its key is missing from the restore', async () => {
  const topic = new RestoredTopic('ab')
  const { failure } = await topic.consume({ name: 'c', autoCommit: true })
  topic.restore(2)
  topic.stored = undefined
  await topic.settle()
  expect(await failure).toMatchObject({ code: 'revision-mismatch' })
})

test('a consumer continues if the partition has forgotten its epoch', async () => {
  const topic = new RestoredTopic('ab')
  await (await topic.consume({ name: 'c', autoCommit: true })).consumer.close()
  topic.epochs = [[{ id: 'late', offset: 2 }]]
  topic.append('c')
  await topic.consume({ name: 'c', autoCommit: true })
  expect([topic.seen, warnings]).toEqual(['abc', []])
})

describe('after a restore that begins no epoch', () => {
  test('a named consumer continues at the offset that was set back', async () => {
    const topic = new RestoredTopic('abcde')
    await topic.consume({ name: 'c', autoCommit: true, onGap: topic.onGap })
    topic.restore(3, { beginsEpoch: false })
    topic.append('XYZ')
    await topic.settle()
    expect(topic.seen).toBe('abcde(5>3)XYZ')
  })

  test.each([
    ['survived', 3, 'abcde(5>2)cXYZ'],
    ['was replaced', 1, 'abcde(5>0)aXYZ'],
  ])('it tries its last commit, whose record %s', async (_name, end, seen) => {
    const topic = new RestoredTopic('abcde')
    await topic.consume(
      { name: 'c', autoCommit: false, onGap: topic.onGap },
      (consumer, record) => record.value === 'b' && consumer.commit(record),
    )
    const { stored } = topic
    topic.restore(end, { beginsEpoch: false })
    topic.stored = stored
    topic.append('XYZ')
    await topic.settle()
    expect(topic.seen).toBe(seen)
  })

  test('a consumer without onGap fails once although the restore kept its offset', async () => {
    const topic = new RestoredTopic('abc')
    await (await topic.consume({ name: 'c', autoCommit: true })).consumer.close()
    topic.logs[0].length = 1
    await topic.consume({ name: 'c', autoCommit: true })
    await topic.consume({ name: 'c', autoCommit: true })
    expect(topic.seen).toBe('abc!a')
  })

  test('an earlier epoch does not vouch for the records that are now in it', async () => {
    const topic = new RestoredTopic('abc')
    topic.restore(3)
    topic.append('de')
    await topic.consume({ onGap: topic.onGap })
    topic.epochs[0] = topic.epochs[0].slice(0, 1)
    topic.restore(1, { beginsEpoch: false })
    topic.append('WXYZ')
    await topic.settle()
    expect(topic.seen).toBe('abcde(5>0)aWXYZ')
  })
})

test('a failed read stops the loop before the rest of its batch', async () => {
  const topic = new RestoredTopic('abc')
  const consumer = topic.client.topics.consumer('t')
  await consumer.next()
  topic.readErrors.push(new MetastoreError('partition-data-lost'))
  topic.append('d')
  await topic.run(300)
  await expect(take(consumer, 1)).rejects.toMatchObject({ code: 'partition-data-lost' })
})
