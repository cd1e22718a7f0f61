import * as v from 'valibot'
import { describe, expect, onTestFinished, test, vi } from 'vitest'
import { schemaValues } from '../../src/client/schema.js'
import { waitFor } from '../support/wait-for.js'
import { ServedClient, take, ways } from './client-fixture.js'

const fields = { port: v.number(), host: v.optional(v.string(), 'localhost') }
const cases = [
  [ways[0], 'synchronous', v.object(fields)],
  [ways[0], 'asynchronous', v.objectAsync(fields)],
  [ways[1], 'asynchronous', v.objectAsync(fields)],
]
const good = (port) => ({ port, host: 'localhost' })
const bad = { port: 'http' }
const mismatch = 'the value does not match the schema: port: Invalid type'

describe.each(cases)('%s client with a %s schema', (way, _kind, schema) => {
  test('stores the input and reads the output', async () => {
    await using served = await ServedClient.create(way)
    const client = served.client.json(schema)
    await client.put('a', { port: 1 })
    expect(await served.client.get('a')).toBe('{"port":1}')
    expect(await client.get('a')).toEqual(good(1))
    expect((await client.put('a', { port: 2 }, { previous: true })).previous.value).toEqual(good(1))
    await client.transact(async (tx) => {
      tx.put('b', { port: (await tx.get('a')).port + 1 })
      expect(await tx.get('b')).toEqual(good(3))
      expect((await tx.list('')).map(({ value }) => value)).toEqual([good(2), good(3)])
    })
    for (const entries of [await client.list(''), await take(client.scan(''), 2)]) {
      expect(entries.map(({ value }) => value)).toEqual([good(2), good(3)])
    }
    const { previous } = await client.deletePrefix('', { all: true, previous: true })
    expect(previous.map(({ value }) => value)).toEqual([good(2), good(3)])
  })

  test('validates every kind of write', async () => {
    await using served = await ServedClient.create(way)
    const client = served.client.json(schema)
    await using leadership = await client.elect('election', { port: 1 })
    await using registration = await client.register('service', { port: 1 })
    const before = await client.list('')
    for (const write of [
      () => client.put('a', bad),
      () => client.put('a', { port: Number.POSITIVE_INFINITY }),
      () => client.elect('other', bad),
      () => client.register('other', bad),
      () => leadership.proclaim(bad),
      () => registration.update(bad),
      () =>
        client.transact((tx) => {
          tx.put('a', { port: 1 })
          tx.put('b', bad)
          tx.put('b', { port: 1 })
        }),
    ]) {
      const error = { name: 'TypeError', message: expect.stringContaining(mismatch) }
      await expect(write()).rejects.toMatchObject(error)
    }
    expect(await client.list('')).toEqual(before)
    expect(await client.leader('election')).toEqual(good(1))
  })

  test('reports a malformed value with its key, and goes on watching', async () => {
    await using served = await ServedClient.create(way)
    const client = served.client.json(schema)
    await client.put('a', { port: 1 })
    const errors = []
    const changes = client.watch('', { previous: true, onError: (error) => errors.push(error) })
    await using map = await client.live('', { onError: () => {} })
    const revision = await served.client.json().put('a', bad)
    await served.client.put('b', '{')

    const message = expect.stringContaining(`"a": ${mismatch}`)
    const error = { code: 'value-unreadable', key: 'a', revision, message }
    await expect(client.get('a')).rejects.toMatchObject(error)
    await waitFor('both errors', () => map.errors.size === 2)
    expect([[...map], map.inSync]).toEqual([[['a', good(1)]], true])

    await client.put('a', { port: 2 })
    expect(await take(changes, 1)).toEqual([
      { type: 'put', key: 'a', value: good(2), revision: revision + 2 },
    ])
    expect(errors).toMatchObject([error, { key: 'b' }])
  })
})

test('a watch without onError warns with a schema, and throws without one', async () => {
  await using served = await ServedClient.create('embedded')
  const { client } = served
  const warn = vi.spyOn(process, 'emitWarning').mockImplementation(() => {})
  onTestFinished(() => warn.mockRestore())
  const checked = client.json(v.number()).watchKey('a')
  const plain = client.json().watchKey('a')
  const tolerant = client.json().watchKey('a', { onError: () => Promise.reject(new Error('oops')) })
  await client.put('a', '{')
  await client.put('a', '1')
  expect(await take(checked, 1)).toMatchObject([{ value: 1 }])
  expect(await take(tolerant, 1)).toMatchObject([{ value: 1 }])
  await expect(take(plain, 1)).rejects.toMatchObject({ code: 'value-unreadable' })
  expect(warn.mock.calls.map(([text]) => text)).toEqual([expect.stringMatching(/^"a": /), 'oops'])
})

test('a validator that throws rejects only that value, and messages are bounded', async () => {
  await using served = await ServedClient.create('embedded')
  const { client } = served
  await client.json().put('a', Array(100).fill('\n'.repeat(1000)))
  const fail = () => {
    throw new Error('broken')
  }
  for (const validate of [fail, async () => fail()]) {
    await expect(client.json({ '~standard': { version: 1, validate } }).get('a')).rejects.toThrow(
      '"a": the value does not match the schema: broken',
    )
  }
  const reading = client.json(v.array(v.number())).get('a')
  await expect(reading).rejects.toThrow(/^.{1,700}; and 97 more$/)
  expect(() => client.json({})).toThrow('the schema must implement Standard Schema')
})

test.each([
  ['the library', v.number()],
  [
    'a custom check',
    v.custom(
      () => false,
      ({ input }) => `bad ${input}`,
    ),
  ],
])('a mismatch leaves out the value that %s quotes', async (_, pin) => {
  const decode = async () =>
    schemaValues(v.object({ pin })).decode(Buffer.from('{"pin":"hunter2"}'))
  await expect(decode()).rejects.toThrow(/schema: pin: (?!.*hunter)/)
})
