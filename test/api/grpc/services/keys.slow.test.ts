import { afterAll, beforeAll, expect, test } from 'vitest'
import { KeysService } from '../../../../src/wire/generated/services.js'
import {
  LeasedRequest,
  ListKeysRequest,
  PageRequest,
  SearchRequest,
} from '../../../../src/wire/index.js'
import { testHost } from '../../../support/hosts.js'
import { bytes } from '../../../support/requests.js'
import { seededRandom } from '../../../support/seeded-random.js'
import { logIn, turnOnAuth } from '../../../support/users.js'
import { type ServedStore, serveStore } from '../served-store.js'

let served: ServedStore

beforeAll(async () => {
  served = await serveStore({ host: testHost })
  const keys = ['a', 'a/', 'a/1', 'a/b/2', 'a/b/3', 'ab', 'b/1', 'c']
  for (let index = 0; index < 250; index++) keys.push(`many/${String(index).padStart(3, '0')}`)
  for (const key of keys) await served.store.put({ key: bytes(key), value: bytes('value') })
})

afterAll(() => served[Symbol.asyncDispose]())

async function list(request: Partial<Record<'prefix' | 'after' | 'delimiter', string>>, limit = 0) {
  const { prefix = '', after = '', delimiter = '' } = request
  const { client } = served
  const response = await client.call(
    KeysService.list,
    ListKeysRequest.create({
      prefix: bytes(prefix),
      after: bytes(after),
      delimiter: bytes(delimiter),
      limit,
    }),
  )
  const entries = response.entries.map(({ name, count, kv }) => {
    expect(kv === undefined).toBe(count > 0)
    return count === 0 ? String(name) : `${name} ${count}`
  })
  return { entries, more: response.more }
}

test('a folder entry covers all its keys', async () => {
  expect(await list({})).toEqual({
    entries: ['a', 'a/ 4', 'ab', 'b/ 1', 'c', 'many/ 250'],
    more: false,
  })
})

test('lists the direct keys and folders under a prefix', async () => {
  expect((await list({ prefix: 'a/' })).entries).toEqual(['a/', 'a/1', 'a/b/ 2'])
  expect((await list({ prefix: 'a' })).entries).toEqual(['a', 'a/ 4', 'ab'])
  expect((await list({ prefix: 'none' })).entries).toEqual([])
})

test('finds keys by position, whatever bytes they contain', async () => {
  await using other = await serveStore({ host: testHost })
  const random = seededRandom(7)
  const names = new Set<string>()
  while (names.size < 4000) {
    const bytes = Array.from(
      { length: 1 + random.below(9) },
      () => [0, 47, 97, 255][random.below(4)] as number,
    )
    names.add(`p${String.fromCharCode(...bytes)}`)
  }
  const sorted = [...names].sort()
  const put = (name: string) => other.store.put({ key: Buffer.from(name, 'latin1') })
  await Promise.all(['a', 'q', ...names].map(put))
  for (const skip of [0, 1, 999, 1001, 1500, 2222, 3333, 3998, 4000, 5000]) {
    const request = PageRequest.create({ prefix: bytes('p'), skip, limit: 3 })
    const { kvs, count } = await other.client.call(KeysService.page, request)
    const keys = kvs.map(({ key }) => key.toString('latin1'))
    expect({ skip, keys, count }).toEqual({ skip, keys: sorted.slice(skip, skip + 3), count: 4000 })
  }
})

test('paged results equal unpaged results', async () => {
  for (const prefix of ['', 'a/', 'many/']) {
    const whole = await list({ prefix }, 1000)
    const pages: string[] = []
    for (let after = '', more = true; more; after = pages.at(-1)?.split(' ')[0] ?? '') {
      const page = await list({ prefix, after }, 2)
      pages.push(...page.entries)
      more = page.more
    }
    expect(pages).toEqual(whole.entries)
  }
})

test('groups keys by a custom delimiter', async () => {
  expect((await list({ prefix: 'many', delimiter: '9' })).entries).toContain('many/09 10')
})

test('searches keys and values with pagination', async () => {
  const { client } = served
  const find = async (text: string, prefix: string) => {
    const found: string[] = []
    for (
      let after: Buffer = Buffer.of(), isFirst = true;
      isFirst || after.length > 0;
      isFirst = false
    ) {
      const request = { text: bytes(text), prefix: bytes(prefix), after, limit: 3 }
      const response = await client.call(KeysService.search, SearchRequest.create(request))
      expect(response.header?.revision).toBeGreaterThan(1)
      expect(response.kvs.every(({ value }) => value.length === 0)).toBe(true)
      found.push(...response.kvs.map(({ key }) => String(key)))
      after = response.nextAfter
    }
    return found
  }
  expect(await find('/24', 'many/')).toHaveLength(10)
  expect(await find('alu', 'a')).toEqual(['a', 'a/', 'a/1', 'a/b/2', 'a/b/3', 'ab'])
  expect(await find('ALU', 'a')).toEqual([])
  expect(await find('nowhere', '')).toEqual([])
})

test('listing requires read permission', async () => {
  await using other = await serveStore({ host: testHost })
  await turnOnAuth(other.store)
  const request = ListKeysRequest.create({ prefix: bytes('b') })
  expect(await other.client.unary(KeysService.list, request)).toMatchObject({
    failure: { message: 'etcdserver: user name is empty' },
  })
})

test('finds locks on any lease and limits each list of attached keys', async () => {
  await using other = await serveStore({ host: testHost })
  const { store, client } = other
  const put = (key: string, lease: bigint) => store.put({ key: bytes(key), lease })
  const read = (limit: number) => client.call(KeysService.leased, LeasedRequest.create({ limit }))
  for (const id of [1n, 2n, 0xabn]) await store.leaseGrant({ id, ttl: 600 })
  await Promise.all(Array.from({ length: 2500 }, (_, index) => put(`plain-${index}`, 1n)))
  for (const key of ['lock/ab', 'lead/ab', 'none/1']) await put(key, 0xabn)
  const found = await read(2)
  expect(found.leases.map(({ lease, keys, count }) => [lease, keys.length, count])).toEqual([
    [1n, 20, 2500],
    [2n, 0, 0],
  ])
  expect(found).toMatchObject({
    count: 3,
    queues: [bytes('lead'), bytes('lock')],
    moreQueues: false,
  })
  expect(await read(1)).toMatchObject({ queues: [bytes('lead')], moreQueues: true })
})

test('leases are searched by key and by ID, and paged', async () => {
  await using other = await serveStore({ host: testHost })
  const { store, client } = other
  const keys = { 'jobs/Émile': 1n, 'jobs/b': 2n, 'jobs/c': 0xabcn, 'a/first': 0xabcn }
  for (const id of [1n, 2n, 0xabcn]) await store.leaseGrant({ id, ttl: 600 })
  for (const [key, lease] of Object.entries(keys)) await store.put({ key: Buffer.from(key), lease })
  const read = async (request: Partial<LeasedRequest>) => {
    const { leases, count } = await client.call(KeysService.leased, LeasedRequest.create(request))
    return [count, ...leases.map(({ keys }) => keys.join())]
  }
  expect(await read({ text: 'éMILE' })).toEqual([1, 'jobs/Émile'])
  expect(await read({ text: '0ABC' })).toEqual([1, 'a/first,jobs/c'])
  expect(await read({ text: 'jobs', skip: 1, limit: 1 })).toEqual([3, 'jobs/b'])
  expect(await read({ text: 'jobs', skip: 2 })).toEqual([3, 'jobs/c,a/first'])
  expect(await read({ lease: 2n })).toEqual([1, 'jobs/b'])
  await expect(read({ text: 'x'.repeat(1025) })).rejects.toThrow(/too large|longer than/)
})

test('users only see leases and locks whose keys they can read', async () => {
  await using other = await serveStore({ host: testHost })
  const { store, client } = other
  for (const id of [1n, 2n, 3n]) await store.leaseGrant({ id, ttl: 600 })
  for (const [key, lease] of Object.entries({ 'a/1': 1n, 'b/1': 1n, 'b/2': 2n })) {
    await store.put({ key: bytes(key), lease })
  }
  await turnOnAuth(store)
  expect(
    await store.leased({ limit: 10 }, { caller: await logIn(store, 'ann', 'hers') }),
  ).toMatchObject({
    leases: [{ lease: 1n, keys: [bytes('a/1')], count: 1 }],
    count: 1,
    queues: [bytes('a')],
  })
  expect(
    (await store.leased({ limit: 10 }, { caller: await logIn(store, 'root', 'secret') })).count,
  ).toBe(3)
  const caller = await logIn(store, 'ann', 'hers')
  for (const filter of [{ text: 'b/1' }, { text: '0002' }, { lease: 2n }]) {
    expect(await store.leased({ limit: 10, ...filter }, { caller })).toMatchObject({
      leases: [],
      count: 0,
      queues: [],
    })
  }
  expect(await client.unary(KeysService.leased, LeasedRequest.create())).toMatchObject({
    failure: { message: 'etcdserver: user name is empty' },
  })
})
