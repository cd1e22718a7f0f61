import { afterAll, beforeAll, expect, test } from 'vitest'
import { connectStore, type RemoteStore } from '../../src/client/index.js'
import { type Client, connect } from '../../src/client.js'
import { CompactionRequest, CompactionResponse } from '../../src/wire/index.js'
import { take } from '../client/client-fixture.js'
import { testKeyValueCases } from '../client/key-value-cases.js'
import { testConfigCases } from '../settings/config/config-cases.js'
import { testRollingCases } from '../settings/config/rolling-cases.js'
import { testReportCases } from '../settings/source/report-cases.js'
import { startEtcd } from '../support/member-process.js'
import { temporaryFolder } from '../support/temporary-folder.js'
import { waitFor } from '../support/wait-for.js'

// The client's key-value features against a real etcd.

const compactMethod = {
  path: '/etcdserverpb.KV/Compact',
  request: CompactionRequest,
  response: CompactionResponse,
}

let folder: Awaited<ReturnType<typeof temporaryFolder>>
let etcd: Awaited<ReturnType<typeof startEtcd>>
let client: Client
let store: RemoteStore

beforeAll(async () => {
  folder = await temporaryFolder('client')
  etcd = await startEtcd({ dataDirectory: `${folder.path}/etcd` })
  client = connect(etcd.endpoint)
  store = connectStore([etcd.endpoint], {})
})

afterAll(async () => {
  store.close()
  await client.close()
  await etcd[Symbol.asyncDispose]()
  await folder[Symbol.asyncDispose]()
})

testKeyValueCases(() => ({
  client,
  compact: (revision) => store.call(compactMethod, { revision }),
}))
testConfigCases(() => client)
testReportCases(() => client)
testRollingCases(() => client)

test('reads at a revision and ignores a reason, but explains that etcd has no times', async () => {
  const at = await client.put('past', 'old', { reason: 'für etcd' })
  await client.put('past', 'new')
  expect(await client.get('past', { at })).toBe('old')
  for (const read of [
    () => client.get('past', { at: '1m' }),
    () => client.history('past').next(),
  ]) {
    await expect(read()).rejects.toMatchObject({
      code: 'unimplemented',
      message: expect.stringContaining('does not record times'),
    })
  }
})

test('scans and loads thousands of keys', async () => {
  const keys = Array.from({ length: 2560 }, (_, index) => `many/${index}`).sort()
  for (let start = 0; start < keys.length; start += 128) {
    await client.transact((tx) => {
      for (const key of keys.slice(start, start + 128)) tx.put(key, '')
    })
  }
  const scanned = await take(client.scan('many/', { pageSize: 50 }), keys.length + 1)
  expect(scanned.map(({ key }) => key)).toEqual(keys)
  await using live = await client.live('many/')
  expect(live.size).toBe(keys.length)
})

test('a live map applies a transaction at once, and keeps the last good value', async () => {
  const config = client.namespace('live/').json<number>()
  await config.put('a', 1)
  const errors: Error[] = []
  await using live = await config.live('', { onError: (error) => errors.push(error) })
  const seen: object[] = []
  live.on('change', () => seen.push(Object.fromEntries(live)))
  await config.transact((tx) => {
    tx.delete('a')
    tx.put('b', 2)
  })
  await client.put('live/b', '{')
  await waitFor('the malformed value', () => errors.length > 0)
  expect(errors).toMatchObject([{ code: 'value-unreadable', key: 'b' }])
  expect([seen, live.get('b'), live.inSync]).toEqual([[{ b: 2 }], 2, true])
})

test('a lease is renewed, and reports that it was revoked', async () => {
  await using lease = await client.lease({ ttlSeconds: 2 })
  await client.put('leased/kept', '', { lease })
  await client.put('leased/expiring', '', { ttlSeconds: 2 })
  await take(client.watchKey('leased/expiring'), 1)
  expect(await client.get('leased/kept')).toBe('')
  await store.leaseRevoke({ id: lease.id })
  await waitFor('the loss', () => lease.lost.aborted)
})

test('a registration returns after its lease was revoked', async () => {
  const changes = client.watchKey('service')
  await using _registration = await client.register('service', 'here')
  const { kvs } = await store.range({ key: Buffer.from('service') })
  await store.leaseRevoke({ id: kvs[0]?.lease ?? 0n })
  expect((await take(changes, 3)).map(({ value }) => value)).toEqual(['here', undefined, 'here'])
})

test('status reports the member', async () => {
  const { healthy, members } = await client.status()
  expect([healthy, members]).toMatchObject([
    true,
    [{ name: 'default', role: 'leader', alarms: [] }],
  ])
  expect(members[0]?.appliedIndex).toBeGreaterThan(0)
})
