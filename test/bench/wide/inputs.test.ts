import { expect, test } from 'vitest'
import { chunks, drawEntries, keysOf, moved } from './inputs.js'

test('the seed alone decides the entries', () => {
  expect(drawEntries(1, 'a/', 50)).toEqual(drawEntries(1, 'a/', 50))
  expect(drawEntries(1, 'a/', 50)).not.toEqual(drawEntries(2, 'a/', 50))
  expect(moved(drawEntries(1, 'a/', 50), 'a/', 'b/')).toEqual(drawEntries(1, 'b/', 50))
})

test('keys are distinct, unordered and one folder deep', () => {
  const keys = keysOf(drawEntries(3, 'a/', 1000))
  expect(new Set(keys).size).toBe(1000)
  expect(keys).not.toEqual(keys.toSorted())
  expect(keys.filter((key) => !/^a\/[a-z]+\/[a-z]+\d+$/.test(key))).toEqual([])
})

test('the last chunk holds the rest', () => {
  expect(chunks([1, 2, 3], 2)).toEqual([[1, 2], [3]])
})
