import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { type Client, connect, TestClock } from '../../src/index.js'
import { ServedClient, take, ways } from './client-fixture.js'

const start = Date.UTC(2026, 2, 1)
const all = <T>(items: AsyncIterable<T>) => take(items, Number.POSITIVE_INFINITY)

describe.each(ways)('%s', (way) => {
  const clock = new TestClock({ start })
  let served: ServedClient
  let views = 0
  const view = (): Client => served.client.namespace(`view${views++}/`)
  const now = () => new Date(clock.dateMs())
  beforeAll(async () => {
    served = await ServedClient.create(way, { clock })
  })
  afterAll(() => served[Symbol.asyncDispose]())

  test('diff and rollback select one key, and only a condition makes a busy key conflict', async () => {
    const client = view()
    const since = await client.put('db', 'good')
    await client.put('db', 'bad')
    await client.put('db-replica', 'wanted')
    const { changes, revision } = await client.diff('db', { since, singleKey: true })
    expect(changes).toMatchObject([{ type: 'changed', key: 'db' }])
    expect((await client.diff('db', { since })).changes).toEqual(changes)
    await client.put('db', 'busy')
    await expect(
      client.rollback('db', { singleKey: true, to: since, ifUnchangedSince: revision }),
    ).rejects.toMatchObject({ code: 'rollback-conflict' })
    expect(await client.rollback('db', { singleKey: true, to: since })).toMatchObject({
      restored: 1,
    })
    for (const scope of [{ singleKey: 'true' }, { singleKey: null }, { key: true }]) {
      await expect(client.rollback('db', { to: since, ...scope } as never)).rejects.toThrow(
        TypeError,
      )
    }
    expect([await client.get('db'), await client.get('db-replica')]).toEqual(['good', 'wanted'])
  })

  test('a rollback of a name without its slash spares the neighbors', async () => {
    const client = view()
    const to = await client.put('shop/port', 'good')
    for (const key of ['shop/port', 'shop-secrets/key', 'shopping']) await client.put(key, 'new')
    expect(await client.rollback('shop', { to })).toMatchObject({ restored: 1, deleted: 0 })
  })

  test('a prefix from an unset variable selects every key only with all', async () => {
    await using own = await ServedClient.create(way)
    const { client } = own
    const to = await client.put('a', '1')
    await client.put('/b', '1')
    for (const call of [
      () => client.deletePrefix(''),
      () => client.deletePrefix('/'),
      () => client.namespace('').deletePrefix(''),
      () => client.rollback('', { to }),
      () => client.rollback('/', { to }),
      () => client.diff('', { since: to }),
    ]) {
      await expect(call()).rejects.toThrow('pass { all: true }')
    }
    expect((await client.diff('/', { since: to })).changes).toHaveLength(1)
    expect(await client.rollback('', { to, all: true })).toMatchObject({ deleted: 1 })
    expect(await client.deletePrefix('', { all: true })).toBe(1)
  })

  test('every kind of write records its time and reason', async () => {
    const client = view().json<number>()
    const reason = ' für 100%41\n🙂 '
    const first = await client.put('a', 1, { reason })
    const time = now()
    await clock.advance('1m')
    await client.put('a', 2, { ifRevision: first, reason: 'if' })
    await client.transact((tx) => tx.put('b', 3), { reason: 'transact' })
    await client.delete('a', { reason: 'delete' })
    await client.deletePrefix('', { reason: 'prefix' })
    const entries = await all(client.history({ prefix: '' }))
    expect(entries.map(({ key, value, reason }) => [key, value, reason])).toEqual([
      ['b', undefined, 'prefix'],
      ['a', undefined, 'delete'],
      ['b', 3, 'transact'],
      ['a', 2, 'if'],
      ['a', 1, reason],
    ])
    const origin =
      way === 'embedded' ? { kind: 'program' } : { kind: 'client', address: '127.0.0.1' }
    expect(await all(client.history('a', { until: time }))).toEqual([
      { type: 'put', key: 'a', value: 1, revision: first, time, reason, ...origin },
    ])
    expect(await all(client.history('a', { since: time }))).toHaveLength(2)
    expect(await all(client.history({ prefix: '' }, { since: first + 2 }))).toHaveLength(2)
    expect(await client.lastChange('a')).toBeUndefined()
  })

  test('reads accept a time or a revision', async () => {
    const client = view()
    const revision = await client.put('a', 'old')
    const time = now()
    await clock.advance('1h')
    await client.put('a', 'new')
    const ago = way === 'embedded' ? ['30m'] : []
    for (const at of [time, time.toISOString(), revision, String(revision), ...ago]) {
      const entries = [{ key: 'a', value: 'old', revision }]
      expect(await client.revisionAt(at)).toBe(revision)
      expect(await client.get('a', { at })).toBe('old')
      expect(await client.list('', { at })).toEqual(entries)
      expect(await client.range('', { at })).toMatchObject({ entries, revision })
      expect(await all(client.scan('', { at }))).toEqual(entries)
    }
  })

  test('a diff previews a rollback', async () => {
    const client = view().json<number>()
    await client.put('changed', 1)
    const since = await client.put('deleted', 2)
    const time = now()
    await clock.advance('1s')
    await client.put('changed', 3)
    await client.delete('deleted')
    await client.put('leased', 4, { ttlSeconds: 3600 })
    const revision = await client.put('added', 5)
    expect(await client.diff('', { since: time })).toMatchObject({
      since,
      revision,
      changes: [
        { type: 'added', key: 'added', before: undefined, after: { value: 5 }, leased: false },
        { type: 'changed', key: 'changed', before: { value: 1 }, after: { value: 3 } },
        { type: 'deleted', key: 'deleted', before: { value: 2 }, after: undefined },
        { type: 'added', key: 'leased', leased: true },
      ],
    })
    const stale = client.rollback('', { to: time, ifUnchangedSince: revision - 1 })
    await expect(stale).rejects.toMatchObject({ code: 'rollback-conflict' })
    const options = { to: time, ifUnchangedSince: revision, reason: 'zurück' }
    expect(await client.rollback('', options)).toEqual({
      revision: revision + 1,
      restored: 1,
      recreated: 1,
      deleted: 1,
      skipped: 1,
      skippedKeys: ['leased'],
    })
    expect(await client.lastChange('changed')).toMatchObject({ kind: 'rollback', reason: 'zurück' })
  })

  test.each<[string, (client: Client) => unknown]>([
    ['at must be', (client) => client.get('a', { at: new Date(Number.NaN) })],
    ['invalid time', (client) => client.scan('a', { at: 'soon' })],
    ['not both', (client) => client.list('a', { at: 2, revision: 2 })],
    ['to is required', (client) => client.rollback('a', {} as never)],
    ['since is required', (client) => client.diff('a', {} as never)],
    ['the prefix must be', (client) => client.history({} as never)],
    ['reason must be', (client) => client.put('a', '', { reason: 'ü'.repeat(513) })],
    ['reason must be', (client) => client.delete('a', { reason: '\ud800' })],
  ])('rejects bad arguments: %s', async (message, call) => {
    const called = async () => call(served.client)
    await expect(called()).rejects.toMatchObject({
      name: 'TypeError',
      message: expect.stringContaining(message),
    })
  })
})

test('a revision with 10,000 changes is paged in full', async () => {
  await using served = await ServedClient.create('embedded')
  const { client, server } = served
  const keys = Array.from({ length: 10_000 }, (_, index) => `k${String(index).padStart(5, '0')}`)
  let before = 0
  for (let at = 0; at < keys.length; at += 125) {
    const success = keys.slice(at, at + 125).map((key) => ({ requestPut: { key } }))
    before = (await server.store.txn({ success })).header?.revision ?? 0
  }
  await client.deletePrefix('k')
  await client.put('k', '')
  const { events, truncated } = await server.store.history.list({ key: 'k0', rangeEnd: 'l' })
  expect([events.length, truncated]).toEqual([1000, true])
  const entries = await all(client.history({ prefix: 'k' }, { since: before - 1 }))
  expect(entries.map(({ key }) => key)).toEqual(['k', ...keys, ...keys.slice(-125)])
})

test('times outside the history are explained, and live keys keep their last change', async () => {
  const clock = new TestClock({ start })
  await using served = await ServedClient.create('embedded', { clock })
  const { client, server } = served
  expect(await client.revisionAt(new Date(start - 1))).toBe(1)
  for (const key of ['live', 'gone', 'live', 'changed']) await client.put(key, '', { reason: key })
  await client.delete('gone')
  await clock.advance('1h')
  const revision = await client.put('other', '')
  await client.put('changed', '')
  for (const physical of [false, true]) {
    await server.store.compact({ revision: revision + Number(physical), physical })
    const entries = await all(client.history({ prefix: '' }))
    expect(entries.map(({ revision }) => revision)).toEqual(physical ? [8, 7, 4] : [8, 7, 5, 4])
    const last = { revision: 4, time: new Date(start), reason: 'live' }
    expect(entries.at(-1)).toMatchObject(last)
    expect(await all(client.history('live'))).toMatchObject([last])
    expect(await client.lastChange('live')).toMatchObject(last)
    expect(await all(client.history('gone'))).toEqual([])
    expect(await all(client.history('live', { since: new Date(start) }))).toEqual([])
    expect(await all(client.history({ prefix: 'l' }, { until: '1m' }))).toMatchObject([last])
  }
  await expect(client.get('live', { at: '1m' })).rejects.toMatchObject({
    code: 'compacted',
    message: expect.stringContaining('revision is 8, written at 2026-03-01T01:00:00.000Z'),
  })
  expect(await client.revisionAt(new Date(clock.dateMs() + 60_000))).toBe(8)
  await expect(client.revisionAt(new Date(clock.dateMs() + 60_001))).rejects.toMatchObject({
    code: 'future-revision',
    message: expect.stringContaining('is in the future'),
  })
  for (const timeMs of [0, -1, Number.MAX_SAFE_INTEGER]) {
    const resolved = server.store.history.resolve({ timeMs })
    await expect(resolved).rejects.toMatchObject({ code: 'invalid-revision' })
  }
})

test('users see only the history of their keys, and only root sees addresses', async () => {
  const auth = {
    bcryptCost: 4,
    roles: { app: { read: ['app/'], write: ['app/'] } },
    users: { root: { password: 'secret' }, ann: { password: 'hers', roles: ['app'] } },
  }
  await using served = await ServedClient.create('network', { auth })
  const { endpoints } = served.server
  await using root = connect(endpoints, { user: 'root', password: 'secret' })
  await using ann = connect(endpoints, { user: 'ann', password: 'hers' })
  await root.put('private', '')
  await root.put('app/a', 'first')
  await ann.put('app/a', 'second')
  for (const [client, address] of [[root, '127.0.0.1'] as const, [ann, undefined] as const]) {
    for (const target of ['app/a', { prefix: 'app/' }]) {
      const entries = await all(client.history(target, { author: 'root' }))
      expect(entries).toMatchObject([{ value: 'first', author: 'root', address }])
    }
    expect(await client.lastChange('app/a')).toMatchObject({ author: 'ann', address })
  }
  const denied = { code: 'permission-denied' }
  for (const key of ['private', 'absent']) {
    await expect(ann.lastChange(key)).rejects.toMatchObject(denied)
    await expect(ann.history(key).next()).rejects.toMatchObject(denied)
  }
  await expect(ann.history({ prefix: '' }).next()).rejects.toMatchObject(denied)
  await expect(served.client.revisionAt('1s')).rejects.toMatchObject({ code: 'user-name-empty' })
})
