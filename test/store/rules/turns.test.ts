import { expect, test } from 'vitest'
import { Turns } from '../../../src/store/rules/turns.js'
import { FakeClock } from '../../support/fake-clock.js'

/** The times and members of attempts on `a`. A negative member had a conflict. */
type Attempts = readonly (readonly [atMs: number, member: number])[]

test.each<[string, Attempts, number]>([
  ['nobody', [[0, 2]], 0],
  [
    'itself',
    [
      [0, -1],
      [0, -2],
    ],
    0,
  ],
  [
    'a member until its next write',
    [
      [0, -2],
      [0, -1],
      [30, 2],
    ],
    30,
  ],
  [
    '500 ms for each member that has given up',
    [
      [0, -2],
      [0, -3],
    ],
    1000,
  ],
  [
    '500 ms for a member that keeps losing',
    [
      [0, -2],
      [400, -2],
      [800, -2],
    ],
    500,
  ],
])('member 1 waits for %s', async (_name, attempts, expectedMs) => {
  const clock = new FakeClock()
  const turns = new Turns(clock, 1n)
  for (const [atMs, member] of attempts) {
    const attempt = { memberId: BigInt(Math.abs(member)), prefixes: ['a'], isConflict: member < 0 }
    if (atMs === 0) turns.record(attempt)
    else clock.schedule(atMs, () => turns.record(attempt))
  }
  await turns.wait(['b'], undefined)
  const endMs = turns.wait(['a'], undefined).then(() => clock.nowMs())
  await clock.advance(0)
  await clock.advance(5000)
  expect(await endMs).toBe(expectedMs)
})
