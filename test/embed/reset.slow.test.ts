import { Etcd3, type IKeyValue } from 'etcd3'
import { afterEach, beforeEach, describe, expect, test } from 'vitest'
import type { Metastore, MetastoreOptions } from '../../src/index.js'
import { createMetastore } from '../support/embedded-server.js'
import { waitFor } from '../support/wait-for.js'

const seed = {
  'config/port': '8080',
  'config/db': { host: 'x', ports: [1, 2] },
  'config/raw': Uint8Array.of(0, 255),
  'config/on': true,
}
const all = { key: Buffer.of(0), rangeEnd: Buffer.of(0) }

let server: Metastore
let client: Etcd3

async function start(options: MetastoreOptions): Promise<void> {
  server = await createMetastore(options)
  client = new Etcd3({ hosts: [...server.endpoints] })
}

async function contents(): Promise<Record<string, string>> {
  const { kvs } = await server.store.range(all)
  return Object.fromEntries(kvs.map(({ key, value }) => [key.toString(), value.toString('latin1')]))
}

afterEach(async () => {
  client.close()
  await server.close()
})

const seeded = {
  'config/port': '8080',
  'config/db': '{"host":"x","ports":[1,2]}',
  'config/raw': '\0\xff',
  'config/on': 'true',
}

describe('a seed', () => {
  test('is written at startup in one revision: strings and bytes as is, the rest as JSON', async () => {
    await start({ seed })
    expect(await contents()).toEqual(seeded)
    expect(server.store.header().revision).toBe(2)
  })

  test('that is too large for one transaction is written in several', async () => {
    const large = Object.fromEntries(Array.from({ length: 300 }, (_, at) => [`key-${at}`, at]))
    await start({
      seed: { ...large, text: 'a'.repeat(900), other: 'b'.repeat(900) },
      maxRequestBytes: 2000,
    })
    expect(Object.keys(await contents())).toHaveLength(302)
  })

  test.each([
    [{ a: undefined }, 'seed: the value of "a" has type undefined, which is not JSON-serializable'],
    [
      { a: 1n },
      'seed: the value of "a" is not JSON-serializable: Do not know how to serialize a BigInt',
    ],
    [{ '': 'a' }, 'seed: a key must not be empty'],
  ])('is rejected if it cannot be written: %o', async (wrong, message) => {
    await start({})
    const refused = createMetastore({ seed: wrong })
    await expect(refused).rejects.toMatchObject({ code: 'configuration-invalid', message })
  })
})

describe('reset', () => {
  beforeEach(() => start({ seed }))

  test('leaves only the seed: no other keys, leases or history', async () => {
    await client.put('config/port').value('1')
    await client.lease(60).put('leased').value('2')
    const { revision } = server.store.header()
    await server.reset()
    expect(await contents()).toEqual(seeded)
    expect((await server.store.leaseLeases()).leases).toEqual([])
    expect(server.store.header().revision).toBeGreaterThan(revision)
    await expect(server.store.range({ ...all, revision })).rejects.toMatchObject({
      code: 'compacted',
    })
  })

  test('works repeatedly, including on an empty server', async () => {
    for (let times = 0; times < 3; times++) await server.reset()
    await Promise.all([server.reset(), server.reset()])
    expect(await contents()).toEqual(seeded)
  })

  test('keeps clients connected: watches see the deletions, the seed and later writes', async () => {
    const seen: string[] = []
    const note = (type: string) => (kv: IKeyValue) => void seen.push(`${type} ${kv.key}`)
    const watcher = await client.watch().prefix('').create()
    watcher.on('put', note('put')).on('delete', note('delete'))
    await client.put('own').value('1')
    await server.reset()
    await client.put('later').value('2')
    await waitFor('the last event', async () => seen.at(-1) === 'put later')
    const keys = Object.keys(seed).sort()
    expect(seen).toEqual([
      'put own',
      ...[...keys, 'own'].map((key) => `delete ${key}`),
      ...Object.keys(seed).map((key) => `put ${key}`),
      'put later',
    ])
  })

  test('removes 12,000 keys and 1,100 leases, and a watcher sees every deletion', async () => {
    const { store } = server
    const leases = Array.from({ length: 1100 }, (_, at) =>
      store.leaseGrant({ id: BigInt(at + 1), ttl: 60 }),
    )
    await Promise.all(leases)
    const puts = Array.from({ length: 12_000 }, (_, at) => {
      return store.put({ key: Buffer.from(`many/${at}`), lease: at < 1100 ? BigInt(at + 1) : 0n })
    })
    await Promise.all(puts)
    let deletions = 0
    const watcher = await client.watch().prefix('many/').create()
    watcher.on('delete', () => void deletions++)
    await server.reset()
    expect(await contents()).toEqual(seeded)
    expect((await store.leaseLeases()).leases).toEqual([])
    await waitFor('all deletions', async () => deletions === 12_000)
  })

  test('deletes previously acknowledged writes without failing concurrent ones', async () => {
    let writing = true
    let lastAcknowledged = 0
    const write = async (): Promise<void> => {
      for (let at = 1; writing; at++) {
        await client.put('counter').value(at)
        await client.put(`written/${at}`).value(at)
        lastAcknowledged = at
      }
    }
    const writer = write()
    for (let times = 0; times < 20; times++) {
      await waitFor('a write', async () => lastAcknowledged > times)
      const before = lastAcknowledged
      await server.reset()
      const left = Object.keys(await contents()).filter((key) => key.startsWith('written/'))
      const numbers = left.map((key) => Number(key.slice('written/'.length)))
      expect(numbers.filter((number) => number <= before)).toEqual([])
    }
    writing = false
    await writer
  })
})

test('a full or alarmed server is empty and writable after a reset', async () => {
  await start({ seed: { a: 'b' }, quotaBytes: 2000 })
  await server.client.put('large', 'x'.repeat(1000))
  await expect(server.client.put('more', 'x'.repeat(1000))).rejects.toMatchObject({
    code: 'no-space',
  })
  await server.store.alarm({ action: 1, alarm: 2 })
  await expect(server.client.delete('a')).rejects.toMatchObject({ code: 'cluster-corrupt' })
  await server.reset()
  expect(await contents()).toEqual({ a: 'b' })
  expect(server.store.storageStatus()).toMatchObject({ quotaUsedBytes: 258, alarms: [] })
  await server.client.put('more', 'x'.repeat(1000))
})
