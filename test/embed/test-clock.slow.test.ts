import { Etcd3 } from 'etcd3'
import { afterEach, beforeEach, expect, test } from 'vitest'
import { type Metastore, TestClock } from '../../src/index.js'
import { createMetastore } from '../support/embedded-server.js'
import { waitFor } from '../support/wait-for.js'

let clock: TestClock
let server: Metastore
let client: Etcd3

beforeEach(async () => {
  clock = new TestClock()
  server = await createMetastore({ clock })
  client = new Etcd3({ hosts: [...server.endpoints] })
})

afterEach(async () => {
  client.close()
  await server.close()
})

async function grant(ttl: number, key: string): Promise<bigint> {
  const { id } = await server.store.leaseGrant({ ttl })
  await server.store.put({ key: Buffer.from(key), lease: id })
  return id
}

async function keys(): Promise<string[]> {
  return client.getAll().keys()
}

test('a lease expires when the clock reaches its TTL, and not before', async () => {
  const id = await grant(60, 'leased')
  await clock.advance(59_999)
  expect(await keys()).toEqual(['leased'])
  expect(await server.store.leaseTimeToLive({ id })).toMatchObject({ ttl: 0, grantedTtl: 60 })
  await clock.advance(1)
  expect(await keys()).toEqual([])
  expect(await server.store.leaseTimeToLive({ id })).toMatchObject({ ttl: -1 })
})

test('watchers receive the deletions of expired keys', async () => {
  const gone: string[] = []
  const watcher = await client.watch().prefix('').create()
  watcher.on('delete', ({ key }) => void gone.push(key.toString()))
  await grant(10, 'first')
  await grant(20, 'second')
  await grant(3600, 'third')
  await clock.advance('1m')
  await waitFor('both deletions', async () => gone.length === 2)
  expect(gone).toEqual(['first', 'second'])
})

test('a renewal restores the full TTL', async () => {
  const lease = client.lease(60, { autoKeepAlive: false })
  await lease.put('renewed').value('1')
  for (let times = 0; times < 3; times++) {
    await clock.advance('50s')
    await lease.keepaliveOnce()
  }
  expect(await keys()).toEqual(['renewed'])
  await clock.advance('60s')
  expect(await keys()).toEqual([])
  await expect(lease.keepaliveOnce()).rejects.toThrow('expired')
})

test('many leases expire together', async () => {
  await Promise.all(Array.from({ length: 1000 }, (_, at) => grant(5 + (at % 5), `key-${at}`)))
  await clock.advance('10s')
  expect(await keys()).toEqual([])
})

test('concurrent advances run sequentially', async () => {
  await grant(30, 'leased')
  const first = clock.advance('20s')
  const second = clock.advance('10s')
  await first
  expect(clock.nowMs()).toBe(20_000)
  await second
  expect(await keys()).toEqual([])
})

test('advances all servers that use it, except closed ones', async () => {
  const other = await createMetastore({ clock })
  await other.store.leaseGrant({ ttl: 10 })
  await server.close()
  await clock.advance('10s')
  expect((await other.store.leaseLeases()).leases).toEqual([])
  await other.close()
})

test.each(['10', -1, Number.NaN, 'soon'])('rejects advancing by %s', async (by) => {
  await expect(clock.advance(by)).rejects.toMatchObject({
    code: 'configuration-invalid',
    message: `advance: must be a number of milliseconds or a duration such as 90s or 1h30m, not ${by}`,
  })
})
