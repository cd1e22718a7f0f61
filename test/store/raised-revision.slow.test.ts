import { readdirSync } from 'node:fs'
import { afterEach, beforeEach, describe, expect, onTestFinished, test } from 'vitest'
import { CancelSource } from '../../src/base/async/cancel-signal.js'
import { program } from '../../src/base/caller.js'
import { systemFileSystem } from '../../src/base/disk/file-system.js'
import { PutRequest, RangeRequest, RequestOp, TxnRequest } from '../../src/wire/index.js'
import { openMemberStore } from '../support/member-store.js'
import { RecordedWatches, StoreFixture, storeKindsOfReads } from '../support/store-fixture.js'
import { temporaryFolder } from '../support/temporary-folder.js'
import { waitFor } from '../support/wait-for.js'
import { StoreCluster } from './store-cluster.js'

const raised = 2e12
const key = Buffer.from('k')
const all = { key: Buffer.of(0), rangeEnd: Buffer.of(0) }
const compacted = { code: 'compacted' }
const put = (store, value: string) => store.put({ key, value: Buffer.from(value) })
const raise = (store, revision: number, committed = 0) =>
  store.cluster.raiseRevision({ revision, committed }, new CancelSource())

function watch(store, startRevision: number) {
  const watches = new RecordedWatches(store)
  watches.stream.create({ ...all, startRevision })
  return watches
}

describe.each(storeKindsOfReads)('a raised revision: %s', (kind) => {
  let fixture: StoreFixture
  const read = async (revision = 0) =>
    `${(await fixture.store.range({ key, revision })).kvs[0].value}`

  beforeEach(async () => {
    fixture = await StoreFixture.create(kind)
    await fixture.publish()
    for (const value of ['a', 'b']) await put(fixture.store, value)
    for (const revision of [1000, raised, raised, 50]) await raise(fixture.store, revision)
    await fixture.restart()
    await put(fixture.store, 'c')
  })

  afterEach(async () => {
    await fixture.dispose()
    expect(fixture.backgroundErrors).toEqual([])
  })

  test('keeps the history', async () => {
    const { store } = fixture
    expect(await Promise.all([2, 3, raised, raised + 1].map(read))).toEqual(['a', 'b', 'b', 'c'])
    for (const list of [store.changes, store.history.list]) {
      for (const keys of [all, { key }]) {
        const listed = async (before) =>
          (await list({ ...keys, before })).events.map(({ kv }) => kv.modRevision)
        expect(await listed(0)).toEqual([raised + 1, 3, 2])
        expect(await listed(raised - 5)).toEqual([3, 2])
      }
    }
    const undone = async (revision) =>
      (await store.history.revision({ revision }, { caller: program })).changes.map(
        ({ before }) => `${before.value}`,
      )
    expect(await Promise.all([3, raised, raised + 1].map(undone))).toEqual([['a'], [], ['b']])
    await store.history.rollback({ key, targetRevision: 2, ifUnchangedSince: raised + 1 })
    expect(await read()).toBe('a')
  })

  test('rejects requests that name a skipped revision', async () => {
    const { store } = fixture
    const write = RequestOp.create({ requestPut: PutRequest.create({ key }) })
    const range = (revision) => {
      const success = [RequestOp.create({ requestRange: RangeRequest.create({ key, revision }) })]
      return RequestOp.create({ requestTxn: TxnRequest.create({ success }) })
    }
    for (const revision of [4, raised - 1]) {
      for (const request of [
        () => read(revision),
        () => store.range({ ...all, revision }),
        () => store.txn({ success: [range(revision)] }),
        () => store.txn({ success: [range(revision), write] }),
        () => store.history.diff({ key, fromRevision: revision }),
        () => store.history.revision({ revision }, { caller: program }),
        () => store.history.rollback({ key, targetRevision: revision }),
        () => store.history.rollback({ key, targetRevision: 2, ifUnchangedSince: revision }),
      ]) {
        await expect(request(), String(request)).rejects.toMatchObject(compacted)
      }
    }
    expect((await store.txn({ success: [range(3), write] })).header.revision).toBe(raised + 2)
  })

  test('cancels a watch that has seen a revision that may have meant another write', async () => {
    const { store } = fixture
    await put(store, 'uncommitted')
    await raise(store, 2 * raised, raised + 1)
    const firstOf = (startRevision) =>
      new Promise((resolve) => {
        const send = (response) => {
          if (!response.created) resolve(response)
          return true
        }
        store.watch({ send }).create({ ...all, startRevision })
      })
    await put(store, 'later')
    expect(await firstOf(raised + 2)).toMatchObject({ canceled: false })
    expect(await firstOf(raised + 3)).toMatchObject({ canceled: true, compactRevision: 2 * raised })
  })

  test('cancels only the watches that have seen a skipped revision', async () => {
    const { store } = fixture
    const latest = `${raised + 1}: k=c`
    expect(await watch(store, 3).receive(2)).toEqual(['3: k=b', latest])
    expect(await watch(store, 4).receive(1)).toEqual([latest])
    for (const [start, compactRevision] of [
      [5, 1000],
      [raised - 1, raised],
    ]) {
      const { responses } = watch(store, start)
      await waitFor('a second response', () => responses.length > 1)
      expect(responses[1]).toMatchObject({ canceled: true, compactRevision })
      expect(await watch(store, compactRevision).receive(1)).toEqual([latest])
    }
    const open = watch(store, 0)
    await raise(store, 2 * raised)
    await put(store, 'd')
    expect(await open.receive(1)).toEqual([`${2 * raised + 1}: k=d`])
  })

  test('is compacted before, within and after a gap', async () => {
    for (const revision of [3, 500, 5000, raised, raised + 1]) {
      await fixture.store.compact({ revision, physical: true })
      const { hash } = await fixture.store.hashKv({})
      await fixture.restart()
      expect(await read()).toBe('c')
      expect(await fixture.store.hashKv({})).toMatchObject({ hash })
      expect((await fixture.store.changes(all)).events[0].kv.modRevision).toBe(raised + 1)
    }
  })
})

test('a member that joins gets the gap in a snapshot', async () => {
  await using cluster = await StoreCluster.start({}, 1)
  const seed = await cluster.leader()
  await cluster.wait(put(seed, 'a'))
  await cluster.wait(raise(seed, raised))
  const { member } = await cluster.wait(
    seed.cluster.addMember({ peerUrls: ['http://b:2380'], isLearner: true }),
  )
  await cluster.open(member.id, { appliedLogBytes: 1 << 20 })
  await cluster.settled()
  const joined = cluster.store(member.id)
  expect(joined.appliedLog.positionAt(1)).toBeUndefined()
  expect(joined.header().revision).toBe(raised)
  await expect(cluster.wait(joined.range({ key, revision: 9 }))).rejects.toMatchObject(compacted)
})

test('the memory engine saves a snapshot, so that a downgraded seed need not apply the command', async () => {
  await using folder = await temporaryFolder('store')
  const storage = { fileSystem: systemFileSystem, directory: folder.path }
  const store = await openMemberStore({}, { storage })
  onTestFinished(() => store.close())
  const files = () => readdirSync(`${folder.path}/snapshots`)
  await put(store, 'a')
  expect(files()).toEqual([])
  await raise(store, raised)
  await waitFor('a snapshot', () => files().length > 0)
  await store.close()
})
