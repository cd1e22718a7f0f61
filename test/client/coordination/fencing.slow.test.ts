import { once } from 'node:events'
import { describe, expect, onTestFinished, test, vi } from 'vitest'
import { abortable } from '../../../src/base/async/cancel-signal.js'
import { MetastoreError } from '../../../src/base/errors/errors.js'
import { systemClock } from '../../../src/base/time/clock.js'
import { ProcessRef } from '../../../src/base/time/process-ref.js'
import { textClient } from '../../../src/client/index.js'
import { createMetastore } from '../../support/embedded-server.js'
import { FakeClock } from '../../support/fake-clock.js'
import { ServedClient, ways } from '../client-fixture.js'

const expired = { code: 'session-expired' }

/** A client of a real store that cannot see its keys disappear, and whose clocks move only when told. */
async function isolated() {
  const server = await createMetastore()
  const timers = new FakeClock()
  const state = { blockedMs: 0, suspendedMs: 0, requests: 0, failure: undefined }
  const clock = {
    nowMs: () => timers.nowMs() + state.blockedMs,
    wallMs: () => clock.nowMs() + state.suspendedMs,
    schedule: (delayMs, callback) => timers.schedule(delayMs, callback),
  }
  const watch = { create: vi.fn(), drained() {}, close() {} }
  const calls = { watch: () => watch, range: () => new Promise(() => {}) }
  for (const name of ['txn', 'leaseGrant', 'leaseRevoke', 'leaseKeepAlive']) {
    calls[name] = (request) => {
      state.requests++
      return state.failure?.() ?? server.store[name](request)
    }
  }
  const warnings: string[] = []
  const spy = vi.spyOn(process, 'emitWarning').mockImplementation((text) => warnings.push(text))
  onTestFinished(() => spy.mockRestore())
  const client = textClient({ calls, clock, processRef: new ProcessRef(), timeoutMs: 10_000 })
  return {
    server,
    client,
    calls,
    timers,
    state,
    warnings,
    watch,
    [Symbol.asyncDispose]: () => server.close(),
  }
}

function writesUnder(client, ifHeld) {
  return [
    () => client.put('a', '1', { ifHeld }),
    () => client.put('b', '1', { ifHeld, ttlSeconds: 600, ifRevision: 0 }),
    () => client.transact((tx) => tx.put('c/1', '1'), { ifHeld }),
    () => client.delete('a', { ifHeld }),
    () => client.deletePrefix('c/', { ifHeld, previous: true }),
  ]
}

describe('ifHeld', () => {
  test.each(ways)('applies writes until the release, in any namespace (%s)', async (way) => {
    await using served = await ServedClient.create(way)
    const data = served.client.namespace('data/')
    const leadership = await served.client.namespace('n/').elect('boss', 'me')
    const results = []
    for (const write of writesUnder(data, leadership)) results.push(await write())
    expect(results.slice(3)).toMatchObject([true, { deleted: 1, previous: [{ key: 'c/1' }] }])
    const conflict = data.put('b', '2', { ifHeld: leadership, ifRevision: 0 })
    await expect(conflict).rejects.toMatchObject({ code: 'revision-mismatch' })
    await leadership.resign()
    for (const write of writesUnder(data, leadership))
      await expect(write()).rejects.toMatchObject(expired)
    expect(await data.list('')).toMatchObject([{ key: 'b', value: '1' }])
    await expect(data.put('a', '1', { ifHeld: leadership.lost })).rejects.toThrow('ifHeld must be')
  })

  test.each([0, 1, 2, 3, 4])('stops write %d of a holder that has not noticed', async (index) => {
    await using link = await isolated()
    const { client, store } = link.server
    await client.put('a', 'new')
    await client.put('c/1', 'new')
    const lock = await link.client.lock('job', { ttlSeconds: 600 })
    await client.delete(lock.key)
    // The same key with another create revision is another place in the queue.
    const revision = await client.put(lock.key, '')
    expect(lock.lost.aborted).toBe(false)
    await expect(writesUnder(link.client, lock)[index]()).rejects.toMatchObject(expired)
    expect(lock.lost.aborted).toBe(true)
    expect((await client.range('')).revision).toBe(revision)
    expect((await store.leaseLeases()).leases).toHaveLength(1)
  })
})

describe('after a blocked event loop, before any timer fires', () => {
  test('a signal shows the loss, and a fenced write is not sent', async () => {
    await using link = await isolated()
    const [first, second] = await Promise.all(['x', 'y'].map((name) => link.client.lock(name)))
    const { lost } = first
    link.state.blockedMs = 14_999
    expect(lost.aborted).toBe(false)
    link.state.blockedMs = 15_000
    expect(() => lost.throwIfAborted()).toThrow('could not be renewed')
    link.state.requests = 0
    for (const write of writesUnder(link.client, second))
      await expect(write()).rejects.toMatchObject(expired)
    expect(link.state.requests).toBe(0)
  })

  test("a campaign's signal shows the loss", async () => {
    await using link = await isolated()
    const stop = new AbortController()
    let wasAborted = false
    const work = (signal) => {
      link.state.blockedMs = 15_000
      wasAborted = signal.aborted
      stop.abort()
    }
    const result = link.client.campaign('e', 'a', work, { signal: stop.signal })
    await expect(result).rejects.toMatchObject(expired)
    expect(wasAborted).toBe(true)
  })
})

test('within a second of a clock step or suspend, the server decides which leases are lost', async () => {
  await using link = await isolated()
  const kept = await link.client.lock('job', { ttlSeconds: 60 })
  const gone = await link.client.lease({ ttlSeconds: 60 })
  await link.server.store.leaseRevoke({ id: gone.id })
  Object.assign(link.state, { suspendedMs: 300_000, requests: 0 })
  expect([kept.lost.aborted, gone.lost.aborted]).toEqual([false, false])
  await link.timers.advance(1000)
  await expect.poll(() => gone.lost.aborted).toBe(true)
  await link.client.put('a', '1', { ifHeld: kept })
  await link.timers.advance(5000)
  expect([kept.lost.aborted, link.state.requests]).toEqual([false, 3])
})

describe('tryLock', () => {
  test('recognizes its own key when its request is resent', async () => {
    await using link = await isolated()
    const { txn } = link.calls
    link.calls.txn = (request) => txn(request).then(() => txn(request))
    const lock = await link.client.tryLock('job')
    expect(lock.lost.aborted).toBe(false)
    expect(await link.client.put('a', '1', { ifHeld: lock })).toBeGreaterThan(0)
  })

  test.each([
    ['request-timed-out', 'txn', () => Promise.reject(new MetastoreError('request-timed-out'))],
    ['session-expired', 'txn', ({ state }) => Object.assign(state, { blockedMs: 15_000 })],
    ['context-canceled', 'leaseGrant', (_, stop) => stop.abort()],
  ])('leaves no key or lease after %s', async (code, method, fault) => {
    await using link = await isolated()
    const stop = new AbortController()
    const send = link.calls[method]
    link.calls[method] = (request, { signal }) =>
      abortable(
        send(request).finally(() => fault(link, stop)),
        signal,
      )
    await expect(link.client.tryLock('job', { signal: stop.signal })).rejects.toMatchObject({
      code,
    })
    expect(await link.server.client.list('')).toEqual([])
    expect((await link.server.store.leaseLeases()).leases).toEqual([])
  })

  test('warns of an ordinary key in its way, and leaves no lease', async () => {
    await using link = await isolated()
    await link.server.client.put('orders/17', 'placed')
    expect(await link.client.tryLock('orders')).toBeUndefined()
    expect(link.warnings).toEqual([expect.stringContaining('key "orders/17"')])
    expect((await link.server.store.leaseLeases()).leases).toEqual([])
  })
})

test("a test's fake date does not count as a suspend", () => {
  vi.useFakeTimers({ now: 0 })
  onTestFinished(() => vi.useRealTimers())
  expect(systemClock.wallMs()).toBeGreaterThan(Date.UTC(2020))
})

describe('a waiter', () => {
  test('warns once of an outage that outlasts timeoutMs, and keeps waiting', async () => {
    await using link = await isolated()
    link.state.failure = () => Promise.reject(new MetastoreError('no-leader'))
    const waiting = link.client.lock('job', { ttlSeconds: 600 })
    await link.timers.advance(9999)
    expect(link.warnings).toEqual([])
    await link.timers.advance(30_000)
    expect(link.warnings).toEqual([expect.stringMatching(/"job".*10000 ms.*no leader/)])
    link.state.failure = undefined
    await link.timers.advance(2000)
    expect((await waiting).lost.aborted).toBe(false)
  })

  test.each([
    ['a holder', (client) => client.lock('orders', { ttlSeconds: 600 }), 0],
    ['a key', (client) => client.put('orders/17', 'placed'), 1],
    ['a leased key', (client) => client.put('orders/17', '', { ttlSeconds: 600 }), 1],
  ])('behind %s warns only of data, and is aborted during an outage', async (_, block, count) => {
    await using link = await isolated()
    await block(link.server.client)
    const stop = new AbortController()
    const waiting = link.client.lock('orders', { ttlSeconds: 600, signal: stop.signal })
    const code = waiting.catch((error) => error.code)
    await expect.poll(() => link.watch.create.mock.calls).toHaveLength(1)
    await link.timers.advance(60_000)
    expect(link.warnings).toEqual(Array(count).fill(expect.stringContaining('key "orders/17"')))
    link.state.failure = () => new Promise(() => {})
    stop.abort()
    await link.timers.advance(0)
    await link.timers.advance(2000)
    expect(await code).toBe('context-canceled')
  })
})

test.each(ways)("closing stops a campaign's work (%s)", async (way) => {
  await using served = await ServedClient.create(way)
  const work = vi.fn((signal) => once(signal, 'abort'))
  const result = served.client.campaign('e', 'a', work, { ttlSeconds: 600 }).catch((e) => e.code)
  await expect.poll(() => work.mock.calls).toHaveLength(1)
  await served[Symbol.asyncDispose]()
  expect(await result).toBe(way === 'embedded' ? 'server-stopped' : 'client-closed')
})
