import { expect, test } from 'vitest'
import { extentAt, logContains } from '../../../../src/extras/recovery/ancestry/infer.js'
import { TermStarts } from '../../../../src/store/index.js'
import { Command, Stamp } from '../../../../src/wire/index.js'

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

/** Term 2 has an empty entry, and then a write at each of these times. Null stands for an unread entry. */
function logOf(...times: (number | null)[]) {
  const starts = new TermStarts({ index: 1, term: 1 })
  starts.add({ index: 15, term: 2 }, Buffer.alloc(0))
  for (const [at, timeMs] of times.entries()) {
    const command = Command.encode(Command.create({ stamp: Stamp.create({ timeMs: timeMs ?? 0 }) }))
    if (timeMs !== null) starts.add({ index: 16 + at, term: 2 }, command)
  }
  return { ...endingAt(15 + times.length, times.at(-1)), terms: starts.list }
}

test.each([
  [[100, 200, 900], true],
  [[null, 200, 900], true],
  [[700, 800, 900], false],
])('a longer log with writes at %j has the writes at 100 and 200: %s', (times, expected) => {
  expect(logContains(logOf(...times), logOf(100, 200))).toBe(expected)
})
