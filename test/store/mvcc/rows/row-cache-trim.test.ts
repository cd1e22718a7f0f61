import { expect, test, vi } from 'vitest'
import { RowCache } from '../../../../src/store/mvcc/rows/row-cache.js'
import { operation, StateHarness } from '../state-harness.js'

const chunkBytes = 1024

test('trimming releases the oldest rows, and the cache then grows to its limit again', () => {
  const cache = new RowCache(4 * chunkBytes)
  for (const keptChunks of [1, 0, 2]) {
    const rows = Array.from({ length: 50 }, (_, at) => Buffer.alloc(200, at))
    const places = rows.map((row) => cache.add(row))
    expect(cache.sizeBytes).toBe(4 * chunkBytes)

    cache.trim(keptChunks * chunkBytes)
    expect(cache.sizeBytes).toBe((keptChunks + 1) * chunkBytes)
    const cached = places.filter((place) => cache.has(place)).map((place) => cache.get(place))
    expect(cached).toEqual(rows.slice(-5 * (keptChunks + 1)))
  }
})

test('trimming a disabled cache does nothing', () => {
  const cache = new RowCache(0)
  cache.trim(0)
  expect([cache.add(Buffer.alloc(1)), cache.sizeBytes]).toEqual([0, 0])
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
  expect(await cachedAfterCompaction()).toBe(1000)
})
