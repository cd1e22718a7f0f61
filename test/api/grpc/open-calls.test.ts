import { once } from 'node:events'
import { connect as http2Connect } from 'node:http2'
import { Etcd3 } from 'etcd3'
import { expect, onTestFinished, test, vi } from 'vitest'
import { openCallLimits } from '../../../src/api/grpc/open-calls.js'
import { callBytes } from '../../../src/base/budgets/memory-budget.js'
import type { SharedLimit } from '../../../src/base/budgets/shared-limit.js'
import {
  ElectionService,
  KvService,
  LeaseService,
  LockService,
  WatchService,
} from '../../../src/wire/generated/services.js'
import {
  LockRequest,
  PutRequest,
  WatchCreateRequest,
  WatchRequest,
} from '../../../src/wire/index.js'
import { unbound } from '../../support/bound-store.js'
import { RawClient } from '../../support/raw-client.js'
import { bytes } from '../../support/requests.js'
import { turnOnAuth } from '../../support/users.js'
import { type ServedStore, serveStore } from './served-store.js'

const tooMany = { code: 'UNKNOWN', message: 'etcdserver: too many requests' }
const put = PutRequest.create({ key: bytes('a') })

function leaveFree(limit: SharedLimit, freeBytes: number): number {
  limit.tryTake('ballast', limit.capacity - limit.used - freeBytes, Number.POSITIVE_INFINITY)
  return limit.used
}

function connect({ endpoint }: ServedStore): RawClient {
  const client = new RawClient(endpoint)
  onTestFinished(() => client.close())
  return client
}

async function withUsers(served: ServedStore): Promise<RawClient[]> {
  await turnOnAuth(served.store)
  const logins = Object.entries({ ann: 'hers', root: 'secret' }).map(async ([name, password]) => {
    const client = connect(served)
    client.metadata.set('token', (await served.store.auth.authenticate({ name, password })).token)
    return client
  })
  return Promise.all(logins)
}

test("a user's pending requests make only its own next ones fail", async () => {
  await using served = await serveStore({ host: 'own' })
  const [ann, root] = await withUsers(served)
  const { calls } = served.store.budget
  const idle = leaveFree(calls, 22_000)
  const applied = Promise.withResolvers<never>()
  const pending = vi.spyOn(unbound(served.store), 'put').mockReturnValue(applied.promise)
  const results = Array.from({ length: 9 }, () => ann.unary(KvService.put, put))
  expect(await Promise.race(results)).toEqual({ failure: tooMany })
  expect(pending).toHaveBeenCalledTimes(8)
  pending.mockRestore()
  await root.call(KvService.put, put)
  applied.reject(new Error('failed'))
  await Promise.all(results)
  expect(calls.used).toBe(idle)
  await ann.call(KvService.put, put)
})

test('idle streams are charged to their user, and those of strangers to no user', async () => {
  await using served = await serveStore({ host: 'own' })
  const [ann, root] = await withUsers(served)
  const { streams, anonymousCalls } = served.store.budget
  const idle = leaveFree(streams, 110_000)
  const open = async (client: RawClient) => {
    const stream = client.open(WatchService.watch, client.metadata)
    stream.send(
      WatchRequest.create({ createRequest: WatchCreateRequest.create({ key: bytes('a') }) }),
    )
    await stream.until(() => stream.received.length > 0)
    return stream
  }
  await open(served.client)
  expect([streams.used, anonymousCalls.used > 0]).toEqual([idle, true])
  const leaked = []
  while (leaked.length < 20 && !leaked.at(-1)?.ended) leaked.push(await open(ann))
  expect(leaked.at(-1).ended).toEqual(tooMany)
  await ann.call(KvService.put, put)
  leaked.push(await open(root))
  expect(leaked.at(-1).received).toMatchObject([{ created: true, canceled: false }])
  for (const stream of leaked) stream.cancel()
  await expect.poll(() => streams.used).toBe(idle)
})

test('a waiter or observer is charged for its name, and its rejection leaves no key', async () => {
  await using served = await serveStore({ host: 'own' })
  const { client, store } = served
  const idle = leaveFree(store.budget.streams, 100_000)
  const name = Buffer.alloc(20_000, 'n')
  const locked = await client.unary(LockService.lock, LockRequest.create({ name }))
  const observer = client.open(ElectionService.observe)
  observer.send({ name })
  observer.end()
  await observer.until(() => false)
  expect([locked, observer.ended, store.status.keyCount]).toEqual([
    { failure: tooMany },
    tooMany,
    0,
  ])
  await client.call(LockService.lock, LockRequest.create({ name: bytes('short') }))
  expect(store.budget.streams.used).toBe(idle)
})

test('etcd3 reports a rejected watch, keeps its others, and can watch again', async () => {
  await using served = await serveStore({ host: 'own' })
  leaveFree(served.store.budget.streams, 20_000)
  const client = new Etcd3({ hosts: served.endpoint })
  onTestFinished(() => client.close())
  const before = await client.watch().key('k').create()
  const disconnected = vi.fn()
  before.on('disconnected', disconnected)
  const rejected = client.watch().key('k'.repeat(10_000)).create()
  const next = client.watch().key('k').create()
  await expect(rejected).rejects.toThrow('too many watches')
  const watchers = [before, await next]
  const events = Promise.all(watchers.map((watcher) => once(watcher, 'put')))
  await client.put('k').value('v')
  expect(await events).toHaveLength(2)
  expect(disconnected).not.toHaveBeenCalled()
  for (const watcher of watchers) await watcher.cancel()
})

test("a flood of renewals waits, and leaves room for another client's", async () => {
  await using served = await serveStore({ host: 'own' })
  const renewed = Promise.withResolvers<void>()
  let begun = 0
  unbound(served.store).leaseKeepAlive = async ({ id }) => {
    if (id === 1n && ++begun > 0) await renewed.promise
    return { header: undefined, id, ttl: 1 }
  }
  // One write for each stream, which is far cheaper than a message at a time.
  const session = http2Connect(`http://${served.endpoint}`)
  onTestFinished(() => session.destroy())
  const headers = { ':method': 'POST', 'content-type': 'application/grpc' }
  const floods = Array.from({ length: 3 }, () =>
    session
      .request({ ...headers, ':path': LeaseService.leaseKeepAlive.path })
      .end(Buffer.alloc(7 * 1000, Buffer.of(0, 0, 0, 0, 2, 8, 1)))
      .resume(),
  )
  await expect.poll(() => begun).toBeGreaterThan(1600)
  const other = served.client.open(LeaseService.leaseKeepAlive)
  other.send({ id: 2n })
  await other.at(0)
  expect(begun).toBeLessThan(1650)
  renewed.resolve()
  await Promise.all(floods.map((flood) => once(flood, 'close')))
  expect(begun).toBe(3000)
})

test('only the first requests in progress are free', async () => {
  await using served = await serveStore({ host: 'own' })
  const { auth, budget } = served.store
  const { onCall } = openCallLimits(auth, budget)(KvService.range)
  const ends = []
  const context = { peer: { address: 'a:1' }, caller: {}, signal: {}, receivedBytes: 0 }
  const open = () => onCall({ ...context, onEnd: (end) => ends.push(end) } as never)
  for (let round = 0; round < 2; round++) {
    for (let count = 0; count < 1024 + 3; count++) open()
    expect(budget.calls.used).toBe(3 * callBytes)
    for (const end of ends.splice(0)) end()
  }
})
