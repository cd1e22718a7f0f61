import { connect as connectHttp2 } from 'node:http2'
import { describe, expect, test } from 'vitest'
import { connect } from '../../../../src/index.js'
import type { MethodDescriptor } from '../../../../src/net/rpc/method.js'
import { ElectionService, LockService } from '../../../../src/wire/generated/services.js'
import {
  CampaignRequest,
  LeaderKey,
  LeaderRequest,
  type LeaderResponse,
  LockRequest,
  ProclaimRequest,
  ResignRequest,
  SortTarget,
  UnlockRequest,
} from '../../../../src/wire/index.js'
import { testHost } from '../../../support/hosts.js'
import type { RawClient, RawStream } from '../../../support/raw-client.js'
import { bytes } from '../../../support/requests.js'
import { framed, openRaw } from '../../../support/test-service.js'
import { waitFor } from '../../../support/wait-for.js'
import { type ServedStore, serveStore } from '../served-store.js'

const name = bytes('jobs')

/** Serves a store with leases 1 to 9. */
async function serve(): Promise<ServedStore> {
  const served = await serveStore({ host: testHost })
  for (let id = 1n; id < 10n; id++) await served.store.leaseGrant({ id, ttl: 600 })
  return served
}

const lockRequest = (lease: bigint) => LockRequest.create({ name, lease })
const campaignRequest = (lease: bigint, value = '') =>
  CampaignRequest.create({ name, lease, value: bytes(value) })

/** Returns the key from a unary response, or the error message. */
async function keyOf<Request, Response>(
  client: RawClient,
  method: MethodDescriptor<Request, Response>,
  request: Request,
): Promise<string> {
  const answer = await client.unary(method, request)
  if ('failure' in answer) return `${answer.failure.code}: ${answer.failure.message}`
  const { key, leader } = answer.response as { key?: Buffer; leader?: LeaderKey }
  return (key ?? leader?.key)?.toString() ?? ''
}

const lock = ({ client }: ServedStore, lease: bigint) =>
  keyOf(client, LockService.lock, lockRequest(lease))
const unlock = ({ client }: ServedStore, key: string) =>
  keyOf(client, LockService.unlock, UnlockRequest.create({ key: bytes(key) }))
const campaign = ({ client }: ServedStore, lease: bigint, value?: string) =>
  keyOf(client, ElectionService.campaign, campaignRequest(lease, value))

/** Returns the keys of all queues, oldest first. */
async function keys({ store }: ServedStore): Promise<string[]> {
  const all = { key: bytes('\0'), rangeEnd: bytes('\0') }
  const { kvs } = await store.range({ ...all, sortTarget: SortTarget.CREATE, sortOrder: 1 })
  return kvs.map(({ key }) => key.toString())
}

/** Waits until exactly these keys exist. */
async function untilKeys(served: ServedStore, ...expected: string[]): Promise<void> {
  const wanted = expected.join()
  await waitFor(`the keys are ${wanted}`, async () => (await keys(served)).join() === wanted)
}

/** Waits until `count` keys exist. */
async function untilCount(served: ServedStore, count: number): Promise<void> {
  await waitFor(`${count} keys are there`, async () => (await keys(served)).length === count)
}

/** Waits until all waiter state has been released. */
async function untilNobodyWaits({ store }: ServedStore): Promise<void> {
  await waitFor('no watch is open', () => store.watchStatus().streams === 0)
}

describe('Lock', () => {
  test('grants the lock in arrival order', async () => {
    await using served = await serve()
    const order: string[] = []
    expect(await lock(served, 1n)).toBe('jobs/1')
    const waiting: Promise<void>[] = []
    const expected = ['jobs/1']
    for (const lease of [5n, 2n, 9n, 3n]) {
      const work = async (): Promise<void> => {
        const key = await lock(served, lease)
        order.push(key)
        expect((await keys(served))[0]).toBe(key)
        await unlock(served, key)
      }
      waiting.push(work())
      expected.push(`jobs/${lease}`)
      await untilKeys(served, ...expected)
    }
    expect(served.store.watchStatus()).toMatchObject({ streams: 1, watchers: 1 })
    await unlock(served, 'jobs/1')
    await Promise.all(waiting)
    expect(order).toEqual(['jobs/5', 'jobs/2', 'jobs/9', 'jobs/3'])
    await untilNobodyWaits(served)
  })

  test('shares a queue with client.lock, which uses the recipe of etcdctl and the Go client', async () => {
    await using served = await serve()
    await using client = connect(served.endpoint)
    await lock(served, 1n)
    const ours = client.lock('jobs')
    await untilCount(served, 2)
    const last = lock(served, 2n)
    await untilCount(served, 3)
    await unlock(served, 'jobs/1')
    await using owned = await ours
    expect(await keys(served)).toEqual([owned.key, 'jobs/2'])
    await owned.release()
    expect(await last).toBe('jobs/2')
  })

  test('deletes the key of a waiter that cancels or disconnects', async () => {
    await using served = await serve()
    await lock(served, 1n)
    const canceling = served.client.open(LockService.lock)
    canceling.send(lockRequest(2n))
    const connection = connectHttp2(`http://${served.endpoint}`)
    openRaw(connection, LockService.lock.path).write(
      framed(LockRequest.encode(lockRequest(3n)).toString()),
    )
    await untilCount(served, 3)
    canceling.cancel()
    await untilKeys(served, 'jobs/1', 'jobs/3')
    connection.destroy()
    await untilKeys(served, 'jobs/1')
    await untilNobodyWaits(served)
  })

  test('revokes an implicitly granted lease when the caller cancels', async () => {
    await using served = await serve()
    await lock(served, 1n)
    const stream = served.client.open(LockService.lock)
    stream.send(lockRequest(0n))
    await untilCount(served, 2)
    expect((await served.store.leaseLeases()).leases).toHaveLength(10)
    stream.cancel()
    await untilKeys(served, 'jobs/1')
    expect((await served.store.leaseLeases()).leases).toHaveLength(9)
  })

  test('grants the lock to a caller that cancels and immediately retries', async () => {
    await using served = await serve()
    await lock(served, 1n)
    const first = served.client.open(LockService.lock)
    first.send(lockRequest(2n))
    await untilKeys(served, 'jobs/1', 'jobs/2')
    first.cancel()
    const second = lock(served, 2n)
    await unlock(served, 'jobs/1')
    expect(await second).toBe('jobs/2')
    expect(await keys(served)).toEqual(['jobs/2'])
  })

  test('keeps the lock when its owner cancels a repeated request', async () => {
    await using served = await serve()
    await lock(served, 1n)
    const again = served.client.open(LockService.lock)
    again.send(lockRequest(1n))
    again.cancel()
    expect(await lock(served, 1n)).toBe('jobs/1')
    await untilNobodyWaits(served)
    expect(await keys(served)).toEqual(['jobs/1'])
  })

  test('fails a waiter as soon as its lease is gone or its key is deleted', async () => {
    await using served = await serve()
    await lock(served, 1n)
    const waiting = [lock(served, 2n), lock(served, 3n)]
    await untilCount(served, 3)
    await served.store.leaseRevoke({ id: 2n })
    await unlock(served, 'jobs/3')
    const expired = 'UNKNOWN: mutex: session is expired'
    expect(await Promise.all(waiting)).toEqual([expired, expired])
    expect(await keys(served)).toEqual(['jobs/1'])
  })

  test('survives compaction of history that a waiter has not seen', async () => {
    await using served = await serve()
    await lock(served, 1n)
    const second = lock(served, 2n)
    await untilKeys(served, 'jobs/1', 'jobs/2')
    await waitFor('the queue is watched', () => served.store.watchStatus().watchers === 1)
    await served.store.put({ key: bytes('other') })
    await served.store.compact({ revision: served.store.header().revision, physical: true })
    await unlock(served, 'jobs/1')
    expect(await second).toBe('jobs/2')
  })

  test('tells waiters to retry on another member at shutdown', async () => {
    await using served = await serve()
    await lock(served, 1n)
    const waiting = lock(served, 2n)
    await waitFor('the queue is watched', () => served.store.watchStatus().watchers === 1)
    await served.store.close()
    expect(await waiting).toBe('UNAVAILABLE: etcdserver: server stopped')
  })

  test('ignores an unlock of a missing key', async () => {
    await using served = await serve()
    expect(await unlock(served, 'jobs/none')).toBe('')
    expect(await unlock(served, '')).toBe('UNKNOWN: etcdserver: key is not provided')
  })
})

describe('Election', () => {
  const leaderKey = (init: Partial<LeaderKey>) => LeaderKey.create({ name, lease: 1n, ...init })
  const proclaim = ({ client }: ServedStore, leader: LeaderKey, value: string) =>
    keyOf(client, ElectionService.proclaim, ProclaimRequest.create({ leader, value: bytes(value) }))
  const resign = ({ client }: ServedStore, leader: LeaderKey) =>
    keyOf(client, ElectionService.resign, ResignRequest.create({ leader }))
  const observe = ({ client }: ServedStore): RawStream<LeaderRequest, LeaderResponse> => {
    const stream = client.open(ElectionService.observe)
    stream.send(LeaderRequest.create({ name }))
    return stream
  }
  const values = (stream: RawStream<LeaderRequest, LeaderResponse>) =>
    stream.received.map(({ kv }) => kv?.value.toString())

  test('does not elect a candidate whose lease ended while it was waiting', async () => {
    await using served = await serve()
    await campaign(served, 1n)
    const waiting = campaign(served, 2n)
    await untilKeys(served, 'jobs/1', 'jobs/2')
    await served.store.leaseRevoke({ id: 2n })
    expect(await waiting).toBe('UNKNOWN: election: not leader')
  })

  test('does not accept an invalid leader key', async () => {
    await using served = await serve()
    await campaign(served, 1n, 'one')
    const { header } = await served.store.range({ key: bytes('jobs/1') })
    const rev = header?.revision ?? 0
    const wrong = [
      leaderKey({ key: bytes('jobs/1'), rev: rev - 1 }),
      leaderKey({ key: bytes('x'), rev }),
    ]
    for (const leader of wrong) {
      expect(await proclaim(served, leader, 'wrong')).toBe('UNKNOWN: election: not leader')
      expect(await resign(served, leader)).toBe('')
    }
    const { kvs } = await served.store.range({ key: bytes('jobs/1') })
    expect(kvs[0]?.value.toString()).toBe('one')
    const right = leaderKey({ key: bytes('jobs/1'), rev })
    expect(await resign(served, right)).toBe('')
    expect(await proclaim(served, right, 'late')).toBe('UNKNOWN: election: not leader')
  })

  test('keeps the existing lease when the leader omits it', async () => {
    await using served = await serve()
    await campaign(served, 1n, 'one')
    const rev = served.store.header().revision
    await proclaim(served, leaderKey({ key: bytes('jobs/1'), rev, lease: 0n }), 'two')
    const { kvs } = await served.store.range({ key: bytes('jobs/1') })
    expect(kvs).toMatchObject([{ lease: 1n, value: bytes('two') }])
  })

  test('streams successive leaders, across vacancies, until the observer cancels', async () => {
    await using served = await serve()
    const observer = observe(served)
    await waitFor('the queue is watched', () => served.store.watchStatus().watchers === 1)
    await campaign(served, 1n, 'one')
    await observer.at(0)
    const second = campaign(served, 2n, 'two')
    await untilKeys(served, 'jobs/1', 'jobs/2')
    await served.store.leaseRevoke({ id: 1n })
    await second
    await observer.at(1)
    await served.store.leaseRevoke({ id: 2n })
    await served.store.compact({ revision: served.store.header().revision })
    await campaign(served, 3n, 'three')
    await observer.at(2)
    await campaign(served, 3n, 'three again')
    await observer.at(3)
    expect(values(observer)).toEqual(['one', 'two', 'three', 'three again'])
    const late = observe(served)
    await late.at(0)
    expect(values(late)).toEqual(['three again'])
    observer.cancel()
    late.cancel()
    await untilNobodyWaits(served)
  })
})
