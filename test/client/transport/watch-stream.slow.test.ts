import { once } from 'node:events'
import { type AddressInfo, createServer, connect as dial, type Socket } from 'node:net'
import { beforeAll, describe, expect, onTestFinished, test, vi } from 'vitest'
import { MetastoreError } from '../../../src/base/errors/errors.js'
import { Watch } from '../../../src/client/concurrency/index.js'
import { remoteStoreOptions } from '../../../src/client/connect-store.js'
import { connectStore } from '../../../src/client/index.js'
import { RemoteStore } from '../../../src/client/transport/remote-store.js'
import { ServerConnection } from '../../../src/client/transport/server-connection.js'
import { connect } from '../../../src/index.js'
import { boundStore } from '../../support/bound-store.js'
import { createMetastore } from '../../support/embedded-server.js'
import { FakeClock } from '../../support/fake-clock.js'
import { take } from '../client-fixture.js'
import { testSharedStreamCases } from './shared-stream-cases.js'

const ann = { user: 'ann', password: 'the password of ann' }
const auth = {
  users: { root: { password: 'root' }, ann: { password: ann.password, roles: ['app'] } },
  roles: { app: { read: ['app/'], write: ['app/'] } },
  bcryptCost: 4,
}

describe('shared streams', () => {
  let endpoint: string
  beforeAll(async () => {
    const server = await createMetastore()
    endpoint = server.endpoints[0] as string
    return () => server.close()
  })
  testSharedStreamCases(() => endpoint)
})

test('watches use one stream, resume after resets, and close it with the last of them', async () => {
  await using server = await createMetastore()
  const sockets: Socket[] = []
  const proxy = createServer((socket) => {
    const upstream = dial(Number(server.endpoints[0]?.split(':')[1]), '127.0.0.1')
    sockets.push(socket)
    socket.on('error', () => {}).on('close', () => upstream.destroy())
    socket.pipe(upstream.on('error', () => {})).pipe(socket)
  }).listen(0, '127.0.0.1')
  onTestFinished(() => void proxy.close())
  await once(proxy, 'listening')
  await using client = connect(`127.0.0.1:${(proxy.address() as AddressInfo).port}`)
  const before = server.store.watchStatus()
  const watches = Array.from({ length: 300 }, () => take(client.watch('k'), 10))
  await client.get('k')
  const during = { streams: before.streams + 1, watchers: before.watchers + 300 }
  expect(server.store.watchStatus()).toMatchObject(during)
  const written: number[] = []
  for (let at = 1; at <= 10; at++) {
    written.push(await server.client.put('k', ''))
    await client.get('k')
    if (at % 3 === 0) sockets.at(-1)?.destroy()
  }
  for (const changes of await Promise.all(watches)) {
    expect(changes.map(({ revision }) => revision)).toEqual(written)
  }
  await expect.poll(() => server.store.watchStatus()).toEqual(before)
})

test('a revision in fragments arrives whole', async () => {
  await using server = await createMetastore()
  const store = connectStore(server.endpoints, {})
  onTestFinished(() => store.close())
  const range = { key: Buffer.from('a'), rangeEnd: Buffer.from('z') }
  for (const key of 'abcdef') await server.client.put(key, 'x'.repeat(1_000_000))
  const watch = new Watch(store, { ...range, prevKv: true, fragment: true })
  await store.deleteRange(range)
  expect(await watch.next()).toHaveLength(6)
})

test('a watch outlasts too-many-requests', async () => {
  await using server = await createMetastore()
  await using client = connect(server.endpoints)
  const opening = vi.spyOn(server.replicatedStore, 'watch').mockImplementationOnce(() => {
    throw new MetastoreError('too-many-requests')
  })
  const changes = client.watch('k')
  await client.put('k', 'one')
  expect(await take(changes, 1)).toMatchObject([{ value: 'one' }])
  expect(opening).toHaveBeenCalledTimes(2)
})

test('a new watch replaces the stale token of the stream, and a forbidden one ends alone', async () => {
  await using server = await createMetastore({ auth })
  await using client = connect(server.endpoints, ann)
  const older = client.watch('app/')
  await client.put('app/1', 'one')
  // This invalidates all tokens.
  await boundStore(server.replicatedStore).auth.change({ disable: {} })
  await boundStore(server.replicatedStore).auth.change({ enable: {} })
  const newer = client.watch('app/')
  await expect(client.watch('secret').next()).rejects.toThrow('permission denied')
  await client.put('app/2', 'two')
  expect(await take(older, 2)).toMatchObject([{ value: 'one' }, { value: 'two' }])
  expect(await take(newer, 1)).toMatchObject([{ value: 'two' }])
})

test('a forbidden lease does not fail the renewals that share its stream', async () => {
  await using server = await createMetastore({ auth })
  const store = connectStore(server.endpoints, ann)
  onTestFinished(() => store.close())
  const ids = [1n, 2n, 3n, 4n, 5n]
  for (const id of ids) await store.leaseGrant({ id, ttl: 60 })
  await server.store.put({ key: Buffer.from('secret'), lease: 2n })
  const renewals = ids.map((id) =>
    store.leaseKeepAlive({ id }).then(
      ({ ttl }) => ttl,
      ({ code }) => code,
    ),
  )
  expect(await Promise.all(renewals)).toEqual([60, 'permission-denied', 60, 60, 60])
})

test('a late renewal does not restart the creation of watches', async () => {
  await using server = await createMetastore()
  const store = connectStore(server.endpoints, {})
  onTestFinished(() => store.close())
  const { id } = await store.leaseGrant({ ttl: 600 })
  const neverResponds = new Proxy({}, { get: () => () => {} })
  const opening = vi.spyOn(server.replicatedStore, 'watch').mockReturnValue(neverResponds)
  new Watch(store, { key: Buffer.from('k') })
  await expect.poll(() => opening.mock.calls).toHaveLength(1)
  const deadline = new AbortController()
  vi.spyOn(server.replicatedStore, 'leaseKeepAlive').mockImplementationOnce(() => {
    deadline.abort(new MetastoreError('deadline-exceeded'))
    return new Promise(() => {})
  })
  const late = store.leaseKeepAlive({ id }, { signal: deadline.signal })
  await expect(late).rejects.toMatchObject({ code: 'deadline-exceeded' })
  for (let round = 0; round < 5; round++) await store.leaseKeepAlive({ id })
  expect(opening).toHaveBeenCalledOnce()
})

test.each([
  ['stay on a healthy server', false],
  ['leave a server whose reads hang', true],
])('after timeouts, running watches %s', async (_, hangs) => {
  await using server = await createMetastore()
  const clock = new FakeClock()
  const store = new RemoteStore({ ...remoteStoreOptions(server.endpoints, {}), clock })
  onTestFinished(() => store.close())
  const key = Buffer.from('k')
  const running = new Watch(store, { key })
  await store.range({ key })
  const never = () => new Promise(() => {})
  const opening = vi.spyOn(server.replicatedStore, 'watch')
  const renewing = vi.spyOn(server.replicatedStore, 'leaseKeepAlive').mockImplementation(never)
  const { call } = ServerConnection.prototype
  const spy = vi
    .spyOn(ServerConnection.prototype, 'call')
    .mockImplementation(function (request, receiver) {
      return hangs && request.path.endsWith('/Range')
        ? { cancel() {} }
        : call.call(this, request, receiver)
    })
  onTestFinished(() => spy.mockRestore())
  const deadline = new AbortController()
  const late = [1n, 2n].map((id) => store.leaseKeepAlive({ id }, { signal: deadline.signal }))
  await expect.poll(() => renewing).toHaveBeenCalled()
  deadline.abort(new MetastoreError('deadline-exceeded'))
  await Promise.allSettled(late)
  await store.put({ key })
  expect(await running.next()).toMatchObject([{ kv: { version: 1 } }])
  await clock.advance(1000)
  await store.put({ key })
  expect(await running.next()).toMatchObject([{ kv: { version: 2 } }])
  expect(opening).toHaveBeenCalledTimes(hangs ? 1 : 0)
  const added = new Watch(store, { key })
  await store.put({ key })
  expect(await added.next()).toEqual(await running.next())
})

test("losses are noticed while the application's watch stream is stuck", async () => {
  await using server = await createMetastore()
  await using client = connect(server.endpoints)
  const store = server.replicatedStore
  const open = store.watch.bind(store)
  let isStuck = false
  vi.spyOn(store, 'watch').mockImplementationOnce((sink, options) =>
    open({ send: (response) => isStuck || sink.send(response) }, options),
  )
  const created = client.watch('app/')
  const lock = await client.lock('held/lock', { ttlSeconds: 600 })
  const leadership = await client.elect('held/election', 'me', { ttlSeconds: 600 })
  const registration = await client.register('held/service', 'me', { ttlSeconds: 600 })
  isStuck = true
  // Ordinary requests wait for this watch to be created.
  const uncreated = client.watch('app/')
  await server.store.deleteRange({ key: Buffer.from('held/'), rangeEnd: Buffer.from('held0') })
  await expect
    .poll(() => [lock.lost.aborted, leadership.lost.aborted, registration.registered])
    .toEqual([true, true, false])
  await Promise.all([created.return(), uncreated.return()])
})
