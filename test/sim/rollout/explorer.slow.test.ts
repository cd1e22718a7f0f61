import { expect, test } from 'vitest'
import { runRolloutSeed } from './explore.js'

/** Faults that few seeds draw. Some need the timing of their seed. */
const scenarios = [
  [1, '1 ready brief: set y crash, scale 10'],
  [1, '2 ready brief uncached: set a crash, sleep 8, compact, replace 0, kill 0'],
  [1, '3 ready brief: set a late, sleep 40, set a good'],
  [1, '4 ready brief: lease 5, sleep 3, lease 20, rewrite, compact, kill last'],
  [1, '5 ready brief etcd restricted: set a good, guard, sleep 3, outage 35, cut oldest 70'],
  [1, '3 ready brief schema node: prepare, sleep 3, migrate'],
  [1, '2 ready brief: set a crash, sleep 5, promote, sleep 20, set a good, sleep 20, crash last'],
  [1, '4 needy slow: database 100, set a good, guard'],
  [1, '4 ready brief schema: set a invalid, sleep 5, promote, sleep 5, reset'],
  [1, '4 ready: rotate 200, sleep 5, set a good, wait'],
  [1, '4 ready: rotate 200, sleep 5, set a crash, wait, sleep 50, term oldest'],
  [1, '4 ready uncached: rotate 50, sleep 5, set a good, sleep 40, compact, scale 5'],
  [3076, '4 ready brief slow eager: set ab good, upgrade'],
] as const

test.for(scenarios)('the rules hold for seed %i with %s', async ([seed, steps]) => {
  expect((await runRolloutSeed(seed, { steps })).failure).toBeUndefined()
})

test.for(Array.from({ length: 80 }, (_, at) => at + 1))('seed %i passes', async (seed) => {
  const { failure } = await runRolloutSeed(seed)
  expect(failure, `npm run sim -- --rollout --seed ${seed} --shrink`).toBeUndefined()
})

test('a seed repeats exactly', async () => {
  const traceOf = async () => {
    const lines: string[] = []
    const steps = '4 ready eager: set a hang, sleep 3, outage 20, kill last, wait, replace 0'
    await runRolloutSeed(1, { steps, note: (line) => lines.push(line) })
    return lines
  }
  const first = await traceOf()
  expect(first.length).toBeGreaterThan(20)
  expect(await traceOf()).toEqual(first)
})
