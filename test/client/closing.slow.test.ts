import { once } from 'node:events'
import * as v from 'valibot'
import { describe, expect, onTestFinished, test, vi } from 'vitest'
import { Closing } from '../../src/client/index.js'
import { connect, MetastoreCluster } from '../../src/index.js'
import { createMetastore } from '../support/embedded-server.js'
import { FakeClock } from '../support/fake-clock.js'
import { ways } from './client-fixture.js'

/** No lease expires during a test, so a key that is gone was given up. */
const long = { ttlSeconds: 600 }
const outcome = (call) => call.catch(({ code }) => code)

function gate() {
  let open: (value?: unknown) => void
  const opened = new Promise((resolve) => {
    open = resolve
  })
  return { open, opened }
}

describe.each(ways)('closing a client (%s)', (way) => {
  const closedCode = way === 'embedded' ? 'server-stopped' : 'client-closed'

  /** `other` outlives `client`. Both are namespaces. */
  async function setUp() {
    const cluster = await MetastoreCluster.create(way === 'embedded' ? 3 : 1)
    onTestFinished(() => cluster.close())
    const leader = await cluster.leader()
    const server = cluster.members.find((member) => member !== leader) ?? leader
    const client = (way === 'embedded' ? server.client : connect(server.endpoints)).namespace('n/')
    const other = leader.client.namespace('n/')
    const values = async (prefix = '') => (await other.list(prefix)).map(({ value }) => value)
    const close = () => (way === 'embedded' ? server : client).close()
    return { cluster, server, client, other, values, close }
  }

  test('gives up registrations and places in queues, and keeps what may be in use', async () => {
    const { client, other, values, close } = await setUp()
    await other.elect('busy', 'other', long)
    const registration = await client.register('web/1', 'registered', long)
    await client.register('web/2', 'displaced', long)
    await other.put('web/2', 'foreign')
    await client.config('settings/', v.object({}), { report: 'instances/', required: false })
    await expect.poll(() => values('instances/')).toHaveLength(1)
    await client.put('plain', 'leased', { lease: await client.lease(long) })
    await client.elect('held', 'elected', long)
    await client.lock('job', long)
    const released = await client.elect('released', 'resigned', long)
    const calls = [
      client.lock('busy', long),
      client.elect('busy', 'waiter', long),
      client.campaign('busy', 'candidate', () => {}, long),
    ]
    await expect.poll(() => values('busy/')).toHaveLength(4)
    calls.push(client.register('web/3', 'opening', long))
    void released.resign()
    await close()
    expect(await Promise.all(calls.map(outcome))).toEqual(Array(4).fill(closedCode))
    expect(await values()).toEqual(['other', 'elected', '', 'leased', 'foreign'])
    expect(registration.error).toMatchObject({ code: closedCode })
    expect(await outcome(client.tryLock('late'))).toBe(closedCode)
  })

  test('completes a release that has begun', async () => {
    const { client, values, close } = await setUp()
    void (await client.lock('job', long)).release()
    await close()
    expect(await values()).toEqual([])
  })

  test('hands leadership on once the work has stopped, and no earlier', async () => {
    const { client, other, close } = await setUp()
    const [started, aborted, stopping] = [gate(), gate(), gate()]
    const work = async (signal) => {
      started.open()
      await once(signal, 'abort')
      aborted.open()
      await stopping.opened
    }
    const onError = vi.fn()
    const campaign = outcome(client.campaign('boss', 'first', work, { ...long, onError }))
    await started.opened
    const next = other.elect('boss', 'second', long)
    await expect.poll(() => other.list('boss/')).toHaveLength(2)
    const closed = close()
    await aborted.opened
    expect(await other.leader('boss')).toBe('first')
    stopping.open()
    await closed
    expect(await other.leader('boss')).toBe('second')
    expect(await campaign).toBe(closedCode)
    expect(onError).not.toHaveBeenCalled()
    await next
  })

  test('from a campaign callback resolves, and keeps the leadership of that running work', async () => {
    const { client, values, close } = await setUp()
    await client.register('web/1', 'registered', long)
    const work = () => close().then(values)
    let seen: string[]
    const campaign = client.campaign('boss', 'first', async () => (seen = await work()), long)
    expect(await outcome(campaign)).toBe(closedCode)
    expect(seen).toEqual(['first'])
  })

  test('after an awaited campaign lets its work write while it stops', async () => {
    const { client, values, close } = await setUp()
    const [stop, started] = [new AbortController(), gate()]
    const work = async (signal, ifHeld) => {
      started.open()
      await once(signal, 'abort')
      await client.put('last', 'written', { ifHeld })
    }
    const campaign = client.campaign('boss', 'first', work, { ...long, signal: stop.signal })
    await started.opened
    stop.abort()
    await campaign
    await close()
    expect(await values()).toEqual(['written'])
  })
})

describe('a program that awaits close() before its pending calls', () => {
  /** Returns a client that leads with `work`. Vitest fails the run on an unhandled rejection. */
  async function leading(work) {
    const server = await createMetastore()
    onTestFinished(() => server.close())
    const client = connect(server.endpoints)
    const registration = await client.register('web/1', 'up', long)
    await server.client.lock('busy', long)
    const started = gate()
    const lead = (signal, leadership) => {
      started.open(leadership)
      return work(signal, client)
    }
    const campaign = client.campaign('boss', 'first', lead, long)
    const leadership = await started.opened
    const producer = client.topics.producer('events')
    const calls = [
      campaign,
      ...['get', 'getEntry', 'list', 'range', 'delete', 'deletePrefix', 'lastChange', 'live'].map(
        (method) => client[method]('key'),
      ),
      ...['lock', 'tryLock', 'leader'].map((method) => client[method]('busy')),
      ...['put', 'elect', 'register'].map((method) => client[method]('busy', 'value')),
      ...['create', 'describe', 'delete'].map((method) => client.topics[method]('events')),
      client.topics.list(),
      client.lease(),
      client.revisionAt(new Date()),
      client.transact((transaction) => transaction.get('key')),
      client.config('settings/', v.object({}), { report: 'instances/' }),
      registration.update('down'),
      leadership.proclaim('second'),
      producer.send('record'),
      producer.flush(),
    ]
    return { server, client, calls }
  }

  test('gets their errors afterward, also through its own functions', async () => {
    const { client, calls } = await leading((signal) => once(signal, 'abort'))
    calls.push(client.scan('').next(), client.history('key').next())
    const onError = vi.fn()
    const wrapped = calls.map((call) => outcome(call).then(onError))
    await client.close()
    expect(onError).not.toHaveBeenCalled()
    await Promise.all(wrapped)
    expect(onError.mock.calls).toEqual(calls.map(() => ['client-closed']))
  })

  test('resigns although the work awaits a call, and has no unhandled rejection', async () => {
    const { server, client, calls } = await leading((_signal, own) => own.lock('busy', long))
    await client.close()
    expect(await Promise.all(calls.map(outcome))).toEqual(calls.map(() => 'client-closed'))
    expect(await server.client.leader('boss')).toBeUndefined()
  })
})

test('a killed server gives up nothing', async () => {
  await using cluster = await MetastoreCluster.create()
  const leader = await cluster.leader()
  const server = cluster.members.find((member) => member !== leader)
  await server.client.register('web/1', 'up', long)
  await cluster.kill(server.name)
  expect(await leader.client.get('web/1')).toBe('up')
})

test('a client with a password gives up its registration, and sends nothing else', async () => {
  await using server = await createMetastore({ auth: { users: { root: { password: 'p' } } } })
  const client = connect(server.endpoints, { user: 'root', password: 'p' })
  await client.register('web/1', 'up', long)
  const closed = client.close()
  expect(await outcome(client.put('late', ''))).toBe('client-closed')
  await closed
  expect(await server.client.list('')).toEqual([])
})

test('a registration closes in an outage, before or after its client', async () => {
  const server = await createMetastore()
  const client = connect(server.endpoints, { timeoutMs: 600_000 })
  const registration = await client.register('web/1', 'up', long)
  const first = await client.register('web/2', 'up', long)
  await server.kill()
  await first.close()
  await client.close()
  await expect(registration.close()).resolves.toBeUndefined()
})

test('the wait for pending work is limited to 2 s, and happens once', async () => {
  const clock = new FakeClock()
  const closing = new Closing(clock)
  const disconnect = vi.fn(async () => {})
  closing.waitFor(new Promise(() => {}))
  void closing.close(new Error('closed'), disconnect)
  await clock.advance(1999)
  expect(disconnect).not.toHaveBeenCalled()
  await clock.advance(1)
  await closing.close(new Error('closed'), disconnect)
  expect(disconnect).toHaveBeenCalledOnce()
})
