import { expect, test } from 'vitest'
import { withFleet } from './explore.js'
import type { Kind } from './values.js'

/** Counts the write requests, including those whose comparison fails, until the change is settled. */
function writesPerInstance(size: number, kind: Kind): Promise<number> {
  return withFleet(1, { size, features: ['ready'] }, async (fleet) => {
    const { server, ledger, pods } = fleet
    const before = server.writes
    await fleet.write({ a: kind })
    await fleet.settle()
    const { id } = kind === 'good' ? ledger.stored : ledger.changes[0]
    expect(pods.filter((pod) => pod.isServing && pod.program.run.id === id)).toHaveLength(size)
    return (server.writes - before) / size
  })
}

test.for(['good', 'crash', 'late'] as const)(
  'the writes for a %s change grow no faster than the fleet',
  async (kind) => {
    const few = await writesPerInstance(20, kind)
    expect(few).toBeGreaterThan(0)
    // A tenth is for the timing, which decides how often a report changes.
    expect(await writesPerInstance(200, kind)).toBeLessThanOrEqual(few * 1.1)
  },
)
