import { expect, test } from 'vitest'
import { anonymous } from '../../../src/base/caller.js'
import { thisRelease } from '../../../src/store/mvcc/index.js'
import {
  AuthUserAddRequest,
  Compare,
  CompareTarget,
  type TxnRequest,
} from '../../../src/wire/index.js'
import { bytes, putOp, rejection, txnOp } from '../../support/requests.js'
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

test('beside 0.10.0, a transaction beyond the limit stays out of the log', async () => {
  await using started = await start('0.10.0')
  const { cluster, required } = started
  const store = cluster.store(1n)
  await cluster.wait(store.txn(fill))
  const { commit } = store.getRaftStatus()
  expect(await rejection(cluster.wait(store.txn(scanning(501))))).toBe('scan-too-large')
  expect(store.getRaftStatus().commit).toBe(commit)
  await cluster.wait(store.txn(scanning(500)))
  expect(required).not.toContain('0.11.0')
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
  expect(cluster.all().map(({ keyCount }) => keyCount)).toEqual([1000, 1000, 1000])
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
