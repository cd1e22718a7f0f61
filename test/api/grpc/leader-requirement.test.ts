import { Metadata } from '@grpc/grpc-js'
import { describe, expect, test, vi } from 'vitest'
import { abortable } from '../../../src/base/async/cancel-signal.js'
import { MetastoreError } from '../../../src/base/errors/errors.js'
import {
  AuthService,
  HealthService,
  KvService,
  LeaseService,
  LockService,
  WatchService,
} from '../../../src/wire/generated/services.js'
import {
  AuthenticateRequest,
  AuthenticateResponse,
  HealthCheckRequest,
  LeaseKeepAliveRequest,
  LockRequest,
  RangeRequest,
  WatchRequest,
} from '../../../src/wire/index.js'
import { waitFor } from '../../support/wait-for.js'
import { electionTimeoutMs, type ServedMember, serveMember } from './member.js'

const noLeader = { code: 'UNAVAILABLE', message: 'etcdserver: no leader' }

function requiringLeader(value = 'true'): Metadata {
  const metadata = new Metadata()
  metadata.set('hasleader', value)
  return metadata
}

function loseLeader(member: ServedMember): void {
  member.store.raft = { ...member.store.raft, leaderId: 0n, state: 'follower' }
}

async function openWatch(member: ServedMember, metadata?: Metadata) {
  const count = member.store.watches.length
  const stream = member.client.open(WatchService.watch, metadata)
  await waitFor('the stream opens', () => member.store.watches.length > count)
  return stream
}

describe('a request with hasleader: true', () => {
  test.each([
    [AuthService.authenticate, AuthenticateRequest.create()],
    [KvService.range, RangeRequest.create()],
    [WatchService.watch, WatchRequest.create()],
    [LeaseService.leaseKeepAlive, LeaseKeepAliveRequest.create()],
    [LockService.lock, LockRequest.create()],
    [HealthService.check, HealthCheckRequest.create()],
  ])('to $path is rejected while there is no leader', async (method, request) => {
    await using member = await serveMember()
    loseLeader(member)
    const stream = member.client.open(method as never, requiringLeader())
    stream.send(request as never)
    await stream.until(() => stream.ended !== undefined)
    expect(stream.ended).toEqual(noLeader)
    expect(member.store.calls).toEqual([])
  })

  test('is served if there is a leader', async () => {
    await using member = await serveMember()
    const stream = member.client.open(KvService.range, requiringLeader())
    stream.send(RangeRequest.create())
    expect((await stream.at(0)).count).toBe(7)
  })

  test('does not require a leader if the header has another value', async () => {
    await using member = await serveMember()
    loseLeader(member)
    const stream = member.client.open(KvService.range, requiringLeader('false'))
    stream.send(RangeRequest.create())
    expect((await stream.at(0)).count).toBe(7)
  })
})

describe('a stream with hasleader: true', () => {
  test('is closed after three election timeouts without a leader', async () => {
    await using member = await serveMember()
    const strict = await openWatch(member, requiringLeader())
    const tolerant = await openWatch(member)
    loseLeader(member)
    member.clock.advance(electionTimeoutMs)
    member.clock.advance(electionTimeoutMs)
    expect(member.store.openWatches).toBe(2)
    member.clock.advance(electionTimeoutMs)
    await strict.until(() => strict.ended !== undefined)
    expect(strict.ended).toEqual(noLeader)
    await waitFor('one watch is left', () => member.store.openWatches === 1)
    expect(tolerant.ended).toBeUndefined()
  })

  test('that is opened during an election starts after it', async () => {
    await using member = await serveMember()
    let elect = () => {}
    const waiting = vi.spyOn(member.store, 'untilElected').mockReturnValue(
      new Promise((resolve) => {
        elect = resolve
      }),
    )
    loseLeader(member)
    const stream = member.client.open(WatchService.watch, requiringLeader())
    await waitFor('the stream waits', () => waiting.mock.calls.length === 1)
    expect(member.store.openWatches).toBe(0)
    elect()
    await waitFor('the watch is open', () => member.store.openWatches === 1)
    expect(stream.ended).toBeUndefined()
  })

  test('survives shorter periods without a leader', async () => {
    await using member = await serveMember()
    const stream = await openWatch(member, requiringLeader())
    const led = member.store.raft
    for (let round = 0; round < 3; round++) {
      loseLeader(member)
      member.clock.advance(electionTimeoutMs)
      member.clock.advance(electionTimeoutMs)
      member.store.raft = led
      member.clock.advance(electionTimeoutMs)
    }
    expect(member.store.openWatches).toBe(1)
    expect(stream.ended).toBeUndefined()
  })

  test('does not leak a timer', async () => {
    await using member = await serveMember()
    const first = await openWatch(member, requiringLeader())
    const second = await openWatch(member, requiringLeader())
    expect(member.clock.timerCount).toBe(1)
    first.cancel()
    second.cancel()
    await waitFor('no watch is open', () => member.store.openWatches === 0)
    await waitFor('no timer is left', () => member.clock.timerCount === 0)
  })
})

describe.each(['before', 'during'])(
  'a login with hasleader: true, if the leader is lost %s it',
  (when) => {
    async function logIn(member: ServedMember, metadata = requiringLeader()) {
      const election = Promise.withResolvers<void>()
      const token = Promise.withResolvers<AuthenticateResponse>()
      const waiting = vi.spyOn(member.store, 'untilElected').mockReturnValue(election.promise)
      const login = vi
        .spyOn(member.store.auth, 'authenticate')
        .mockImplementation((_request, { signal }) => abortable(token.promise, signal))
      if (when === 'before') loseLeader(member)
      const stream = member.client.open(AuthService.authenticate, metadata)
      stream.send(AuthenticateRequest.create())
      if (when === 'during') {
        await waitFor('the login runs', () => login.mock.calls.length > 0)
        loseLeader(member)
        member.clock.advance(electionTimeoutMs / 4)
      }
      await waitFor('it waits or fails', () => waiting.mock.calls.length > 0 || !!stream.ended)
      return { stream, election, token }
    }

    test('succeeds after the election', async () => {
      await using member = await serveMember()
      const led = member.store.raft
      const { stream, election, token } = await logIn(member)
      member.store.raft = led
      election.resolve()
      token.resolve(AuthenticateResponse.create({ token: 't' }))
      expect((await stream.at(0)).token).toBe('t')
      await waitFor('no timer is left', () => member.clock.timerCount === 0)
    })

    test('fails if nobody is elected in time', async () => {
      await using member = await serveMember()
      const { stream, election } = await logIn(member)
      election.reject(new MetastoreError('no-leader'))
      await stream.until(() => stream.ended !== undefined)
      expect(stream.ended).toEqual(noLeader)
    })

    test('does not wait for a client that fails over', async () => {
      await using member = await serveMember()
      const metadata = requiringLeader()
      metadata.set('metastore-fail-fast', 'true')
      expect((await logIn(member, metadata)).stream.ended).toEqual(noLeader)
    })
  },
)

describe('a member with a full disk', () => {
  async function serveFull() {
    const member = await serveMember()
    member.store.isDiskFull = () => true
    return member
  }

  test('aborts the watches that require a leader once it is behind, but no renewals', async () => {
    await using member = await serveFull()
    vi.spyOn(member.store.health, 'read').mockRejectedValue(new MetastoreError('no-leader'))
    const renewals = member.client.open(LeaseService.leaseKeepAlive, requiringLeader())
    renewals.send(LeaseKeepAliveRequest.create())
    await renewals.at(0)
    const watch = await openWatch(member, requiringLeader())
    await member.clock.advance(3 * electionTimeoutMs)
    await watch.until(() => watch.ended !== undefined)
    expect(watch.ended).toEqual(noLeader)
    renewals.send(LeaseKeepAliveRequest.create())
    await renewals.at(1)
    expect(renewals.ended).toBeUndefined()
  })

  test('keeps its watches while it is current', async () => {
    await using member = await serveFull()
    const watch = await openWatch(member, requiringLeader())
    await member.clock.advance(6 * electionTimeoutMs)
    const range = member.client.open(KvService.range)
    range.send(RangeRequest.create())
    await range.at(0)
    expect(watch.ended).toBeUndefined()
  })
})
