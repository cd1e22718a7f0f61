import { describe, expect, test, vi } from 'vitest'
import { MetastoreError } from '../../src/base/errors/errors.js'
import { pause } from '../../src/base/time/clock.js'
import { ProcessRef } from '../../src/base/time/process-ref.js'
import { textClient } from '../../src/client/index.js'
import { FakeClock } from '../support/fake-clock.js'
import { ServedClient, ways } from './client-fixture.js'

describe.each(ways)('a lease (%s)', (way) => {
  test('takes its keys along at the end of its block', async () => {
    await using served = await ServedClient.create(way)
    const { client, server } = served
    {
      await using lease = await client.lease({ ttlSeconds: 9.5 })
      await client.put('a', '1', { lease })
      await client.namespace('n/').json().put('b', [2], { lease, ifRevision: 0 })
      const stale = client.put('a', '2', { lease, ifRevision: 0 })
      await expect(stale).rejects.toMatchObject({ code: 'revision-mismatch' })
      const { grantedTtl, keys } = await server.store.leaseTimeToLive({ id: lease.id, keys: true })
      expect([grantedTtl, keys.map(String).sort()]).toEqual([10, ['a', 'n/b']])
    }
    expect(await client.list('')).toEqual([])
    expect((await server.store.leaseLeases()).leases).toEqual([])
  })

  test('accepts no keys once revoked, and is lost only if another client revoked it', async () => {
    await using served = await ServedClient.create(way)
    const { client, server } = served
    const [own, foreign] = await Promise.all([client.lease(), client.lease()])
    await own.revoke()
    await server.store.leaseRevoke({ id: foreign.id })
    for (const lease of [own, foreign]) {
      const put = client.put('a', '1', { lease })
      await expect(put).rejects.toMatchObject({ code: 'lease-not-found' })
      await lease.revoke()
    }
    expect(own.lost.aborted).toBe(false)
    expect(foreign.lost.reason).toMatchObject({ code: 'session-expired' })
  })
})

test('invalid lease arguments are rejected', async () => {
  await using served = await ServedClient.create('embedded')
  const { client } = served
  await using lease = await client.lease()
  await expect(client.lease({ ttlSeconds: 0 })).rejects.toThrow('ttlSeconds must be')
  await expect(client.lease(10)).rejects.toThrow('options must be an object')
  await expect(client.put('a', '1', { lease: lease.id })).rejects.toThrow('client.lease()')
  await expect(client.put('a', '1', { lease, ttlSeconds: 5 })).rejects.toThrow('not both')
  expect(await client.list('')).toEqual([])
})

describe('revoking a lease', () => {
  async function leaseWith(leaseRevoke) {
    const clock = new FakeClock()
    const calls = { leaseGrant: async ({ ttl }) => ({ id: 1n, ttl }), leaseRevoke }
    return { clock, lease: await textClient({ calls, clock }).lease() }
  }

  test('waits for a slow request, and continues in the background', async () => {
    const leaseRevoke = vi.fn().mockImplementationOnce(async () => {
      await pause(clock, 5000, undefined)
      throw new MetastoreError('no-leader')
    })
    const { clock, lease } = await leaseWith(leaseRevoke)
    const resolved = vi.fn()
    void lease.revoke().then(resolved)
    await clock.advance(4999)
    expect(resolved).not.toHaveBeenCalled()
    await clock.advance(1)
    expect(resolved).toHaveBeenCalled()
    await clock.advance(5000)
    expect(leaseRevoke).toHaveBeenCalledTimes(2)
  })

  test('reports a permanent error', async () => {
    const { lease } = await leaseWith(() => Promise.reject(new MetastoreError('permission-denied')))
    await expect(lease.revoke()).rejects.toMatchObject({ code: 'permission-denied' })
  })
})

describe('lease renewal', () => {
  /** `renew` receives the number of the renewal and its signal, and returns the TTL. */
  async function leaseWith(ttlSeconds: number, renew) {
    const clock = new FakeClock()
    let count = 0
    const calls = {
      leaseGrant: async ({ ttl }) => ({ id: 1n, ttl }),
      leaseKeepAlive: async (_request, { signal }) => ({ ttl: await renew(++count, signal) }),
      leaseRevoke: async () => ({}),
    }
    const client = textClient({ calls, clock, processRef: new ProcessRef() })
    return { clock, lease: await client.lease({ ttlSeconds }), renewals: () => count }
  }
  const fail = () => Promise.reject(new MetastoreError('no-leader'))
  const hang = (signal) => new Promise((_, reject) => signal.addEventListener('abort', reject))

  test('happens three times per TTL, until the lease is revoked', async () => {
    const { clock, lease, renewals } = await leaseWith(9, () => 9)
    await clock.advance(27_000)
    await lease.revoke()
    expect([renewals(), clock.timerCount, lease.lost.aborted]).toEqual([9, 0, false])
  })

  test.each([
    ['several failures', (count) => (count <= 10 ? fail() : 9)],
    ['a member that hangs', (count, signal) => (count === 1 ? hang(signal) : 9)],
  ])('survives %s', async (_name, renew) => {
    const { clock, lease } = await leaseWith(9, renew)
    await clock.advance(20_000)
    expect(lease.lost.aborted).toBe(false)
  })

  test.each([
    ['no server responds', fail, 9000],
    ['the server has no such lease', () => 0, 3000],
  ])('reports the loss when %s', async (_name, renew, lostAtMs) => {
    const { clock, lease } = await leaseWith(9, renew)
    await clock.advance(lostAtMs - 1)
    expect(lease.lost.aborted).toBe(false)
    await clock.advance(1)
    expect(lease.lost.reason).toMatchObject({ code: 'session-expired' })
    expect(clock.timerCount).toBe(0)
  })

  test('is attempted a bounded number of times, however long the TTL', async () => {
    const { clock, renewals } = await leaseWith(3000, fail)
    await clock.advance(3_000_000)
    expect(renewals()).toBe(20)
  })
})
