import { expect, test, vi } from 'vitest'
import { KeyIndex } from '../../../../src/store/mvcc/key-index/key-index.js'
import { RowCache } from '../../../../src/store/mvcc/rows/row-cache.js'
import { operation, StateHarness } from '../state-harness.js'

const mebibyte = 1024 * 1024

function cacheOf(maxBytes: number) {
  const index = new KeyIndex()
  const cache = new RowCache(maxBytes, index.records)
  const rows = new Map<number, Buffer>()
  let revision = 0
  return {
    cache,
    rows,
    put(key: number, valueBytes: number) {
      const row = Buffer.alloc(valueBytes, `${key}@${++revision}`)
      const put = { main: revision, sub: 0, lease: 0n, valueBytes }
      cache.add(index.put(Buffer.from(`${key}`), put), row)
      rows.set(key, row)
    },
    remove(key: number) {
      index.delete(Buffer.from(`${key}`), ++revision, 0)
      rows.delete(key)
    },
    /** Checks every cached row, and returns the keys that have one. */
    cachedKeys: () =>
      [...rows.keys()].filter((key) => {
        const place = index.records.cachedRow(index.find(Buffer.from(`${key}`)))
        if (cache.has(place)) expect(cache.get(place).equals(rows.get(key) as Buffer)).toBe(true)
        return cache.has(place)
      }),
  }
}

test.each([
  ['all keys', 1000],
  ['a few hot keys', 10],
])('updates of %s keep every live row cached, in at most 4/3 of their size', (_, hotKeys) => {
  const { cache, put, cachedKeys } = cacheOf(512 * mebibyte)
  for (let key = 0; key < 1000; key++) put(key, 6000)
  for (let at = 0, seed = 1; at < 5000; at++) {
    seed = (seed * 48_271) % 0x7fff_ffff
    put(seed % hotKeys, 5000 + (seed % 1001))
  }
  expect(cachedKeys()).toHaveLength(1000)
  expect(cache.sizeBytes).toBeLessThanOrEqual(8 * mebibyte)
})

test('a full cache evicts its oldest rows, and stays correct when their keys change', () => {
  const { cache, put, cachedKeys } = cacheOf(4096)
  for (let round = 0; round < 2; round++) {
    for (let key = 0; key < 50; key++) put(key, 196)
    expect(cachedKeys()).toEqual(Array.from({ length: 20 }, (_, at) => 30 + at))
    expect(cache.sizeBytes).toBe(4096)
  }
})

test('a row that is too large replaces the cached one with none', () => {
  const { put, cachedKeys } = cacheOf(4096)
  put(1, 10)
  put(1, 300)
  expect(cachedKeys()).toEqual([])
})

test('trimming releases the memory of deleted keys and keeps the scattered survivors', () => {
  const { cache, put, remove, cachedKeys } = cacheOf(512 * mebibyte)
  for (let key = 0; key < 160; key++) put(key, 100_000)
  expect(cache.sizeBytes).toBe(16 * mebibyte)
  for (let key = 0; key < 160; key++) if (key % 10 !== 0) remove(key)
  for (let step = 0; step < 3; step++) cache.trim()
  expect(cachedKeys()).toHaveLength(16)
  expect(cache.sizeBytes).toBeLessThanOrEqual(4 * mebibyte)
})

test('a disabled cache allocates nothing', () => {
  const { cache, put, cachedKeys } = cacheOf(0)
  put(1, 1)
  cache.trim()
  expect([cachedKeys(), cache.sizeBytes]).toEqual([[], 0])
})

test('a compaction keeps the cached rows of live keys and releases those of deleted keys', async () => {
  using add = vi.spyOn(RowCache.prototype, 'add')
  const harness = await StateHarness.open('memory')
  const cachedAfterCompaction = async () => {
    for (const value of ['1', '2']) await harness.apply(operation.put('z', value, 0n))
    await harness.apply(operation.compact(harness.state.revision))
    while (harness.state.canSweep) harness.state.sweep(256)
    return (add.mock.contexts[0] as RowCache).sizeBytes
  }
  for (let at = 0; at < 50; at++) await harness.apply(operation.put(`a${at}`, 'v'.repeat(50), 0n))
  expect(await cachedAfterCompaction()).toBe(2000)
  await harness.apply(operation.deleteRange('a', 'b'))
  expect(await cachedAfterCompaction()).toBe(500)
})
