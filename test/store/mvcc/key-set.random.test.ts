import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { KeySet } from '../../../src/store/mvcc/key-set.js'
import { cases } from '../../support/effort.js'

const letters = 'abcdefgh'
const place = fc.integer({ min: 0, max: letters.length - 1 })
const range = fc
  .tuple(place, fc.option(fc.integer({ min: 1, max: letters.length })))
  .map(([start, length]) => ({
    start: letters[start] as string,
    end: length === null ? undefined : letters[start + length],
  }))

const isIn = ({ start, end }: { start: string; end: string | undefined }, key: string) =>
  start <= key && (end === undefined || key < end)

test('a set covers a range if it contains all of its keys', async () => {
  await fc.assert(
    fc.property(fc.array(range, { maxLength: 6 }), range, (ranges, asked) => {
      // Only an unbounded range includes keys after the last letter.
      const keys = [...letters, 'z'].filter((key) => isIn(asked, key))
      const hasAll = keys.every((key) => ranges.some((each) => isIn(each, key)))
      expect(new KeySet(ranges).covers(asked)).toBe(hasAll)
    }),
    { numRuns: cases(2000) },
  )
})

test('a reversed range is covered if its start is', () => {
  const set = new KeySet([{ start: 'a', end: 'b' }])
  expect(set.covers({ start: 'ab', end: 'aa' })).toBe(true)
  expect(set.covers({ start: 'b', end: 'a' })).toBe(false)
})

test('a set overlaps a range if it has any of its keys', async () => {
  await fc.assert(
    fc.property(fc.array(range, { maxLength: 3 }), range, (ranges, asked) => {
      const keys = [...letters].filter((key) => isIn(asked, key))
      const hasAny = keys.some((key) => ranges.some((each) => isIn(each, key)))
      expect(new KeySet(ranges).overlaps(asked)).toBe(hasAny)
    }),
    { numRuns: cases(2000) },
  )
})
