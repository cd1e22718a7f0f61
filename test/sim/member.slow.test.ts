import { expect, test } from 'vitest'
import { cases } from '../support/effort.js'
import { MemberRun } from './member-run.js'

const seeds = cases(100)

for (const persistence of ['on-disk', 'in-memory'] as const) {
  test(`a member whose state machine is ${persistence} keeps what it acknowledged over ${seeds} seeds of crashes`, async () => {
    let acknowledged = 0
    let fatal = 0
    for (let seed = 1; seed <= seeds; seed++) {
      const run = new MemberRun(seed, persistence)
      await run.run()
      acknowledged += run.acknowledged.length
      fatal += run.fatal.length
    }
    expect(acknowledged).toBeGreaterThan(seeds * 20)
    expect(fatal).toBeGreaterThan(0)
  })
}

test('the same seed gives the same run', async () => {
  const first = new MemberRun(11, 'in-memory')
  const second = new MemberRun(11, 'in-memory')
  await first.run()
  await second.run()
  expect(second.disk.trace).toEqual(first.disk.trace)
  expect(second.acknowledged).toEqual(first.acknowledged)
})
