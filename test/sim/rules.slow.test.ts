import { expect, test } from 'vitest'
import { findPlantedBug } from './planted-bugs/find-planted-bug.js'
import { staleApproval } from './planted-bugs/rule-bugs.js'
import { runSeed } from './run/run-seed.js'

/** Members restart often, and catch up from snapshots. */
const scenario = {
  prefixRules: true,
  faults: ['crash', 'power-loss', 'isolate'] as const,
  faultIntervalMs: 2500,
  catchUpEntries: 4,
  catchUpBytes: 0,
}

test('no revision breaks a schema, and no write a quota, under faults', async () => {
  const seen = {
    validated: 0,
    invalid: 0,
    conflicts: 0,
    withinQuota: 0,
    overQuota: 0,
    snapshots: 0,
  }
  for (const seed of [11, 12, 13]) {
    const options = { members: 3, twice: seed === 11, scenario }
    const { failure, counts } = await runSeed(seed, options)
    expect(failure, `seed ${seed}`).toBeUndefined()
    for (const name of Object.keys(seen)) seen[name] += counts[name]
  }
  // An idle cluster would satisfy both invariants trivially.
  for (const [name, count] of Object.entries(seen)) expect(count, name).toBeGreaterThan(0)
})

test('the simulator finds a planted race between two writes that are each valid', async () => {
  // The first seed finds it today. The others allow for changes in timing.
  const seeds = Array.from({ length: 40 }, (_, at) => 7 + at)
  const { failure } = await findPlantedBug(staleApproval, seeds)
  expect(failure).toMatch(/^entry \d+ leaves ks\/\S* invalid/)
})
