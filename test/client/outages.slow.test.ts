import { once } from 'node:events'
import { describe, expect, test } from 'vitest'
import { CancelSource } from '../../src/base/async/cancel-signal.js'
import { MetastoreError } from '../../src/base/errors/errors.js'
import { ProcessRef } from '../../src/base/time/process-ref.js'
import { Session } from '../../src/client/concurrency/index.js'
import { textClient } from '../../src/client/index.js'
import { errorOf } from '../../src/client/transport/open-call.js'
import { connect, type Lock } from '../../src/index.js'
import { createMetastore } from '../support/embedded-server.js'
import { FakeClock } from '../support/fake-clock.js'
import { ServedClient, ways } from './client-fixture.js'

/** A client of a real store, with a fake clock and a link that the test can cut. */
async function flaky() {
  const server = await createMetastore()
  const clock = new FakeClock()
  const listeners = new Set()
  let failure: MetastoreError | undefined
  const calls = {
    watch: (listener) => {
      listeners.add(listener)
      return server.store.watch(listener)
    },
  }
  for (const name of ['range', 'txn', 'leaseGrant', 'leaseRevoke', 'leaseKeepAlive']) {
    calls[name] = (request) => (failure ? Promise.reject(failure) : server.store[name](request))
  }
  return {
    server,
    client: textClient({ calls, clock, processRef: new ProcessRef() }),
    async outage(code, durationMs, meanwhile = async () => {}) {
      failure = new MetastoreError(code)
      for (const listener of listeners) listener.interrupted()
      await clock.advance(durationMs)
      await meanwhile()
      failure = undefined
    },
    /** Lets the client's time pass until `read` returns the expected value. */
    eventually: (read) => expect.poll(() => clock.advance(250).then(read), { interval: 5 }),
    queued: async (name) => (await server.client.list(`${name}/`)).length,
    [Symbol.asyncDispose]: () => server.close(),
  }
}

describe.each(['unreachable', 'too-many-requests', 'deadline-exceeded'])('after %s', (code) => {
  test('a waiter whose lease lapsed gets a usable lock, and leaves no old key', async () => {
    await using link = await flaky()
    const holder = await link.server.client.lock('job')
    let lock: Lock | undefined
    link.client.lock('job', { ttlSeconds: 60 }).then((held) => (lock = held))
    await expect.poll(() => link.queued('job')).toBe(2)
    await link.outage(code, 100_000, () => holder.release())
    await link.eventually(() => lock?.lost.aborted).toBe(false)
    expect(await link.queued('job')).toBe(1)
  })

  test('a campaign leads again, and leaders() yields each term once', async () => {
    await using link = await flaky()
    const seen = []
    const reported = new Set()
    let terms = 0
    const work = async (signal, leadership) => {
      if (++terms === 1) return once(signal, 'abort')
      await leadership.proclaim('again')
      await expect.poll(() => seen.at(-1)).toBe('again')
      return 'done'
    }
    const leaders = link.client.leaders('e')
    const reading = (async () => {
      for await (const value of leaders) seen.push(value)
    })()
    const onError = (error) => reported.add(error.code)
    const result = link.client.campaign('e', 'a', work, { ttlSeconds: 60, onError })
    await expect.poll(() => [terms, seen]).toEqual([1, ['a']])
    await link.outage(code, 1000)
    await link.eventually(() => link.server.store.watchStatus().watchers).toBe(2)
    expect([terms, seen]).toEqual([1, ['a']])
    await link.outage(code, 100_000)
    await link.eventually(() => seen.at(-1)).toBe('again')
    expect([await result, terms, await link.queued('e')]).toEqual(['done', 2, 0])
    expect(reported).toEqual(new Set(['session-expired', code]))
    await leaders.return()
    await reading
  })
})

test('a holder notices a deletion that was compacted during a disconnect', async () => {
  await using link = await flaky()
  const { client, store } = link.server
  const lock = await link.client.lock('job', { ttlSeconds: 600 })
  await expect.poll(() => store.watchStatus().watchers).toBe(1)
  await link.outage('unreachable', 1000, async () => {
    await client.delete(lock.key)
    await store.compact({ revision: await client.put('a', '1') })
  })
  await link.eventually(() => lock.lost.aborted).toBe(true)
})

test('the errors of a registration name its key', async () => {
  await using link = await flaky()
  const registration = await link.client.namespace('n/').register('a', '1')
  await link.outage('unreachable', 1000, async () => {
    expect(registration.error).toMatchObject({ code: 'unreachable', key: 'a' })
    expect(registration.error.message).toContain('"a"')
  })
  await link.eventually(() => registration.registered).toBe(true)
})

test.each([
  ['is renewed', 5, 1n],
  ['is replaced if it has expired', 0, 2n],
])('a lease that is granted after a wait %s', async (_name, renewedTtl, id) => {
  const clock = new FakeClock()
  let grants = 0n
  let renewals = 0
  const calls = {
    leaseGrant: async ({ ttl }) => {
      if (++grants === 1n) await clock.advance(6000)
      return { id: grants, ttl }
    },
    leaseKeepAlive: async () => {
      if (++renewals > 1) throw new MetastoreError('unreachable')
      return { ttl: renewedTtl }
    },
  }
  const session = await Session.open({ calls, clock, ttlSeconds: 5, signal: new CancelSource() })
  await clock.advance(4999)
  expect([session.lease, session.lost.aborted]).toEqual([id, false])
  await clock.advance(1)
  expect(session.lost.aborted).toBe(true)
})

describe.each(ways)('a campaign (%s)', (way) => {
  test('resigns on a final error, and retries a temporary one', async () => {
    await using served = await ServedClient.create(way)
    const errors = [new MetastoreError('no-leader'), new RangeError('bug')]
    const result = served.client.campaign('e', 'a', () => Promise.reject(errors.shift()))
    await expect(result).rejects.toThrow('bug')
    expect(await served.client.leader('e')).toBeUndefined()
  })

  test('stops the leader and the waiter when aborted', async () => {
    await using served = await ServedClient.create(way)
    const { client } = served
    const stop = new AbortController()
    const work = (signal) => once(signal, 'abort').then(() => 'stopped')
    const run = () => client.campaign('e', 'a', work, { signal: stop.signal }).catch((e) => e.code)
    const results = Promise.all([run(), run()])
    await expect.poll(() => served.server.store.watchStatus().watchers).toBe(2)
    stop.abort()
    expect((await results).sort()).toEqual(['context-canceled', 'stopped'])
    expect(await client.list('')).toEqual([])
  })

  test('ends with its client or embedded server', async () => {
    await using served = await ServedClient.create(way)
    await served.client.elect('e', 'a')
    const result = served.client.campaign('e', 'b', () => {}).catch(({ code }) => code)
    await expect.poll(() => served.client.list('e/')).toHaveLength(2)
    await served[Symbol.asyncDispose]()
    expect(await result).toBe(way === 'embedded' ? 'server-stopped' : 'client-closed')
  })
})

test('a lock reports an address at which no server was ever reached', async () => {
  const server = await createMetastore()
  await server.close()
  await using client = connect(server.endpoints, { timeoutMs: 50 })
  await expect(client.lock('job')).rejects.toMatchObject({ code: 'unreachable' })
})

test('a lock outlasts timeoutMs once a server was reached', async () => {
  await using served = await ServedClient.create('embedded')
  await using client = connect(served.server.endpoints, { timeoutMs: 300 })
  await expect.poll(() => client.list('')).toEqual([])
  await served.server.close()
  const signal = AbortSignal.timeout(600)
  await expect(client.lock('job', { signal })).rejects.toThrow('gave up waiting')
})

test('events.once works with a live map', async () => {
  await using served = await ServedClient.create('embedded')
  await using map = await served.client.json().live('')
  const changed = once(map, 'change')
  await served.client.put('a', '1')
  expect(await changed).toMatchObject([[{ key: 'a', value: 1 }]])
  const failed = expect(once(map, 'change')).rejects.toMatchObject({ key: 'a' })
  await served.client.put('a', '{')
  await failed
  expect(map.eventNames()).toEqual([])
})

test.each(ways)('an oversized write is request-too-large (%s)', async (way) => {
  await using served = await ServedClient.create(way)
  const put = served.client.put('a', 'x'.repeat(3_000_000))
  await expect(put).rejects.toMatchObject({ code: 'request-too-large' })
})

test.each([
  [8, 'grpc: trying to send message larger than max (9 vs. 8)', 'response-too-large'],
  [8, 'Received message larger than max (9 vs 8)', 'response-too-large'],
  [14, 'the connection was lost: Received HTTP status code 413', 'request-too-large'],
  [13, 'stream terminated', 'internal-error'],
  [2, 'something new', 'server-failed'],
])('status %d with "%s" is %s', (code, message, expected) => {
  expect(errorOf({ code, message, refused: false }).code).toBe(expected)
})

test('a failed TLS handshake is tls-failed', async () => {
  await using served = await ServedClient.create('embedded')
  await using client = connect(`https://${served.server.endpoints[0]}`, { dialTimeoutMs: 500 })
  await expect(client.get('a')).rejects.toMatchObject({ code: 'tls-failed' })
})
