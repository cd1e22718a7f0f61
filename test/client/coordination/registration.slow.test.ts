import { describe, expect, test, vi } from 'vitest'
import { MetastoreError } from '../../../src/base/errors/errors.js'
import { ProcessRef } from '../../../src/base/time/process-ref.js'
import { textClient } from '../../../src/client/index.js'
import { FakeClock } from '../../support/fake-clock.js'
import { waitFor } from '../../support/wait-for.js'
import { ServedClient, ways } from '../client-fixture.js'

const stored = async ({ store }, key: string) =>
  (await store.range({ key: Buffer.from(key) })).kvs[0]
const leaseCount = async ({ store }) => (await store.leaseLeases()).leases.length
const holds = (client, key: string, value: string) =>
  waitFor(`${key} is ${value}`, async () => (await client.get(key)) === value)

describe.each(ways)('a registration (%s)', (way) => {
  test('returns with its latest value after a delete or revocation, until it is closed', async () => {
    await using served = await ServedClient.create(way)
    const { client, server } = served
    const registration = await client.namespace('web/').json().register('1', { port: 1 })
    expect(await client.get('web/1')).toBe('{"port":1}')
    await Promise.all([registration.update({ port: 2 }), registration.update({ port: 3 })])
    await client.delete('web/1')
    await holds(client, 'web/1', '{"port":3}')
    await server.store.leaseRevoke({ id: (await stored(server, 'web/1')).lease })
    await holds(client, 'web/1', '{"port":3}')
    await waitFor('it reports success', () => registration.registered)

    await Promise.all([registration.close(), registration.close()])
    expect(registration.registered).toBe(false)
    expect([await client.list(''), await leaseCount(server)]).toEqual([[], 0])
    await expect(registration.update({ port: 4 })).rejects.toThrow('the registration is closed')
    await waitFor('its watch is closed', () => server.store.watchStatus().watchers === 0)
  })

  test('yields to a newer owner, and returns when that one has left', async () => {
    await using served = await ServedClient.create(way)
    const { client } = served
    const oldest = await client.register('web/1', 'oldest')
    await using older = await client.register('web/1', 'older')
    const newest = await client.register('web/1', 'newest')
    const entry = await client.getEntry('web/1')
    await waitFor('both yield', () =>
      [oldest, older].every(({ error }) => error?.code === 'revision-mismatch'),
    )
    await expect(older.update('mine')).rejects.toThrow('overwritten by another client')
    await oldest.close()
    expect(await client.getEntry('web/1')).toEqual({ ...entry, value: 'newest' })
    await newest.close()
    await holds(client, 'web/1', 'older')
  })

  test('keeps nothing of a rejected value', async () => {
    await using served = await ServedClient.create(way)
    const { client, server } = served
    const huge = 'x'.repeat(1_600_000)
    const tooLarge = { code: 'request-too-large' }
    await expect(client.register('web/1', huge)).rejects.toMatchObject(tooLarge)
    await expect(client.register('web/1', 1)).rejects.toThrow(TypeError)
    expect(await leaseCount(server)).toBe(0)
    await using registration = await client.register('web/1', 'small')
    await expect(registration.update(huge)).rejects.toMatchObject(tooLarge)
    await client.delete('web/1')
    await holds(client, 'web/1', 'small')
  })

  test('stops with its client or embedded server', async () => {
    await using served = await ServedClient.create(way)
    const registration = await served.client.register('web/1', 'up')
    await (way === 'embedded' ? served.server : served.client).close()
    await waitFor('it stops', () => !registration.registered)
    await registration.close()
  })
})

describe('a registration on a fake clock', () => {
  function clientOf({ store }) {
    const clock = new FakeClock()
    const names = ['range', 'txn', 'watch', 'leaseGrant', 'leaseKeepAlive', 'leaseRevoke']
    const calls = Object.fromEntries(
      names.map((name) => [name, vi.fn((...args) => store[name](...args))]),
    )
    return { clock, calls, client: textClient({ calls, clock, processRef: new ProcessRef() }) }
  }

  test('moves the key to a new lease without a gap when renewals fail', async () => {
    await using served = await ServedClient.create('embedded')
    const { server } = served
    const { clock, calls, client } = clientOf(server)
    await using _registration = await client.register('web/1', 'up', { ttlSeconds: 9 })
    const before = await stored(server, 'web/1')
    calls.leaseKeepAlive.mockRejectedValue(new MetastoreError('no-leader'))
    await clock.advance(9000)
    await waitFor('the key moves', async () => (await stored(server, 'web/1')).version === 2)
    await waitFor('the old lease is revoked', async () => (await leaseCount(server)) === 1)
    const after = await stored(server, 'web/1')
    expect(after.lease).not.toBe(before.lease)
    expect(after.createRevision).toBe(before.createRevision)
  })

  test('reports a missing key before it can write it again', async () => {
    await using served = await ServedClient.create('embedded')
    const { clock, calls, client } = clientOf(served.server)
    calls.watch.mockReturnValue({ create() {}, close() {} })
    await using registration = await client.register('web/1', 'up', { ttlSeconds: 600 })
    await served.client.delete('web/1')
    let registeredDuringWrite: boolean | undefined
    calls.txn.mockImplementationOnce((request) => {
      registeredDuringWrite = registration.registered
      return served.server.store.txn(request)
    })
    await clock.advance(30_000)
    await expect.poll(() => registeredDuringWrite).toBe(false)
  })

  test('backs off while it cannot register, reports why, and recovers', async () => {
    await using served = await ServedClient.create('embedded')
    const { clock, calls, client } = clientOf(served.server)
    await using registration = await client.register('web/1', 'up', { ttlSeconds: 600 })
    calls.range.mockClear().mockRejectedValue(new MetastoreError('permission-denied'))
    await served.client.delete('web/1')
    await waitFor('it fails', () => registration.error?.code === 'permission-denied')
    await clock.advance(10_000)
    expect(calls.range.mock.calls.length).toBeGreaterThanOrEqual(10)
    expect(calls.range.mock.calls.length).toBeLessThanOrEqual(16)
    calls.range.mockReset()
    await clock.advance(2000)
    await waitFor('it recovers', () => registration.registered)
    expect(await client.get('web/1')).toBe('up')
  })

  test('notices a deletion that its watch missed', async () => {
    await using served = await ServedClient.create('embedded')
    const { clock, calls, client } = clientOf(served.server)
    calls.watch.mockReturnValue({ create() {}, drained() {}, close() {} })
    await using _registration = await client.register('web/1', 'up', { ttlSeconds: 600 })
    await served.client.delete('web/1')
    await clock.advance(30_000)
    await holds(client, 'web/1', 'up')
  })
})
