import { expect, test } from 'vitest'
import { RecentRevisions } from '../../../../src/store/mvcc/key-index/recent-revisions.js'

test('tracks single-change revisions since the last gap', () => {
  const recent = new RecentRevisions()
  for (const main of [2, 4, 5]) recent.add(main, 0)
  recent.add(5, 1)
  recent.add(6, 0)
  expect([2, 3, 4, 5, 6, 7].filter((main) => recent.hasSingleChange(main))).toEqual([4, 6])
})

test('does not mistake an old revision for the one that reuses its bit', () => {
  const recent = new RecentRevisions()
  recent.add(2, 0)
  recent.add(2, 1)
  for (let main = 3; main <= 2 + 2 ** 20; main++) recent.add(main, 0)
  expect([2, 3].map((main) => recent.hasSingleChange(main))).toEqual([false, true])
})
