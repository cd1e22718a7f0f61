import { expect, test } from 'vitest'
import { CancelSource } from '../../../src/base/async/cancel-signal.js'
import { program } from '../../../src/base/caller.js'
import { callsAs, dequeue, LocalQueues } from '../../../src/client/concurrency/index.js'
import {
  deleteOp,
  isAtRevision,
  isUnwrittenSince,
  putOp,
  rangeOp,
} from '../../../src/wire/index.js'
import { bytes, rejection } from '../../support/requests.js'
import { idOf, type Store } from '../store-cluster.js'
import { put, setQuota, setSchema, startWithRules } from './rules-cluster.js'

const key = bytes('team/lock/1')
const all = { key: bytes('team/'), rangeEnd: bytes('team0') }

/** Has a leased `key` at revision 2. */
async function start(members = 1) {
  const started = await startWithRules(members)
  const { leader, wait } = started
  const grant = async () => (await wait(leader.leaseGrant({ ttl: 600 }))).id
  await wait(leader.put({ key, lease: await grant() }))
  await wait(put(leader, 'team/plain', ''))
  const exists = async (name = key) => (await wait(leader.range({ key: name }))).count === 1
  return { ...started, grant, exists }
}

/** Fills the 8 MiB of a queue to the last few bytes. Abort the result to empty it. */
function flood(store: Store): CancelSource {
  const signal = new CancelSource()
  for (let size = 1024 * 1024; size >= 1; size /= 4) {
    const value = Buffer.alloc(size)
    for (let count = 0; count < 9; count++) {
      store.put({ key: bytes('team/x'), value }, { signal }).catch(() => {})
    }
  }
  return signal
}

async function fillRateQueue(
  { cluster, leader, wait }: Awaited<ReturnType<typeof start>>,
  store = leader,
) {
  await wait(setQuota(leader, 'team/', { writesPerSecond: 1 }))
  await cluster.settled()
  await wait(put(store, 'team/x', ''))
  const job = flood(store)
  expect(await rejection(wait(put(store, 'team/longer-name', '')))).toBe('prefix-queue-full')
  return job
}

test.each<[string, (store: Store) => Promise<unknown>]>([
  ['an unlock', (store) => store.deleteRange({ key })],
  ['a resignation', (store) => dequeue(callsAs(program, store), { key, createRevision: 2 })],
  [
    'a deletion that reads the key if it has changed',
    (store) =>
      store.txn({
        compare: [isAtRevision(key, 2)],
        success: [deleteOp({ key })],
        failure: [rangeOp({ key })],
      }),
  ],
])('%s passes a full rate queue', async (_name, release) => {
  await using started = await start()
  await fillRateQueue(started)
  await started.wait(release(started.leader))
  expect(await started.exists()).toBe(false)
})

test('an unlock does not wait behind the backlog of its own client', async () => {
  await using started = await start()
  const { leader, wait } = started
  await wait(setQuota(leader, 'team/', { writesPerSecond: 1 }))
  for (let count = 0; count < 4; count++) put(leader, 'team/x', '').catch(() => {})
  await wait(leader.deleteRange({ key }))
  expect(leader.rules.quotas()).toMatchObject([{ waitingWrites: 3 }])
})

test('a waiter that gives up during a flood leaves no key', async () => {
  await using started = await start()
  const { cluster, leader, wait, grant, exists } = started
  const [signal, lease] = [new CancelSource(), await grant()]
  const request = { name: bytes('team/lock'), lease, value: undefined }
  const waiter = rejection(new LocalQueues(callsAs(program, leader)).acquire(request, { signal }))
  const own = bytes(`team/lock/${lease.toString(16)}`)
  await cluster.settled()
  expect(await exists(own)).toBe(true)
  await fillRateQueue(started)
  signal.abort(undefined)
  await wait(waiter)
  expect(await exists(own)).toBe(false)
})

test('no other write gets around the rate', async () => {
  await using started = await start()
  const { leader: store, wait } = started
  await fillRateQueue(started)
  const success = [deleteOp({ key })]
  const writes = [
    store.deleteRange({ key: bytes('team/plain') }),
    store.deleteRange({ key: bytes('team/missing') }),
    store.deleteRange({ key, rangeEnd: all.rangeEnd }),
    store.txn({ success: [deleteOp({ key, rangeEnd: all.rangeEnd })] }),
    store.txn({ compare: [isAtRevision(key, 1)], success }),
    store.txn({ compare: [isUnwrittenSince(all, 100)], success }),
    store.txn({ success: [...success, putOp({ key: bytes('team/y') })] }),
    store.txn({ success: [...success, rangeOp(all)] }),
    store.txn({ success: [...success, ...Array(8).fill(rangeOp({ key }))] }),
  ]
  const codes = await wait(Promise.all(writes.map((write) => rejection(write))))
  expect(codes).toEqual(writes.map(() => 'prefix-queue-full'))
  const repeats = await wait(Promise.allSettled([1, 2, 3].map(() => store.deleteRange({ key }))))
  expect(repeats.map(({ status }) => status)).toEqual(['fulfilled', 'rejected', 'rejected'])
})

test('an unlock passes at a member that has yet to apply the key', async () => {
  await using started = await start(3)
  const { cluster, leader, wait, grant, exists } = started
  const follower = await cluster.follower()
  const late = { key: bytes('team/lock/2'), lease: await grant() }
  await fillRateQueue(started, follower)
  cluster.network.isolate(idOf(follower))
  await wait(leader.put(late))
  const unlock = follower.deleteRange({ key: late.key })
  cluster.network.heal()
  await wait(unlock)
  expect(await exists(late.key)).toBe(false)
})

test('an unlock passes a full lane in which a write covers its key', async () => {
  await using started = await start()
  const { cluster, leader: store, wait, checkerOf, exists } = started
  await wait(setSchema(store, 'team/', {}))
  const check = Promise.withResolvers<void>()
  checkerOf(store).before = () => check.promise
  const deletion = store.deleteRange(all)
  await cluster.clock.advance(10)
  const job = flood(store)
  expect(await rejection(wait(put(store, 'team/longer-name', '')))).toBe('prefix-queue-full')
  await wait(store.deleteRange({ key }))
  expect(await exists()).toBe(false)
  job.abort(undefined)
  check.resolve()
  await wait(deletion)
})

test('a release stays in order with pipelined writes that need not wait', async () => {
  await using started = await start()
  const { leader: store, wait, grant, exists } = started
  const lease = await grant()
  await wait(setQuota(store, 'team/', { writesPerSecond: 100 }))
  await wait(Promise.all([store.deleteRange({ key }), store.put({ key, lease })]))
  expect(await exists()).toBe(true)
  await wait(Promise.all([store.put({ key, lease }), store.deleteRange({ key })]))
  expect(await exists()).toBe(false)
})
