import { describe, expect, test } from 'vitest'
import {
  type Client,
  type Metastore,
  MetastoreError,
  type PutOptions,
  TestClock,
} from '../../src/index.js'
import { ServedClient, take, ways } from './client-fixture.js'

async function codeOf(call: Promise<unknown>): Promise<string> {
  const error: unknown = await call.then(
    () => 'no error',
    (reason: unknown) => reason,
  )
  return error instanceof MetastoreError ? error.code : String(error)
}

async function compact(server: Metastore): Promise<void> {
  await server.store.compact({ revision: server.store.header().revision, physical: true })
}

describe.each(ways)('a client (%s)', (way) => {
  test('puts, gets and deletes a key', async () => {
    await using served = await ServedClient.create(way)
    const { client } = served
    expect(await client.get('greeting')).toBeUndefined()
    expect(await client.put('greeting', 'grüß Gott')).toBe(2)
    expect(await client.get('greeting')).toBe('grüß Gott')
    expect(await client.delete('greeting')).toBe(true)
    expect(await client.delete('greeting')).toBe(false)
    expect(await client.get('greeting')).toBeUndefined()
  })

  test('lists keys and revisions by prefix, and all keys for an empty prefix', async () => {
    await using served = await ServedClient.create(way)
    const { client } = served
    for (const key of ['b/2', 'a', 'b/1', 'c', 'b']) await client.put(key, key.toUpperCase())
    expect(await client.list('b/')).toEqual([
      { key: 'b/1', value: 'B/1', revision: 4 },
      { key: 'b/2', value: 'B/2', revision: 2 },
    ])
    expect((await client.list('')).map(({ key }) => key)).toEqual(['a', 'b', 'b/1', 'b/2', 'c'])
    expect(await client.list('x')).toEqual([])
  })

  test('lists more than the default message size', async () => {
    await using served = await ServedClient.create(way)
    const value = 'x'.repeat(1_000_000)
    for (let at = 0; at < 8; at++) await served.client.put(`large/${at}`, value)
    const entries = await served.client.list('large/')
    expect(entries.map((entry) => entry.value === value)).toEqual(Array(8).fill(true))
  })

  test('stores JSON and bytes, and names the key of an undecodable value', async () => {
    await using served = await ServedClient.create(way)
    const { client } = served
    const configs = client.json<{ host: string }>()
    await configs.put('config/db', { host: 'x' })
    expect(await configs.get('config/db')).toEqual({ host: 'x' })
    expect(await client.get('config/db')).toBe('{"host":"x"}')
    await client.bytes().put('raw', Uint8Array.of(0, 255, 128))
    expect(await client.bytes().get('raw')).toEqual(Uint8Array.of(0, 255, 128))
    await client.put('config/odd', 'no json')
    await expect(configs.get('config/odd')).rejects.toMatchObject({
      code: 'value-unreadable',
      message: expect.stringContaining('"config/odd"'),
    })
    const untyped = client as Client<unknown>
    await expect(untyped.put('k', { host: 'x' })).rejects.toThrow(
      /value must be a string, not object/,
    )
    const anything = configs as Client<unknown>
    await expect(anything.put('k', undefined)).rejects.toThrow(TypeError)
    await expect(client.get(5 as unknown as string)).rejects.toThrow(
      'key must be a string, not number',
    )
    const misnamed = { ttl: 1 } as PutOptions
    await expect(client.put('k', 'v', misnamed)).rejects.toThrow(
      'unknown option ttl (valid options: ttlSeconds, lease, ifRevision, ifHeld, previous, reason, signal)',
    )
  })

  test('writes conditionally on the revision', async () => {
    await using served = await ServedClient.create(way)
    const { client } = served
    const made = await client.put('doc', 'one', { ifRevision: 0 })
    expect(await codeOf(client.put('doc', 'again', { ifRevision: 0 }))).toBe('revision-mismatch')
    const read = await client.getEntry('doc')
    expect(read).toEqual({ key: 'doc', value: 'one', revision: made })
    await client.put('doc', 'two', { ifRevision: made })
    expect(await codeOf(client.put('doc', 'lost', { ifRevision: made }))).toBe('revision-mismatch')
    expect(await codeOf(client.delete('doc', { ifRevision: made }))).toBe('revision-mismatch')
    expect(await client.get('doc')).toBe('two')
    expect(await client.delete('doc', { ifRevision: made + 1 })).toBe(true)
  })

  test('expires keys with a TTL, and leaks no lease on a rejected put', async () => {
    const clock = new TestClock()
    await using served = await ServedClient.create(way, { clock })
    const { client } = served
    const rejected = client.put('k', 'v', { ttlSeconds: 60, ifRevision: 7 })
    expect(await codeOf(rejected)).toBe('revision-mismatch')
    expect((await served.server.store.leaseLeases()).leases).toEqual([])
    const changes = client.watchKey('k')
    await client.put('k', 'v', { ttlSeconds: 1 })
    await clock.advance('5s')
    expect((await take(changes, 2)).map(({ type }) => type)).toEqual(['put', 'delete'])
  })

  test('reports errors by their code', async () => {
    await using served = await ServedClient.create(way)
    const { client } = served
    expect(await codeOf(client.get(''))).toBe('key-not-provided')
    expect(await codeOf(client.put('large', 'x'.repeat(2_000_000)))).toBe('request-too-large')
    const signal = AbortSignal.abort()
    expect(await codeOf(client.get('k', { signal }))).toBe('context-canceled')
    expect(await codeOf(client.put('k', 'v', { signal }))).toBe('request-canceled')
    expect(await client.get('k')).toBeUndefined()
  })
})

describe.each(ways)('a watch (%s)', (way) => {
  test('buffers changes before the first read', async () => {
    await using served = await ServedClient.create(way)
    const { client } = served
    await client.put('config/a', 'before')
    const changes = client.watch('config/')
    const [revision] = await Promise.all([client.put('config/a', '1'), client.put('other', 'x')])
    await client.put('config/b', '2')
    await client.delete('config/a')
    expect(await take(changes, 3)).toEqual([
      { type: 'put', key: 'config/a', value: '1', revision },
      { type: 'put', key: 'config/b', value: '2', revision: 5 },
      { type: 'delete', key: 'config/a', value: undefined, revision: 6 },
    ])
  })

  test('always sees a put from the same event loop turn', async () => {
    await using served = await ServedClient.create(way)
    const { client } = served
    for (let round = 0; round < 100; round++) {
      const changes = client.watch('k')
      const [, taken] = await Promise.all([client.put(`k${round}`, 'v'), take(changes, 1)])
      expect(taken).toMatchObject([{ key: `k${round}` }])
    }
  })

  test('matches a single key or a prefix', async () => {
    await using served = await ServedClient.create(way)
    const { client } = served
    const one = client.watchKey('a')
    const all = client.watch('a')
    for (const key of ['ab', 'a', 'b', 'a']) await client.put(key, 'v')
    expect((await take(one, 2)).map(({ revision }) => revision)).toEqual([3, 5])
    expect((await take(all, 3)).map(({ revision }) => revision)).toEqual([2, 3, 5])
  })

  test('starts from a past revision and reports compaction', async () => {
    await using served = await ServedClient.create(way)
    const { client, server } = served
    for (const value of ['2', '3', '4', '5']) await client.put('k', value)
    const past = await take(client.watch('k', { from: 3 }), 3)
    expect(past.map(({ value }) => value)).toEqual(['3', '4', '5'])
    await compact(server)
    await expect(take(client.watch('k', { from: 3 }), 1)).rejects.toMatchObject({
      code: 'compacted',
      message: expect.stringMatching(/"k".*compacted up to revision 5/),
    })
    expect(() => client.watch('k', { from: -1 })).toThrow('must be a revision, not -1')
  })

  test('cleans up on loop exit, abort and client close', async () => {
    await using served = await ServedClient.create(way)
    const { client, server } = served
    const control = new AbortController()
    const byReturn = client.watch('k')
    const bySignal = client.watch('k', { signal: control.signal })
    const ends = [byReturn.next(), bySignal.next()]
    await client.put('other', 'v')
    expect(server.store.watchStatus().watchers).toBe(2)
    await byReturn.return()
    control.abort()
    const over = { done: true, value: undefined }
    expect(await Promise.all(ends)).toEqual([over, over])
    expect(await client.watch('k', { signal: AbortSignal.abort() }).next()).toEqual(over)
    await expect.poll(() => server.store.watchStatus()).toMatchObject({ streams: 0, watchers: 0 })
    const last = client.watch('k').next()
    await served[Symbol.asyncDispose]()
    expect(await last).toEqual(over)
  })

  test('applies backpressure to a slow reader without losing changes', async () => {
    await using served = await ServedClient.create(way)
    const { client, server } = served
    const changes = client.watch('k/')
    // Together, the values exceed what the client buffers for a watch.
    const value = 'x'.repeat(300_000)
    for (let at = 0; at < 100; at++) await client.put(`k/${at}`, value)
    // The network client cancels the watch until the reader has caught up.
    const held = way === 'network' ? { watchers: 0 } : { behind: 1 }
    await expect.poll(() => server.store.watchStatus()).toMatchObject(held)
    const taken = await take(changes, 100)
    expect(taken.map(({ key }) => key)).toEqual(Array.from({ length: 100 }, (_, at) => `k/${at}`))
  })
})
