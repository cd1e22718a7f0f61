import { expect, test } from 'vitest'
import { RowCache } from '../../../../src/store/mvcc/rows/row-cache.js'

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
