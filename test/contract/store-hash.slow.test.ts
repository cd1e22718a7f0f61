import { expect, test } from 'vitest'
import { CancelSource } from '../../src/base/async/cancel-signal.js'
import { bytes, putOp, rejection } from '../support/requests.js'
import {
  StoreFixture,
  type StoreKind,
  storeKinds,
  storeKindsOfReads,
} from '../support/store-fixture.js'

type Work = (fixture: StoreFixture) => Promise<void>

const keyCount = 2600

async function withStoreOf(kind: StoreKind, work: Work): Promise<void> {
  const fixture = await StoreFixture.create(kind)
  try {
    await work(fixture)
    expect(fixture.backgroundErrors).toEqual([])
  } finally {
    await fixture.dispose()
  }
}

for (const kind of storeKinds) {
  const withStore = (work: Work) => withStoreOf(kind, work)

  test(`HashKV returns the hash and its revision: ${kind}`, () =>
    withStore(async ({ store }) => {
      for (const key of ['a', 'b', 'a', 'c']) await store.put({ key: bytes(key) })
      expect(await store.hashKv({})).toMatchObject({
        header: { revision: 5 },
        hash: 1301386721,
        compactRevision: -1,
        hashRevision: 5,
      })
      await store.compact({ revision: 3 })
      expect(await store.hashKv({ revision: 4 })).toMatchObject({
        header: { revision: 5 },
        hash: 3010476773,
        compactRevision: 3,
        hashRevision: 4,
      })
    }))

  test(`HashKV rejects compacted and future revisions: ${kind}`, () =>
    withStore(async ({ store }) => {
      for (const key of ['a', 'b', 'c']) await store.put({ key: bytes(key) })
      await store.compact({ revision: 3 })
      expect(await rejection(store.hashKv({ revision: 2 }))).toBe('compacted')
      expect(await store.hashKv({ revision: 3 })).toMatchObject({ hashRevision: 3 })
      expect(await rejection(store.hashKv({ revision: 5 }))).toBe('future-revision')
    }))

  test(`HashKV serves the last ten compaction revisions, as etcd does: ${kind}`, () =>
    withStore(async (fixture) => {
      const { store } = fixture
      const put = (key: string, value: string) =>
        store.put({ key: bytes(key), value: bytes(value) })
      const compact = (revision: number) => store.compact({ revision, physical: true })
      const hashAt = async (revision: number) => {
        const answer = await fixture.store.hashKv({ revision })
        expect(answer.hashRevision).toBe(revision)
        expect(answer.header).toEqual(fixture.store.header())
        return [answer.hash, answer.compactRevision]
      }
      await put('a', '1')
      await put('b', '1')
      await put('a', '2')
      await store.deleteRange({ key: bytes('b') })
      await compact(4)
      await put('c', '1')
      await store.deleteRange({ key: bytes('\0'), rangeEnd: bytes('\0') })
      await compact(7)
      await put('d', '1')
      await compact(8)
      expect(await hashAt(4)).toEqual([3086679940, -1])
      expect(await rejection(hashAt(5))).toBe('compacted')
      expect(await hashAt(7)).toEqual([1350497399, 4])
      expect(await hashAt(8)).toEqual([1251434647, 7])
      for (let round = 1; round <= 8; round++) {
        expect(await hashAt(4)).toEqual([3086679940, -1])
        await put('d', String(round))
        await compact(8 + round)
      }
      expect(await rejection(hashAt(4))).toBe('compacted')
      expect(await hashAt(7)).toEqual([1350497399, 4])
      expect(await hashAt(15)).toEqual([1358646641, 14])
      expect(await hashAt(16)).toEqual([1545547435, 15])
      if (kind === 'volatile memory') return
      await fixture.restart()
      // A range waits for log replay to finish.
      await fixture.store.range({ key: bytes('a') })
      expect(await rejection(hashAt(7))).toBe('compacted')
      expect(await hashAt(16)).toEqual([1545547435, 16])
    }))

  test(`HashKV without a revision uses the current one, also after a compaction of revision 0: ${kind}`, () =>
    withStore(async ({ store }) => {
      await store.compact({ revision: 0, physical: true })
      await store.put({ key: bytes('a'), value: bytes('1') })
      expect(await store.hashKv({})).toMatchObject({ hash: 2587454935, hashRevision: 2 })
    }))

  test(`the hash of all replicated rows is the same after a restart: ${kind}`, () =>
    withStore(async (fixture) => {
      if (kind === 'volatile memory') return
      await fixture.store.leaseGrant({ id: 5n, ttl: 1000 })
      await fixture.store.put({ key: bytes('a'), lease: 5n })
      const before = await fixture.store.hash()
      expect(before.header?.revision).toBe(2)
      await fixture.restart()
      expect((await fixture.store.hash()).hash).toBe(before.hash)
    }))
}

for (const kind of storeKindsOfReads) {
  const withStore = (work: Work) => withStoreOf(kind, work)

  test(`a hash lets other work run after every 256 rows: ${kind}`, () =>
    withStore(async ({ store }) => {
      await fill(store)
      let done = false
      const hash = store.hashKv({}).finally(() => {
        done = true
      })
      let turns = 0
      for (; !done; turns++) await new Promise((resolve) => setImmediate(resolve))
      expect(turns).toBeGreaterThanOrEqual(keyCount / 256)
      expect(await hash).toMatchObject({ hashRevision: 1 + keyCount / 100 })
    }))

  test(`a hash stops when it is canceled or the store closes: ${kind}`, () =>
    withStore(async ({ store }) => {
      await fill(store)
      const source = new CancelSource()
      const cancelled = rejection(store.hashKv({}, { signal: source }))
      const stopped = rejection(store.hash())
      source.abort(Object.assign(new Error('gone'), { code: 'context-canceled' }))
      expect(await cancelled).toBe('context-canceled')
      await store.close()
      expect(await stopped).toBe('server-stopped')
    }))

  test(`hashes wait for a slot: ${kind}`, () =>
    withStore(async ({ store }) => {
      await fill(store)
      const hashes = Array.from({ length: 10 }, () => store.hashKv({}))
      const found = new Set((await Promise.all(hashes)).map(({ hash }) => hash))
      expect(found.size).toBe(1)
      await store.hashKv({})
    }))
}

/** Writes {@link keyCount} keys. */
async function fill(store: StoreFixture['store']): Promise<void> {
  for (let batch = 0; batch < keyCount / 100; batch++) {
    const keys = Array.from({ length: 100 }, (_, index) => `key-${batch * 100 + index}`)
    await store.txn({ success: keys.map((key) => putOp(key, 'value')) })
  }
}
