import { describe, expect, onTestFinished, test, vi } from 'vitest'
import { sessionEnd } from '../../../src/api/grpc/session-end.js'
import { CancelSource } from '../../../src/base/async/cancel-signal.js'
import { JsonWebTokens } from '../../../src/store/auth/json-web-tokens.js'
import { Logins } from '../../../src/store/auth/logins.js'
import { thisRelease } from '../../../src/store/mvcc/index.js'
import { Proposer } from '../../../src/store/proposer.js'
import {
  ElectionService,
  KvService,
  LeaseService,
  LockService,
  TopicsService,
  WatchService,
} from '../../../src/wire/generated/services.js'
import {
  LeaderRequest,
  LeaseKeepAliveRequest,
  LockRequest,
  RangeRequest,
  User,
  WatchCreateRequest,
  WatchRequest,
} from '../../../src/wire/index.js'
import { hostKinds } from '../../support/hosts.js'
import { openMemberStore } from '../../support/member-store.js'
import { RawClient } from '../../support/raw-client.js'
import { bytes, rejection } from '../../support/requests.js'
import { turnOnAuth } from '../../support/users.js'
import { waitFor } from '../../support/wait-for.js'
import { ManualClock } from './fake-store.js'
import { serveStore } from './served-store.js'

const invalidToken = 'etcdserver: invalid auth token'
const ann = { name: 'ann', password: 'hers' }

/** Gives the next login an expiry, as a token login does. */
function expireNextLoginAt(notAfterMs: number): void {
  const { propose } = Proposer.prototype
  const { make } = JsonWebTokens.prototype
  onTestFinished(() => void vi.restoreAllMocks())
  vi.spyOn(Proposer.prototype, 'propose').mockImplementationOnce(function (command, options) {
    vi.restoreAllMocks()
    const grantToken = { ...command.grantToken, notAfterMs }
    return propose.call(this, { ...command, grantToken }, options)
  })
  vi.spyOn(JsonWebTokens.prototype, 'make').mockImplementationOnce(function (claims) {
    vi.restoreAllMocks()
    return make.call(this, { ...claims, notAfterMs })
  })
}

describe.each(hostKinds)('on the %s host', (host) => {
  test.each(['simple', 'JWT'])(
    'a %s session ends with its open calls, at its expiry or a login change',
    async (kind) => {
      const clock = new ManualClock()
      const dateMs = () => 1e12 + clock.nowMs()
      const settings = { signMethod: 'HS256', privateKey: bytes('secret'), ttlMs: 600_000, dateMs }
      const jsonWebTokens = kind === 'JWT' ? new JsonWebTokens(settings) : undefined
      const changes = { jsonWebTokens, wallClocks: { ownMs: dateMs } }
      await using served = await serveStore({ host, changes, hostClock: clock })
      const { store } = served
      await turnOnAuth(store)
      const open = async (lease: bigint) => {
        const { token } = await store.auth.authenticate(ann)
        await store.leaseGrant({ id: lease, ttl: 600 })
        const client = new RawClient(served.endpoint)
        onTestFinished(() => client.close())
        client.metadata.set('token', token)
        const watch = client.open(WatchService.watch, client.metadata)
        const createRequest = WatchCreateRequest.create({ key: bytes('a') })
        watch.send(WatchRequest.create({ createRequest }))
        const keepAlive = client.open(LeaseService.leaseKeepAlive, client.metadata)
        keepAlive.send(LeaseKeepAliveRequest.create({ id: lease }))
        const lock = client.unary(LockService.lock, LockRequest.create({ name: bytes('a'), lease }))
        const observe = client.open(ElectionService.observe, client.metadata)
        observe.send(LeaderRequest.create({ name: bytes('a') }))
        const streams = [watch, keepAlive, observe]
        await Promise.all(streams.map((stream) => stream.at(0)))
        const get = () => client.unary(KvService.range, RangeRequest.create({ key: bytes('a') }))
        const caller = store.auth.identifyStream(() => ({ token }))
        return { streams, watch, lock, get, caller }
      }
      const queueLength = async () =>
        (await store.range({ key: bytes('a/'), rangeEnd: bytes('a0') })).count
      const lasting = await open(1n)
      expect(clock.timerCount).toBe(0)
      expireNextLoginAt(dateMs() + 10_000)
      const job = await open(2n)
      await waitFor('the job waits for the lock', async () => (await queueLength()) === 2)

      clock.advance(9999)
      expect(await job.get()).toHaveProperty('response')
      await store.auth.change({ roleAdd: { name: 'unrelated' } })
      expect(job.caller.refresh()).toMatchObject({ user: 'ann', notAfterMs: dateMs() + 1 })
      expect(job.streams.filter(({ ended }) => ended)).toEqual([])

      clock.advance(1)
      await Promise.all(job.streams.map((stream) => stream.until(() => false)))
      expect(job.streams.map(({ ended }) => ended?.message)).toEqual(Array(3).fill(invalidToken))
      expect(job.watch.ended?.code).toBe('UNAUTHENTICATED')
      expect(await job.lock).toMatchObject({ failure: { message: invalidToken } })
      expect(await queueLength()).toBe(1)
      expect(await job.get()).toMatchObject({ failure: { message: invalidToken } })
      expect(job.caller.refresh().tokenError?.code).toBe('invalid-auth-token')
      await store.put({ key: bytes('a') })
      expect((await lasting.watch.at(1)).events).toHaveLength(1)

      expireNextLoginAt(dateMs() + 10_000)
      const next = await open(3n)
      await waitFor('the next job waits for the lock', async () => (await queueLength()) === 2)
      await store.auth.change({ userChangePassword: { name: 'root', password: 'new' } })
      await store.put({ key: bytes('a') })
      expect((await next.watch.at(1)).events).toHaveLength(1)
      await store.auth.change({ userChangePassword: { name: 'ann', password: 'new' } })
      await store.put({ key: bytes('a') })
      await Promise.all(next.streams.map((stream) => stream.until(() => false)))
      expect(next.watch.ended?.message).toBe(invalidToken)
      expect(await next.lock).toMatchObject({ failure: { message: invalidToken } })
      // As in etcd, a password's running watch continues.
      expect((await lasting.watch.at(3)).events).toHaveLength(1)
    },
  )
})

test('a JWT carries its session expiry, and its exp is no later', () => {
  const settings = { signMethod: 'HS256', privateKey: bytes('secret'), ttlMs: 600_000 }
  const tokens = new JsonWebTokens({ ...settings, dateMs: () => 0 })
  const token = tokens.make({ user: 'ann', authRevision: 1, notAfterMs: 5500 })
  expect(JSON.parse(Buffer.from(token.split('.')[1], 'base64url').toString()).exp).toBe(5)
  expect(tokens.read(token)?.notAfterMs).toBe(5500)
  expect(tokens.read(tokens.make({ user: 'ann', authRevision: 1, notAfterMs: '5500' }))).toBe(
    undefined,
  )
})

test('a member on 0.11.0, which would ignore the expiry, prevents only such logins', async () => {
  const store = await openMemberStore({ release: { ...thisRelease, version: '0.11.0' } })
  onTestFinished(() => store.close())
  await store.publish({ id: 7n, name: 'a', peerUrls: [], clientUrls: [] })
  await turnOnAuth(store)
  expect(await store.auth.authenticate(ann)).toHaveProperty('token')
  expireNextLoginAt(Date.now() + 60_000)
  expect(await rejection(store.auth.authenticate(ann))).toBe('not-capable')
})

test('a snapshot revokes the login of a bound user only if its binding differs', () => {
  const tableWith = (value: string) => {
    const binding = { issuer: 'https://ci.example', claims: [{ name: 'id', value }] }
    return { user: () => User.create({ binding }) }
  }
  const logins = new Logins()
  const login = logins.of('ci', tableWith('42'))
  expect([logins.revokeChanged(tableWith('42')), logins.isValid('ci', login)]).toEqual([[], true])
  expect(logins.revokeChanged(tableWith('43'))).toEqual(['ci'])
  expect(logins.isValid('ci', login)).toBe(false)
})

describe('the interceptor', () => {
  function start() {
    const clock = new ManualClock()
    const session = { leftMs: 3_600_000 }
    const signal = new CancelSource()
    const endListeners = []
    const context = {
      caller: { notAfterMs: 1 },
      signal,
      abort: (reason) => signal.abort(reason),
      onEnd: (listener) => endListeners.push(listener),
    }
    const intercept = sessionEnd(
      { sessionLeftMs: () => session.leftMs, onLoginChanged() {} },
      clock,
    )
    return { clock, session, context, endListeners, intercept }
  }

  test('notices within a minute that the date has jumped', () => {
    const { clock, session, context, intercept } = start()
    intercept(TopicsService.follow).onCall(context)
    clock.advance(60_000)
    expect(context.signal.aborted).toBe(false)
    session.leftMs = -1
    clock.advance(60_000)
    expect(context.signal.reason.code).toBe('invalid-auth-token')
  })

  test('keeps no timer for a call that has ended', () => {
    const { clock, context, endListeners, intercept } = start()
    intercept(TopicsService.wait).onCall(context)
    for (const listener of endListeners) listener()
    context.abort(undefined)
    intercept(TopicsService.wait).onCall(context)
    expect(clock.timerCount).toBe(0)
  })

  test('never aborts a write, but rejects a request that arrives on its stream too late', () => {
    const { session, context, intercept } = start()
    for (const method of [KvService.put, KvService.range, TopicsService.append, LockService.unlock])
      expect(intercept(method)).toBeUndefined()
    const { onCall, onRequest } = intercept(TopicsService.appendMany)
    expect(onCall).toBeUndefined()
    onRequest({}, context)
    session.leftMs = 0
    expect(() => onRequest({}, context)).toThrow(invalidToken)
  })
})
