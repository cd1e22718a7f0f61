import { expect, test, vi } from 'vitest'
import { CancelSource } from '../../../src/base/async/cancel-signal.js'
import { anonymous } from '../../../src/base/caller.js'
import { pause } from '../../../src/base/time/clock.js'
import { ApplyTurns } from '../../../src/store/apply-turns.js'
import { thisRelease } from '../../../src/store/mvcc/index.js'
import {
  AuthUserAddRequest,
  Compare,
  CompareTarget,
  PutRequest,
  RequestOp,
  rangeOp,
  type TxnRequest,
} from '../../../src/wire/index.js'
import { bytes, deleteOp, putOp, rejection, txnOp } from '../../support/requests.js'
import { setSchema, startWithRules } from '../rules/rules-cluster.js'
import { idOf, StoreCluster } from '../store-cluster.js'

const prefix = { key: bytes('s/'), rangeEnd: bytes('s0') }
const compare = Compare.create({ ...prefix, target: CompareTarget.VALUE })
const fill = { success: Array.from({ length: 1000 }, (_, at) => putOp(`s/${at}`, 'v')) }

/** More than 500 compares exceed the limit once the prefix is filled. */
function scanning(count: number): Partial<TxnRequest> {
  return { success: [putOp('a', ''), txnOp({ compare: new Array(count).fill(compare) })] }
}

/** Member 3 publishes `version`. `required` collects what the members' data has needed. */
async function start(version = thisRelease.version) {
  const required = new Set<string>()
  const cluster = await StoreCluster.start((id) => ({
    limits: { maxTxnOperations: 1000, maxRequestBytes: 4_000_000 },
    release: id === 3n ? { ...thisRelease, version } : thisRelease,
    onRequiredVersion: (needed) => required.add(needed),
  }))
  for (const store of cluster.all()) {
    const id = idOf(store)
    await cluster.wait(store.publish({ id, name: `m${id}`, peerUrls: [], clientUrls: [] }))
  }
  await cluster.settled()
  return { cluster, required, [Symbol.asyncDispose]: () => cluster[Symbol.asyncDispose]() }
}

test('a transaction beyond the limit stays out of the log', async () => {
  await using started = await start()
  const { cluster, required } = started
  const store = cluster.store(1n)
  await cluster.wait(store.txn(fill))
  const { commit } = store.getRaftStatus()
  expect(await rejection(cluster.wait(store.txn(scanning(501))))).toBe('scan-too-large')
  expect(store.getRaftStatus().commit).toBe(commit)
  expect(required).not.toContain('0.11.0')
  await cluster.wait(store.txn(scanning(500)))
})

test('every member rejects a transaction whose keys were added just ahead of it', async () => {
  await using started = await start()
  const { cluster } = started
  const leader = await cluster.leader()
  const { commit } = leader.getRaftStatus()
  const filled = leader.readIndex().then(() => leader.txn(fill))
  const rejected = rejection(leader.txn(scanning(501)))
  await cluster.wait(filled)
  expect(await cluster.wait(rejected)).toBe('scan-too-large')
  await cluster.settled()
  expect(leader.getRaftStatus().commit).toBe(commit + 2)
  expect(cluster.all().map(({ status }) => status.keyCount)).toEqual([1000, 1000, 1000])
})

test('few scans are limited too, but not by keys that only a lagging member still has', async () => {
  await using started = await start()
  const { cluster } = started
  const [leader, follower] = [await cluster.leader(), await cluster.follower()]
  const key = bytes('large')
  await cluster.wait(follower.put({ key, value: Buffer.alloc(3_000_000) }))
  const compare = new Array(200).fill(Compare.create({ key, target: CompareTarget.VALUE }))
  const txn = { compare, success: [putOp('a', '')] }
  expect(await rejection(cluster.wait(follower.txn(txn)))).toBe('scan-too-large')
  cluster.stall(follower)
  await cluster.wait(leader.deleteRange({ key }))
  const sent = follower.txn(txn)
  cluster.resume(follower)
  expect(await cluster.wait(sent)).toMatchObject({ succeeded: false })
})

test('only a transaction with many scans rules out a downgrade', async () => {
  await using started = await start()
  const { cluster, required } = started
  await cluster.wait(cluster.store(1n).txn(scanning(8)))
  expect(required).not.toContain('0.11.0')
  await cluster.wait(cluster.store(1n).txn(scanning(9)))
  expect(required).toContain('0.11.0')
  expect(required).not.toContain('0.12.0')
})

test('the first stamp keeps the version that the limit requires', async () => {
  await using started = await start()
  await started.cluster.wait(started.cluster.store(1n).txn(scanning(9)))
  expect(started.required).toContain('0.11.0')
})

test('a caller without permission learns nothing about the keys, and keeps a downgrade possible', async () => {
  await using started = await start()
  const { cluster, required } = started
  const store = await cluster.leader()
  await cluster.wait(store.txn(fill))
  const userAdd = AuthUserAddRequest.create({ name: 'root', options: { noPassword: true } })
  for (const change of [
    { userAdd },
    { userGrantRole: { user: 'root', role: 'root' } },
    { enable: {} },
  ])
    await cluster.wait(store.auth.change(change))
  for (const count of [9, 501]) {
    const sent = store.txn(scanning(count), { caller: anonymous })
    expect(await rejection(cluster.wait(sent))).toBe('user-name-empty')
  }
  expect(required).not.toContain('0.11.0')
})

test.each(['0.11.0', '0.12.0'])(
  'beside %s, a past read of few keys is applied',
  async (version) => {
    await using started = await start(version)
    const { cluster } = started
    const store = cluster.store(1n)
    const { header } = await cluster.wait(store.put({ key: bytes('s/first') }))
    await cluster.wait(store.txn(fill))
    const reads = new Array(40).fill(rangeOp({ ...prefix, revision: header?.revision ?? 0 }))
    const { responses } = await cluster.wait(store.txn({ success: [deleteOp('a'), ...reads] }))
    expect(responses[40]?.responseRange?.count).toBe(1)
  },
)

const keys = Array.from({ length: 12 }, (_, at) => bytes(`large/${at}`))
const value = Buffer.alloc(1_600_000)
const touching = (count: number): Partial<TxnRequest> => ({
  success: keys
    .slice(0, count)
    .map((key) => RequestOp.create({ requestPut: PutRequest.create({ key, ignoreValue: true }) })),
})

test('beside 0.11.0, a transaction that keeps too much stays out of the log, and its halves pass', async () => {
  await using started = await start('0.11.0')
  const { cluster, required } = started
  const store = await cluster.leader()
  for (const key of keys) await cluster.wait(store.put({ key, value }))
  const { commit } = store.getRaftStatus()
  expect(await rejection(cluster.wait(store.txn(touching(12))))).toBe('request-too-large')
  expect(store.getRaftStatus().commit).toBe(commit)
  for (const count of [6, 11]) await cluster.wait(store.txn(touching(count)))
  expect(required).not.toContain('0.12.0')
})

test('every member rejects a transaction whose kept values grew just ahead of it', async () => {
  await using started = await start()
  const { cluster, required } = started
  const leader = await cluster.leader()
  for (const key of keys) await cluster.wait(leader.put({ key }))
  await cluster.wait(leader.txn(touching(10)))
  expect(required).not.toContain('0.12.0')
  for (const key of keys.slice(1)) await cluster.wait(leader.put({ key, value }))
  const { commit } = leader.getRaftStatus()
  const grown = leader.readIndex().then(() => leader.put({ key: bytes('large/0'), value }))
  expect(await rejection(cluster.wait(leader.txn(touching(12))))).toBe('request-too-large')
  const { header } = await grown
  await cluster.settled()
  expect(leader.getRaftStatus().commit).toBe(commit + 2)
  for (const store of cluster.all()) expect(store.header().revision).toBe(header?.revision)
})

/** It is estimated at over 100 ms, but its first compare fails. */
const long = { compare: new Array(60).fill(compare), failure: [putOp('a', '')] }

test('a put overtakes the long writes of many connections on every member', async () => {
  await using started = await start()
  const { cluster } = started
  const { header } = await cluster.wait(cluster.store(1n).txn(fill))
  const noisy = cluster
    .all()
    .flatMap((store) => ['a', 'b', 'c', 'd'].map((client) => store.txn(long, { client })))
  await cluster.wait(Promise.race(noisy))
  const put = await cluster.wait(cluster.store(2n).put({ key: bytes('quiet') }))
  expect((put.header?.revision ?? 0) - (header?.revision ?? 0)).toBeLessThanOrEqual(7)
  await cluster.wait(Promise.all(noisy))
})

test('a canceled write leaves the queue, but keeps its turn once it is in the log', async () => {
  await using started = await start()
  const { cluster } = started
  const leader = await cluster.leader()
  await cluster.wait(leader.txn(fill))
  const few = { compare: new Array(8).fill(compare), failure: [putOp('a', '')] }
  for (const other of cluster.others(leader)) cluster.stall(cluster.store(other))
  const { commit } = leader.getRaftStatus()
  const sources = Array.from({ length: 10 }, () => new CancelSource())
  const sent = sources.map((signal) => rejection(leader.txn(few, { signal })))
  for (const source of sources) {
    await cluster.wait(pause(cluster.clock, 10, undefined))
    source.abort(undefined)
  }
  expect(new Set(await cluster.wait(Promise.all(sent)))).toEqual(new Set(['request-canceled']))
  for (const store of cluster.all()) cluster.resume(store)
  await cluster.wait(leader.txn(few))
  // Each is estimated at 16 ms, so six fit.
  expect(leader.getRaftStatus().commit).toBe(commit + 6 + 1)
})

test('a canceled write that its leader has lost is not sent to the next one', async () => {
  await using started = await start()
  const { cluster } = started
  const [leader, follower] = [await cluster.leader(), await cluster.follower()]
  const { header } = await cluster.wait(follower.txn(fill))
  await cluster.settled()
  cluster.network.isolate(idOf(leader))
  const signal = new CancelSource()
  const few = { compare: [compare], failure: [putOp('a', '')] }
  const sent = [rejection(follower.txn(few, { signal })), follower.txn(few)]
  await cluster.wait(pause(cluster.clock, 10, undefined))
  signal.abort(undefined)
  expect(await cluster.wait(Promise.all(sent))).toMatchObject([
    'request-canceled',
    { header: { revision: (header?.revision ?? 0) + 1 } },
  ])
})

test('writes take a turn only for the stored values that they scan, copy or return', async () => {
  await using started = await start()
  const { cluster } = started
  const store = await cluster.leader()
  using run = vi.spyOn(ApplyTurns.prototype, 'run')
  async function takesTurn(write: () => Promise<unknown>): Promise<boolean> {
    run.mockClear()
    await cluster.wait(write())
    return run.mock.calls.length > 0
  }
  const [key, small] = [bytes('large'), bytes('s/1')]
  const reading = (key: Buffer) => ({ success: [putOp('a', '')], failure: [rangeOp({ key })] })
  expect(await takesTurn(() => store.put({ key, value }))).toBe(false)
  expect(await takesTurn(() => store.txn(fill))).toBe(false)
  const targetRevision = store.header().revision
  expect(await takesTurn(() => store.txn(reading(small)))).toBe(false)
  expect(await takesTurn(() => store.txn(reading(key)))).toBe(true)
  expect(await takesTurn(() => store.put({ key: small, ignoreValue: true }))).toBe(false)
  expect(await takesTurn(() => store.put({ key, ignoreValue: true }))).toBe(true)
  const all = { key: bytes('l'), rangeEnd: bytes('m') }
  expect(await takesTurn(() => store.txn({ success: [putOp('a', ''), rangeOp(all)] }))).toBe(true)
  expect(await takesTurn(() => store.deleteRange(prefix))).toBe(false)
  expect(await takesTurn(() => store.history.rollback({ ...prefix, targetRevision }))).toBe(true)
})

test('a long write that turns out to need an approval gives up its turn first', async () => {
  await using started = await startWithRules(1, {
    limits: { maxTxnOperations: 1000, maxRequestBytes: 4_000_000 },
  })
  const { leader, wait } = started
  await wait(leader.txn(fill))
  await wait(setSchema(leader, 'app/', { type: 'object' }))
  const exists = Compare.create({ key: bytes('flag'), target: CompareTarget.VERSION, version: 1 })
  const success = [putOp('app/a', '1'), txnOp({ compare: long.compare })]
  const sent = leader.txn({ compare: [exists], success }, { client: 'b' })
  const first = leader.txn({ ...long, failure: [putOp('flag', '')] }, { client: 'a' })
  expect(await wait(Promise.all([first, sent]))).toMatchObject([{}, { succeeded: true }])
})
