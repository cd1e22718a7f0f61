import { expect, test } from 'vitest'
import { formatScenario, shrink } from '../run/exploration.js'
import { runRecoverySeed } from './explore.js'
import { recoveryBugs } from './planted-bugs.js'
import { regressions } from './regressions.js'
import { removalBugs } from './removed-machines.js'
import { parseScenario } from './scenario.js'

const scenarios = new Set([
  '3 backup auto: blackout, wipe bc, race',
  '1 backup auto: wipe a, start a, interrupt a cluster 37, old-disk a',
  '1 backup auto: old-disk a, blackout, prepare a local, backup-down, race',
  '1 backup: wait, boot-copy a, blackout, recover a any',
  '1 backup: recover a local, recover a any, boot-copy a',
  '1 backup: recover a local, recover a any, boot-copy a, move-backup',
  '1 backup: kill a, recover a to, kill a, backup-old, wipe a, recover a backup',
  '1 backup: wipe a, recover a any, wipe a, move a, start a, recover a local',
  '3 users: restrict, blackout, recover a local, move b',
  '3 backup users owners: kill c, restrict, wait, blackout, old-access c local',
  '3: partition b, blackout, old-disk a, heal, start ab, start c',
  '1 backup: wait, blackout, old-disk a, start a',
  '3 backup: wait, blackout, old-disk a, old-disk b, start ab',
  '3: partition b, kill a, wait, blackout, old-disk a, heal, start ab, start c',
  '3 backup: backup-down, blackout, start ac, blackout, old-disk a, backup-up, start ab, wait, wait, wait, blackout, recover c any',
  '3: blackout, start ac, blackout, start ac, blackout, start ac, blackout, old-disk a, start ab, wait, blackout, start abc',
  '1 backup auto: wipe a, start a, old-disk a, move a, recover a local',
  '1 backup auto: grow, grow, shrink a, lose-all',
  '3 backup topics: shrink b, grow, kill c, blackout, force c',
  '3 backup auto topics: restore-archive, replace-volumes',
  '3 backup auto topics: snapshot, restore-file, wipe ab',
  '3 backup: blackout, recover a local, shrink b',
  '1 auto: grow, grow, old-disk a, start a',
  '3: fill b, shrink a, grow',
  '1 backup topics: revert-appends a 2',
  '3 backup topics: revert-all-appends 1',
  '3 backup: drill-on-retired a',
  '5 backup auto: shrink c, blackout, recover a local',
  ...[...recoveryBugs, ...removalBugs].map(({ steps }) => steps),
])

test.for([...scenarios])('the rules hold for %s', async (steps) => {
  expect((await runRecoverySeed(1, { steps })).failure).toBeUndefined()
})

test.for(regressions)('no longer finds that $fault (seed $seed)', async ({ seed, steps }) => {
  expect((await runRecoverySeed(seed, { steps })).failure).toBeUndefined()
})

test.for(Array.from({ length: 10 }, (_, at) => at + 1))('seed %i passes', async (seed) => {
  const { failure } = await runRecoverySeed(seed)
  expect(failure, `npm run sim -- --recovery --seed ${seed} --shrink`).toBeUndefined()
})

test('a failure shrinks to the steps that it needs', async () => {
  using _bug = recoveryBugs.find(({ violation }) => violation.startsWith('rule 5')).inject()
  const steps = '3: heal, blackout, recover a local'
  const { failure } = await runRecoverySeed(1, { steps, shrink: true })
  expect(failure).toContain("shrunk: --seed 1 --steps '3: blackout, recover a local'")
})

test('shrinking removes a step that only a removed step needed', async () => {
  const least = await shrink(
    parseScenario('3 backup: partition a, heal, race'),
    async ({ steps }) =>
      steps.includes('race') && (steps.includes('heal') || !steps.includes('partition a')),
  )
  expect(formatScenario(least)).toBe('3 backup: race')
})
