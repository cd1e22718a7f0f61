import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import type { Store } from '../../src/store/index.js'
import { type ChangesRequest, EventType } from '../../src/wire/index.js'
import { bytes, deleteOp, putOp } from '../support/requests.js'
import { StoreFixture, storeKindsOfReads } from '../support/store-fixture.js'
import { logIn, turnOnAuth } from '../support/users.js'

const all = { key: bytes('\0'), rangeEnd: bytes('\0') }

/** Collects all pages, as `3 a=1` for a put at revision 3 and `4 -a` for a deletion. */
async function changesOf(store: Store, request: Partial<ChangesRequest>): Promise<string[]> {
  const texts: string[] = []
  for (let before = 0; ;) {
    const { events, nextBefore } = await store.changes({ ...request, before })
    for (const { type, kv } of events) {
      const isPut = type === EventType.PUT
      texts.push(`${kv.modRevision} ${isPut ? `${kv.key}=${kv.value}` : `-${kv.key}`}`)
    }
    if (nextBefore === 0) return texts
    before = nextBefore
  }
}

/** Makes change number `index` and returns its expected label. */
async function change(store: Store, index: number): Promise<string | undefined> {
  if (index % 100 === 1) {
    const range = { key: bytes('a'), rangeEnd: bytes('b') }
    const { header, deleted } = await store.deleteRange(range)
    return deleted > 0 ? `${header?.revision} -a` : undefined
  }
  const key = index > 200 && index < 500 ? 'other' : (['a', 'b', 'c'][index % 3] ?? '')
  const { header } = await store.put({ key: bytes(key), value: bytes(String(index)) })
  return `${header?.revision} ${key}=${index}`
}

describe.each(storeKindsOfReads)('changes: %s', (kind) => {
  let fixture: StoreFixture
  let store: Store
  /** All changes, newest first. */
  const made: string[] = []

  beforeAll(async () => {
    fixture = await StoreFixture.create(kind)
    store = fixture.store
    const success = [putOp('a', '1'), putOp('b', '1'), deleteOp('c')]
    await store.txn({ success })
    // Concurrent writes keep their order and share disk syncs.
    const changes = Array.from({ length: 600 }, (_, index) => change(store, index))
    const later = (await Promise.all(changes)).filter((text) => text !== undefined)
    made.push(...later.reverse(), '2 b=1', '2 a=1')
  })

  afterAll(() => fixture.dispose())

  test('are paginated, newest first', async () => {
    expect(await changesOf(store, { ...all, limit: 1000 })).toEqual(made)
    expect(await changesOf(store, { ...all, limit: 7 })).toEqual(made)
  })

  test('of one key include those before its deletion and re-creation', async () => {
    for (const key of ['a', 'b', 'c', 'other', 'none']) {
      const expected = made.filter((text) => new RegExp(` -?${key}(?:=|$)`).test(text))
      expect(await changesOf(store, { key: bytes(key), limit: 5 })).toEqual(expected)
    }
  })

  test('can be filtered to deletions', async () => {
    const expected = made.filter((text) => text.includes('-'))
    expect(expected.length).toBeGreaterThan(1)
    expect(await changesOf(store, { ...all, deletionsOnly: true })).toEqual(expected)
    expect(await changesOf(store, { key: bytes('a'), deletionsOnly: true })).toEqual(expected)
    expect(await changesOf(store, { key: bytes('b'), deletionsOnly: true })).toEqual([])
  })

  test('omit values unless requested', async () => {
    const { events } = await store.changes({ ...all, keysOnly: true, limit: 3 })
    expect(events.map(({ kv }) => kv.value.length)).toEqual([0, 0, 0])
    const single = await store.changes({ key: bytes('a'), keysOnly: true })
    expect(single.events.every(({ kv }) => kv.value.length === 0)).toBe(true)
  })
})

test.each(storeKindsOfReads)('changes before a compaction are gone: %s', async (kind) => {
  const fixture = await StoreFixture.create(kind)
  const { store } = fixture
  for (const value of ['1', '2', '3', '4']) {
    await store.put({ key: bytes('a'), value: bytes(value) })
  }
  await store.put({ key: bytes('b'), value: bytes('5') })
  await store.compact({ revision: 4, physical: true })
  const left = ['5 a=4', '4 a=3']
  expect(await changesOf(store, { key: bytes('a') })).toEqual(left)
  expect(await changesOf(store, all)).toEqual(['6 b=5', ...left])
  // Only a single key lists a value that predates the compaction.
  await store.compact({ revision: 6 })
  expect(await changesOf(store, { key: bytes('a') })).toEqual(['5 a=4'])
  expect((await store.changes({ key: bytes('a'), before: 6 })).events).toEqual([])
  expect(await changesOf(store, all)).toEqual(['6 b=5'])
  await fixture.dispose()
})

test('large values are spread over several pages', async () => {
  const fixture = await StoreFixture.create('volatile memory')
  const { store } = fixture
  const value = Buffer.alloc(1024 * 1024, 'v')
  for (let put = 0; put < 20; put++) await store.put({ key: bytes(`${put % 2}`), value })
  const { events, nextBefore } = await store.changes(all)
  expect(events.length).toBeLessThan(10)
  expect(nextBefore).toBeGreaterThan(0)
  expect(await changesOf(store, all)).toHaveLength(20)
  await fixture.dispose()
})

test('changes are hidden from users without read permission', async () => {
  const fixture = await StoreFixture.create('volatile memory')
  const { store } = fixture
  for (const key of ['a', 'b']) await store.put({ key: bytes(key), value: bytes('1') })
  await store.deleteRange({ key: bytes('b') })
  await turnOnAuth(store)
  const caller = await logIn(store, 'ann', 'hers')
  const own = await store.changes({ key: bytes('a'), rangeEnd: bytes('b') }, { caller })
  expect(own.events.map(({ kv }) => String(kv.key))).toEqual(['a'])
  for (const request of [all, { key: bytes('b') }, { ...all, before: 2 }]) {
    await expect(store.changes(request, { caller })).rejects.toMatchObject({
      code: 'permission-denied',
    })
  }
  await fixture.dispose()
})

test('the changes of a key include its deletion at the compacted revision', async ({
  onTestFinished,
}) => {
  const fixture = await StoreFixture.create('level')
  onTestFinished(() => fixture.dispose())
  const { store } = fixture
  for (const each of [putOp('a', '1'), deleteOp('a'), putOp('a', '2')])
    await store.txn({ success: [each] })
  await store.compact({ revision: 3, physical: true })
  await fixture.restart()
  expect(await changesOf(fixture.store, { key: bytes('a') })).toEqual(['4 a=2', '3 -a'])
})

describe('in a very large revision', () => {
  let fixture: StoreFixture
  const keys = { key: bytes('k'), rangeEnd: bytes('l') }

  beforeAll(async () => {
    fixture = await StoreFixture.create('volatile memory')
    const { store } = fixture
    await Promise.all(Array.from({ length: 1001 }, (_, at) => store.put({ key: bytes(`k${at}`) })))
    await store.deleteRange(keys)
    await store.put({ key: bytes('k0') })
  })

  afterAll(() => fixture.dispose())

  test('only the first thousand are returned, and the response reports the truncation', async () => {
    const { events, truncated, nextBefore } = await fixture.store.changes(keys)
    expect([events.length, truncated, nextBefore]).toEqual([1 + 1000, true, 1003])
  })

  test('the pages before and after it are complete', async () => {
    for (const before of [0, 1003]) {
      const { events, truncated } = await fixture.store.changes({ ...keys, before, limit: 1 })
      expect([events.length, truncated]).toEqual([1, false])
    }
  })

  test('changes outside the range do not cause a truncation', async () => {
    const request = { ...keys, rangeEnd: bytes('k999'), deletionsOnly: true }
    const { events, truncated } = await fixture.store.changes(request)
    expect([events.length, truncated]).toEqual([1000, false])
  })

  test('a narrower range returns the rest', async () => {
    const { events, truncated } = await fixture.store.changes({ ...keys, key: bytes('k1') })
    expect([String(events[0]?.kv.key), events.length, truncated]).toEqual(['k999', 1000, false])
  })
})
