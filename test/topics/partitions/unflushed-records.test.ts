import { expect, test, vi } from 'vitest'
import { UnflushedRecords } from '../../../src/topics/partitions/unflushed-records.js'

const mebibyte = 1024 * 1024

function withPartitions(limit: number | undefined, ...sizes: number[]) {
  const unflushed = new UnflushedRecords(limit && limit * mebibyte)
  const partitions = sizes.map((size) => ({ newBytes: size * mebibyte, makeCheckpoint: vi.fn() }))
  unflushed.update(
    partitions.reduce((sum, { newBytes }) => sum + newBytes, 0),
    partitions,
  )
  return partitions.map(({ newBytes, makeCheckpoint }) => {
    if (unflushed.isExcessive(newBytes)) return 'waits'
    return makeCheckpoint.mock.calls.length > 0 ? 'flushes' : 'continues'
  })
}

test('a single partition waits only above the limit', () => {
  expect(withPartitions(undefined, 64)).toEqual(['continues'])
  expect(withPartitions(undefined, 65)).toEqual(['waits'])
  expect(withPartitions(1024, 65)).toEqual(['waits'])
})

test('the largest partitions are flushed first, and wait first', () => {
  expect(withPartitions(8, 1, 5, 3)).toEqual(['continues', 'flushes', 'continues'])
  expect(withPartitions(8, 1, 6, 6)).toEqual(['continues', 'waits', 'waits'])
  expect(withPartitions(8, 0.01, 20)).toEqual(['continues', 'waits'])
})
