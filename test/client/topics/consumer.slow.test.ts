import { Readable, Writable } from 'node:stream'
import { pipeline } from 'node:stream/promises'
import { callbackify } from 'node:util'
import { afterAll, beforeAll, describe, expect, onTestFinished, test, vi } from 'vitest'
import { read } from '../../docs/pages.js'
import { waitFor } from '../../support/wait-for.js'
import { ServedClient, take } from '../client-fixture.js'

let served: ServedClient
beforeAll(async () => {
  served = await ServedClient.create('network')
  await fill('t', 2, 6)
  await fill('other', 1, 1)
})
afterAll(() => served[Symbol.asyncDispose]())

async function fill(topic: string, partitions: number, each: number) {
  await served.client.topics.create(topic, { partitions })
  await using producer = served.client.topics.producer(topic)
  const send = (_, at) => producer.send(`${at}`, { partition: at % partitions })
  await Promise.all(Array.from({ length: partitions * each }, send))
}

const open = (options, topic = 't') => served.client.topics.consumer(topic, options)
const manual = (name: string, options = {}) => open({ name, autoCommit: false, ...options })
const stored = async (name: string, topic = 't') =>
  (await served.client.json().get(`__consumers/${topic}/${name}`))?.offsets
const valuesOf = (records) => new Set(records.map(({ value }) => value))

describe('without automatic commits', () => {
  test('a batch writer resumes at the batch that failed, in every partition', async () => {
    const name = 'batch'
    const consumer = manual(name)
    const [batch, written] = [[], []]
    const run = async () => {
      for await (const record of consumer) {
        if (batch.push(record) < 4) continue
        if (written.length === 8) throw new Error('database is down')
        written.push(...batch)
        await consumer.commit(batch)
        batch.length = 0
      }
    }
    await expect(run()).rejects.toThrow('database is down')
    expect(Object.values(await stored(name)).sort()).toEqual([2, 6])
    expect(valuesOf([...written, ...(await take(manual(name), 4))]).size).toBe(12)
  })

  test('a pipeline that fails commits none of the records that it has buffered', async () => {
    const name = 'stream'
    const consumer = manual(name, { partitions: [0] })
    const writev = callbackify(async (chunks) => {
      const batch = chunks.map(({ chunk }) => chunk)
      if (batch[0].offset > 0) throw new Error('database is down')
      await waitFor('the stream has read ahead', () => writer.writableLength === 6)
      await consumer.commit(batch)
    })
    const writer = new Writable({ objectMode: true, writev })
    await expect(pipeline(Readable.from(consumer), writer)).rejects.toThrow('database is down')
    expect((await consumer.next()).done).toBe(true)
    expect(await stored(name)).toEqual({ 0: 1 })
  })

  test('commits work after the loop, in any order, until the name is taken over', async () => {
    const consumer = manual('late')
    const records = (await take(consumer, 12)).filter(({ partition }) => partition === 1)
    await consumer.commit([])
    expect(await stored('late')).toEqual({ 0: 0, 1: 0 })
    await consumer.commit(records[3])
    await consumer.commit(records[1])
    expect(await stored('late')).toEqual({ 0: 0, 1: 4 })
    await take(manual('late'), 1)
    await expect(consumer.commit(records[5])).rejects.toMatchObject({ code: 'revision-mismatch' })
    expect(await stored('late')).toEqual({ 0: 0, 1: 4 })
  })

  test("only the consumer's own records can be committed, or the passed ones without an argument", async () => {
    await using consumer = manual('strict', { partitions: [0] })
    const [{ value: own }] = await Promise.all([consumer.next(), consumer.next(), consumer.next()])
    const [foreign] = await take(open({}, 'other'), 1)
    for (const given of [foreign, [own, foreign], { ...own }, undefined, null, 2]) {
      await expect(consumer.commit(given)).rejects.toThrow('records that this consumer yielded')
    }
    await consumer.commit([])
    expect(await stored('strict')).toEqual({ 0: 0 })
    await consumer.commit()
    expect(await stored('strict')).toEqual({ 0: 2 })
  })
})

test('a consumer with a name must choose how it commits', () => {
  expect(() => open({ name: 'undecided' })).toThrow(
    /requires autoCommit: pass true if .* or false .* then call commit\(record\)/,
  )
})

test('with automatic commits, commit works as a callback', async () => {
  await using consumer = open({ name: 'auto', autoCommit: true, partitions: [0] })
  for (const result of [undefined, 'SIGTERM', [null], { partition: 9, offset: 99 }]) {
    const { value } = await consumer.next()
    await Promise.resolve(result).then(consumer.commit.bind(consumer))
    expect(await stored('auto')).toEqual({ 0: value.offset })
  }
})

/** Runs a loop and then a bare commit. Returns the loop's error message and the stored offset. */
async function offsetAfter(title: string, autoCommit: boolean, handle) {
  const name = `${title}-${autoCommit}`
  const consumer = open({ name, autoCommit, partitions: [0] })
  const run = async () => {
    for await (const record of consumer) await handle(record, consumer)
  }
  const outcome = await run().catch(({ message }) => message)
  await consumer.commit()
  return [outcome, (await stored(name))[0]]
}

const failAt = async (failing: number, { offset }) => {
  if (offset === failing) throw new Error('failed')
}

describe.each([true, false])('with autoCommit: %s, a bare commit', (autoCommit) => {
  test('in an inner finally leaves out the record that threw', async () => {
    const handle = (record, consumer) => failAt(2, record).finally(() => consumer.commit())
    expect(await offsetAfter('inner', autoCommit, handle)).toEqual(['failed', 2])
  })

  test('during a shutdown leaves out the record that then throws', async () => {
    const handle = async (record, consumer) => {
      if (record.offset === 2) await consumer.close().then(() => consumer.commit())
      await failAt(2, record)
    }
    expect(await offsetAfter('closing', autoCommit, handle)).toEqual(['failed', 2])
  })

  test('after the loop includes the record that was finished during a shutdown', async () => {
    const handle = ({ offset }, consumer) => offset === 2 && consumer.close()
    expect(await offsetAfter('closed', autoCommit, handle)).toEqual([undefined, 3])
  })
})

test.each([
  ['the first batch', 1, 0, 1],
  ['a later batch', 3, 2, 0],
])('a bare commit leaves out %s if it fails', async (_name, failing, offset, warnings) => {
  const warning = vi.spyOn(process, 'emitWarning').mockImplementation(() => {})
  onTestFinished(() => warning.mockRestore())
  const handle = async (record, consumer) => {
    await failAt(failing, record)
    if (record.offset % 2 === 1) await consumer.commit()
  }
  expect(await offsetAfter(`batch${failing}`, false, handle)).toEqual(['failed', offset])
  expect(warning).toHaveBeenCalledTimes(warnings)
})

test('given offsets apply until some are stored, and wrong ones are not stored', async () => {
  const from = (startOffsets, count = 1) => take(manual('start', { startOffsets }), count)
  await expect(from({ 0: 7 })).rejects.toThrow('at offset 7: use one from 0 to 6')
  await expect(from({ 2: 0 })).rejects.toMatchObject({ code: 'partition-not-found' })
  expect(valuesOf(await from({ 0: 5 }, 7))).toEqual(new Set('1 3 5 7 9 10 11'.split(' ')))
  await from({ 0: 99 })
  expect(await stored('start')).toEqual({ 0: 5, 1: 0 })
  expect(await take(open({ start: 'latest', startOffsets: { 1: 4 } }), 1)).toMatchObject([
    { partition: 1, offset: 4 },
  ])
})

test.each([
  { autoCommit: false },
  { name: 'c', autoCommit: 'false' },
  ...[5, null, [1], new Map([[0, 1]]), { a: 1 }, { 0: -1 }, { 0: undefined }].map(
    (startOffsets) => ({
      startOffsets,
    }),
  ),
])('rejects the options %j', (options) => {
  expect(() => open(options)).toThrow(TypeError)
})

test("the guide's standby instances survive lost leadership and a stale consumer", async () => {
  const [source] = /^async function sendInvoices.*?^}/ms.exec(read('docs/guides/topics.md'))
  const sendInvoices = new Function(`return ${source}`)()
  const { client } = served
  await fill('orders', 1, 3)
  const stop = new AbortController()
  const committed = (offset: number) =>
    waitFor(
      `offset ${offset} is stored`,
      async () => (await stored('invoices', 'orders'))?.[0] === offset,
    )
  let resume = () => {}
  const paused = new Promise<void>((resolve) => {
    resume = resolve
  })
  // This instance's signal never reports the loss, as if its process had been frozen.
  const unaware = {
    topics: client.topics,
    put: client.put.bind(client),
    campaign: (name, value, lead, options) =>
      client.campaign(name, value, (_term, leadership) => lead(stop.signal, leadership), options),
  }
  const first = sendInvoices(unaware, 'a', stop.signal, () => paused)
  await committed(1)
  const [{ key: electionKey }] = await take(client.scan('elections/invoices/'), 1)
  const second = sendInvoices(client, 'b', stop.signal, () => {})
  await client.delete(electionKey)
  await committed(3)
  resume()

  await using stale = open({ name: 'invoices', autoCommit: false }, 'orders')
  await stale.ready()
  await fill('orders', 1, 1)
  await committed(4)
  stop.abort()
  await Promise.all([first, second])
  const writers = await Promise.all(
    [0, 1, 2, 3].map((offset) => client.get(`invoices/0/${offset}`)),
  )
  expect(writers).toEqual(['a', 'b', 'b', expect.any(String)])
})
