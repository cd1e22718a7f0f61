import { expect, onTestFinished, test } from 'vitest'
import { Watch } from '../../../src/client/concurrency/index.js'
import { connectStore } from '../../../src/client/index.js'
import { connect } from '../../../src/client.js'
import { CompactionRequest, CompactionResponse } from '../../../src/wire/index.js'
import { waitFor } from '../../support/wait-for.js'
import { take } from '../client-fixture.js'

const compactMethod = {
  path: '/etcdserverpb.KV/Compact',
  request: CompactionRequest,
  response: CompactionResponse,
}

const upTo = (count: number) => Array.from({ length: count }, (_, at) => at)

/** Watches and renewals that share a stream, against any server that speaks etcd's API. */
export function testSharedStreamCases(endpointOf: () => string): void {
  function openStore() {
    const store = connectStore([endpointOf()], {})
    onTestFinished(() => store.close())
    return store
  }

  test('each watch gets its own events, while others are canceled', async () => {
    await using client = connect(endpointOf())
    const watches = upTo(300).map((at) => client.watchKey(`own/${at}`))
    await Promise.all(watches.splice(150).map((changes) => changes.return()))
    await Promise.all(upTo(300).map((at) => client.put(`own/${at}`, `${at}`)))
    const changes = await Promise.all(watches.map((each) => take(each, 1)))
    expect(changes.flat().map(({ value }) => Number(value))).toEqual(upTo(150))
  })

  test('a rejected, compacted or oversized watch ends alone', async () => {
    const store = openStore()
    const key = Buffer.from('alone')
    const healthy = new Watch(store, { key })
    await store.put({ key })
    const revision = (await store.put({ key })).header?.revision ?? 0
    await store.call(compactMethod, { revision })
    const empty = new Watch(store, { key, rangeEnd: Buffer.from('a') })
    await expect(empty.next()).rejects.toMatchObject({ code: 'watch-canceled' })
    const compacted = new Watch(store, { key: Buffer.from('alone/old'), startRevision: 1 })
    await expect(compacted.next()).rejects.toMatchObject({ code: 'compacted' })
    await expect(new Watch(store, { key: Buffer.alloc(5_000_000, 'k') }).next()).rejects.toThrow()
    await store.put({ key })
    const versions: number[] = []
    while (versions.length < 3) {
      versions.push(...((await healthy.next()) ?? []).map(({ kv }) => kv.version))
    }
    expect(versions).toEqual([1, 2, 3])
  })

  test('an unread watch stalls no other, and later gets every change once', async () => {
    await using client = connect(endpointOf())
    const unread = client.watch('slow/')
    const read = take(client.watch('slow/'), 41)
    for (const at of upTo(40)) await client.put(`slow/${at}`, 'x'.repeat(300_000))
    await client.put('slow/40', '')
    const keys = upTo(42).map((at) => `slow/${at}`)
    expect((await read).map(({ key }) => key)).toEqual(keys.slice(0, 41))
    const late = take(unread, 42)
    await client.put('slow/41', '')
    expect((await late).map(({ key }) => key)).toEqual(keys)
  })

  test('a live map stays in sync next to a watch that starts in the future', async () => {
    await using client = connect(endpointOf())
    await using _future = client.watch('future', { from: 1_000_000 })
    await using live = await client.live('live/')
    const syncs: boolean[] = []
    live.on('sync', (inSync) => syncs.push(inSync))
    await client.put('live/a', '1')
    // The key expires after the live map would have given up waiting for progress.
    const expiry = client.watchKey('timer')
    await client.put('timer', '', { ttlSeconds: 5 })
    await take(expiry, 2)
    await waitFor('the change', () => live.get('live/a') === '1')
    expect(syncs).toEqual([])
  })

  test('concurrent renewals each get the response for their lease', async () => {
    const store = openStore()
    const leases = await Promise.all(upTo(150).map((at) => store.leaseGrant({ ttl: 100 + at })))
    const ids = [...leases.map(({ id }) => id), 1n]
    const renewed = await Promise.all(ids.map((id) => store.leaseKeepAlive({ id })))
    expect(renewed.map(({ ttl }) => Math.max(ttl, 0))).toEqual([...leases.map(({ ttl }) => ttl), 0])
  })
}
