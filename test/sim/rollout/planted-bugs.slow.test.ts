import { expect, test } from 'vitest'
import { runRolloutSeed } from './explore.js'
import { type RolloutBug, rolloutBugs } from './planted-bugs.js'

async function seedThatFinds({ seed: first, violation, inject }: RolloutBug) {
  using _bug = inject()
  for (let seed = first; seed < first + 200; seed++)
    if ((await runRolloutSeed(seed)).kinds.includes(violation)) return seed
}

test.for(rolloutBugs)('a seed finds that $name', async (bug) => {
  const seed = await seedThatFinds(bug)
  expect(seed).toBeDefined()
  expect((await runRolloutSeed(seed)).failure).toBeUndefined()
})
