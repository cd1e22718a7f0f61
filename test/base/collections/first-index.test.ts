import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { firstIndex } from '../../../src/base/collections/collections.js'

test('returns the lower bound in a sorted list, or its length', async () => {
  const item = fc.integer({ min: 0, max: 20 })
  await fc.assert(
    fc.property(fc.array(item), item, (items, bound) => {
      const sorted = items.sort((left, right) => left - right)
      const found = sorted.findIndex((each) => each >= bound)
      const holds = (at: number) => (sorted[at] as number) >= bound
      expect(firstIndex(sorted.length, holds)).toBe(found < 0 ? sorted.length : found)
    }),
  )
})
