import { expect, test } from 'vitest'
import type { Store } from '../../src/store/index.js'
import { EventType, type ListHistoryRequest } from '../../src/wire/index.js'
import { bytes, deleteOp, putOp } from '../support/requests.js'
import { StoreFixture, storeKindsOfReads } from '../support/store-fixture.js'

interface Change {
  readonly revision: number
  readonly key: string
  readonly isPut: boolean
}

async function listAll(store: Store, filter: Partial<ListHistoryRequest>): Promise<Change[]> {
  const changes: Change[] = []
  for (let cursor = { before: 0, resumeAt: 0 }; ;) {
    const page = await store.history.list({ ...filter, ...cursor })
    const revisions = page.events.map(({ kv }) => kv.modRevision)
    expect(page.infos.map(({ revision }) => revision)).toEqual([...new Set(revisions)])
    for (const { type, kv } of page.events) {
      changes.push({ revision: kv.modRevision, key: String(kv.key), isPut: type === EventType.PUT })
    }
    if (page.nextBefore === 0) return changes
    cursor = { before: page.nextBefore, resumeAt: page.nextResumeAt }
  }
}

test.each(storeKindsOfReads)('lists what a compaction has left: %s', async (kind) => {
  const fixture = await StoreFixture.create(kind)
  const { store } = fixture
  const made: Change[] = []
  const live = new Set<string>()
  for (let revision = 2; revision <= 40; revision++) {
    const [key, other] = [`k${revision % 13}`, `k${(5 * revision + 1) % 13}`]
    const deletes = key !== other && live.delete(other)
    live.add(key)
    await store.txn({ success: [putOp(key, ''), ...(deletes ? [deleteOp(other)] : [])] })
    const deletion = deletes ? [{ revision, key: other, isPut: false }] : []
    made.unshift({ revision, key, isPut: true }, ...deletion)
  }
  // Too large for one response, also once it is compacted.
  const large = ['k20', 'k21', 'k22', 'k23'].map((key) => ({ revision: 41, key, isPut: true }))
  const all = { key: bytes('k'), rangeEnd: bytes('l'), limit: 3 }
  for (const { key } of large) await store.put({ key: bytes(key), value: Buffer.alloc(1 << 20) })
  await store.deleteRange({ key: bytes('k20'), rangeEnd: bytes('k24') })
  await store.history.rollback({ ...all, targetRevision: 44 })
  await store.put({ key: bytes('other') })
  made.unshift(
    ...large.map((change) => ({ ...change, revision: 46 })),
    ...large.map((change) => ({ ...change, revision: 45, isPut: false })),
    ...large.map((change, at) => ({ ...change, revision: 41 + at })).reverse(),
  )
  for (const compacted of [20, 47]) {
    await store.compact({ revision: compacted, physical: compacted === 47 })
    const lastOf = (key: string) => made.find((it) => it.key === key && it.revision <= compacted)
    const left = made.filter(
      (change) => change.revision >= compacted || (change.isPut && lastOf(change.key) === change),
    )
    expect(await listAll(store, all)).toEqual(left)
    expect(await listAll(store, { ...all, sinceRevision: 12, untilRevision: 35 })).toEqual(
      left.filter(({ revision }) => revision > 12 && revision <= 35),
    )
    for (let index = 0; index < 13; index++) {
      const own = left.filter(({ key }) => key === `k${index}`)
      expect(await listAll(store, { key: bytes(`k${index}`), limit: 2 })).toEqual(own)
    }
  }
  await fixture.dispose()
})

test('skips the changes of leased keys if asked', async () => {
  const fixture = await StoreFixture.create('memory')
  const { store } = fixture
  const put = (key: string, lease = 0n) => store.put({ key: bytes(key), lease })
  await store.leaseGrant({ id: 7n, ttl: 600 })
  await put('setting')
  await put('lock', 7n)
  await put('lock', 7n)
  await store.txn({ success: [deleteOp('lock'), deleteOp('setting')] })
  await put('mixed')
  await put('mixed', 7n)
  await put('mixed')
  await put('lock', 7n)
  await put('lock', 7n)
  await store.leaseRevoke({ id: 7n })
  const all = { key: bytes('a'), rangeEnd: bytes('z') }
  const listed = async (filter: Partial<ListHistoryRequest>) =>
    (await listAll(store, { ...filter, keysOnly: true, skipLeased: true })).map(
      (it) => `${it.revision} ${it.key}`,
    )
  const mixed = ['8 mixed', '7 mixed', '6 mixed']
  expect(await listAll(store, all)).toHaveLength(11)
  expect(await listed(all)).toEqual([...mixed, '5 setting', '2 setting'])
  expect(await listed({ ...all, deletionsOnly: true })).toEqual(['5 setting'])
  expect(await listed({ key: bytes('mixed') })).toEqual(mixed)
  expect(await listed({ key: bytes('setting') })).toEqual(['5 setting', '2 setting'])
  expect(await listed({ key: bytes('lock') })).toEqual([])
  await store.compact({ revision: 10, physical: true })
  expect(await listed(all)).toEqual(['8 mixed'])
  expect(await listed({ key: bytes('lock') })).toEqual([])
  await fixture.dispose()
})

test('the first page has the changes of a prefix, however many others follow', async () => {
  const fixture = await StoreFixture.create('memory')
  const { store } = fixture
  await store.put({ key: bytes('app/port') })
  const success = Array.from({ length: 128 }, (_, at) => putOp(`nodes/${at}`, ''))
  for (let count = 0; count < 400; count++) await store.txn({ success })
  const app = { key: bytes('app/'), rangeEnd: bytes('app0') }
  for (const { events, nextBefore } of [await store.history.list(app), await store.changes(app)]) {
    expect([events.map(({ kv }) => kv.modRevision), nextBefore]).toEqual([[2], 0])
  }
  await fixture.dispose()
})
