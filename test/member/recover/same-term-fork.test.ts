import { expect, test } from 'vitest'
import { extentAt, logContains } from '../../../src/member/ancestry/infer.js'

const terms = [
  { index: 1, term: 1 },
  { index: 15, term: 2 },
]
const endingAt = (index: number, timeMs: number) => ({
  ...extentAt(1n, { index, term: 2, revision: index - 8, timeMs }),
  terms,
})
/** Its stored commit index is two writes behind. */
const stopped = { ...endingAt(17, 5900), committed: endingAt(15, 1500).end }

test.each([
  [17, 5900, true],
  [18, 6000, true],
  [17, 3300, false],
  [18, 3400, false],
])('a log that ends at entry %i and time %i has the same writes: %s', (index, timeMs, expected) => {
  expect(logContains(endingAt(index, timeMs), stopped)).toBe(expected)
})
