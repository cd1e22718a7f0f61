import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { freePort } from '../../src/embed/testing/free-ports.js'
import { type Client, connect, type HistoryGap } from '../../src/index.js'
import { createMetastore } from '../support/embedded-server.js'
import { temporaryFolder } from '../support/temporary-folder.js'
import { ServedClient, take, ways } from './client-fixture.js'

const all = <T>(items: AsyncIterable<T>) => take(items, Number.POSITIVE_INFINITY)
const everything = { prefix: '' }
const bytes = (text: string) => Buffer.from(text)

describe.each(ways)('%s', (way) => {
  let served: ServedClient
  let views = 0
  const view = (): Client => served.client.namespace(`view${views++}/`)
  const compact = (revision: number) => served.server.store.compact({ revision })
  beforeAll(async () => {
    served = await ServedClient.create(way)
  })
  afterAll(() => served[Symbol.asyncDispose]())

  test('yields each later revision once, without leased keys and rollout state', async () => {
    const client = view()
    await client.put('old', '0')
    const feed = client.followHistory(everything)
    const first = await client.put('a', '1', { reason: 'why' })
    const registration = await client.register('up', 'yes')
    await registration.close()
    await client.put('.rollout/0123456789abcdef/record', '{}')
    await client.delete('.rollout/0123456789abcdef/record')
    await client.deletePrefix('')
    expect(await take(feed, 2)).toMatchObject([
      { revision: first, reason: 'why', changes: [{ type: 'put', key: 'a', value: '1' }] },
      { changes: ['a', 'old'].map((key) => ({ type: 'delete', key })), omitted: 0 },
    ])
  })

  test('reads a name that ends with a separator as a folder', async () => {
    const client = view()
    const since = await client.put('old', '0')
    const period = { since, until: await client.put('shop/a', '1') }
    expect(await all(client.followHistory('shop/', period))).toHaveLength(1)
    expect(await all(client.followHistory('shop/', { ...period, singleKey: true }))).toEqual([])
    await expect(client.undo(String(since) as never)).rejects.toThrow('its type is string')
  })

  test('resumes after since, across pages, and stops at until', async () => {
    const client = view()
    const since = await client.put('k', 'before')
    const length = way === 'embedded' ? 1100 : 10
    await Promise.all(Array.from({ length }, (_, index) => client.put(`k${index}`, 'v')))
    const until = await served.client.put('elsewhere', '1')
    await client.put('k', 'after')
    const seen = await all(client.followHistory(everything, { since, until }))
    expect(seen.map(({ revision }) => revision - since)).toEqual(
      Array.from({ length }, (_, index) => index + 1),
    )
    expect(await all(client.followHistory('k', { since, until }))).toEqual([])
    expect(await all(client.followHistory('k', { since, until: 'now' }))).toHaveLength(1)
  })

  test('reports no gap when only other keys were compacted', async () => {
    const client = view()
    const feed = client.followHistory(everything)
    await client.put('a', '1')
    await feed.next()
    await served.client.put('elsewhere', '1')
    await compact(await served.client.put('elsewhere', '2'))
    const revision = await client.put('a', '2')
    expect(await take(feed, 1)).toMatchObject([{ revision }])
  })

  test('throws at compacted revisions, or reports them and continues', async () => {
    const client = view()
    const since = await client.put('a', '1')
    await client.put('a', '2')
    const next = await client.put('a', '3')
    await compact(next)
    await expect(client.followHistory('a', { since }).next()).rejects.toMatchObject({
      code: 'compacted',
    })
    const gaps: HistoryGap[] = []
    const feed = client.followHistory('a', { since, onGap: (gap) => gaps.push(gap) })
    expect(await take(feed, 1)).toMatchObject([{ revision: next }])
    expect(gaps).toEqual([{ cause: 'compacted', after: since, next }])
  })

  test('reports a compaction that overtakes a slow loop', async () => {
    const client = view()
    const feed = client.followHistory(everything)
    await client.put('a', '1')
    await feed.next()
    await client.put('a', '2')
    await compact(await client.put('a', '3'))
    await expect(feed.next()).rejects.toMatchObject({ code: 'compacted' })
  })

  test('rejects a future revision and an unknown option, and stops on its signal', async () => {
    const client = view()
    await expect(client.followHistory('a', { since: 1e9 }).next()).rejects.toMatchObject({
      code: 'future-revision',
    })
    expect(() => client.followHistory('a', { from: 1 } as never)).toThrow(TypeError)
    const stop = new AbortController()
    const rest = all(client.followHistory('a', { signal: stop.signal }))
    stop.abort()
    expect(await rest).toEqual([])
  })
})

test('a large revision is one item, which counts the changes beyond its limit', async () => {
  await using server = await createMetastore({ maxTxnOps: 30_000 })
  await using client = connect(server.endpoints)
  const success = Array.from({ length: 20_003 }, (_, index) => ({
    requestPut: { key: bytes(`k${index}`) },
  }))
  await server.store.txn({ success } as never)
  await client.put('last', '1')
  const items = await take(client.followHistory(everything, { since: 1 }), 2)
  expect(items.map(({ changes, omitted }) => [changes.length, omitted])).toEqual([
    [20_000, 3],
    [1, 0],
  ])
})

test('needs only the permission to read the prefix', async () => {
  const users = { ann: { password: 'hers', roles: ['shop'] } }
  const roles = { shop: { read: ['shop/'] } }
  await using server = await createMetastore({ auth: { users, roles, bcryptCost: 4 } })
  await using client = connect(server.endpoints, { user: 'ann', password: 'hers' })
  const since = await server.client.put('shop/a', '1')
  await server.client.put('shop/a', '2')
  await server.client.transact((transaction) => {
    for (const key of ['shop/a', 'vault/a']) transaction.put(key, '3')
  })
  await server.store.compact({ revision: since + 2 })
  const feed = client.followHistory({ prefix: 'shop/' }, { since, onGap: () => {} })
  expect(await take(feed, 1)).toMatchObject([{ changes: [{ key: 'shop/a', value: '3' }] }])
  await expect(client.followHistory({ prefix: '' }).next()).rejects.toThrow(/permission denied/)
})

test('outlasts a compaction of other keys and a restart, and reports a cluster that went back', async () => {
  await using folder = await temporaryFolder('follow')
  const port = await freePort()
  const serve = async (name: string, values: string[]) => {
    const dataDirectory = `${folder.path}/${name}`
    const server = await createMetastore({ port, dataDirectory })
    for (const value of values) await server.client.put('a', value)
    return server
  }
  await using client = connect(`127.0.0.1:${port}`)
  const gaps: HistoryGap[] = []
  await using feed = client.followHistory('a', { since: 1, onGap: (gap) => gaps.push(gap) })
  const next = async () => (await feed.next()).value?.changes[0].value
  let pending: Promise<string | undefined>
  {
    await using server = await serve('first', ['1'])
    expect(await next()).toBe('1')
    pending = next()
    for (const value of ['1', '2']) await client.put('elsewhere', value)
    await server.store.compact({ revision: 4 })
    await client.put('elsewhere', '3')
  }
  {
    await using _ = await serve('first', ['2', '3'])
    expect([await pending, await next()]).toEqual(['2', '3'])
  }
  expect(gaps).toEqual([])
  {
    // It has already passed the feed's revision, with other writes.
    await using _ = await serve('second', [...'tuvwxyz'])
    expect(await next()).toBe('z')
  }
  await using third = await serve('third', [])
  pending = next()
  await expect.poll(() => gaps.length, { timeout: 10_000 }).toBe(2)
  await third.client.put('a', 'new')
  expect(await pending).toBe('new')
  expect(gaps).toEqual([
    { cause: 'restored', after: 7, next: 8 },
    { cause: 'restored', after: 8, next: 2 },
  ])
})
