import { expect, test } from 'vitest'
import { announcingWriter, requireExtent } from '../../../src/consensus/wal/log-extent.js'
import type { WalSegment } from '../../../src/consensus/wal/segment.js'

const known = { firstSegment: 1, lastSegment: 3, salt: 3, end: 5000, isClosed: false }

/** A log whose segments each end at offset 6000, with their number as salt. */
function logOf(sequences: readonly number[], writer: number) {
  const segments = sequences.map((sequence) => {
    const header = { sequence, salt: sequence, previousEnd: 6000, previous: { index: writer } }
    return { path: `/log/${sequence}`, header } as WalSegment
  })
  return { segments, end: 6000, tornTail: undefined, lastFrame: undefined }
}

test('an earlier release may have removed segments without announcing it', () => {
  const afterRollover = () => requireExtent('/log', known, logOf([4, 5], 0), 0)
  expect(afterRollover).not.toThrow()
  const closed = { ...known, isClosed: true }
  const afterShutdown = () => requireExtent('/log', closed, logOf([2, 3], announcingWriter), 0)
  expect(afterShutdown).not.toThrow()
})

test('this release must have announced the removal', () => {
  const log = logOf([2, 3, 4], announcingWriter)
  expect(() => requireExtent('/log', known, log, 0)).toThrow('0000000000000001.log')
  expect(() => requireExtent('/log', known, log, 2)).not.toThrow()
})

test('a segment of another log is not accepted', () => {
  const log = logOf([1, 2, 3], announcingWriter)
  expect(() => requireExtent('/log', { ...known, salt: 9 }, log, 0)).toThrow('was replaced')
})
