import { expect, test } from 'vitest'
import { runRolloutSeed } from './explore.js'
import { rolloutBugs } from './planted-bugs.js'

test.for(rolloutBugs)('the explorer finds that $name', async ({ steps, violation, inject }) => {
  expect((await runRolloutSeed(1, { steps })).failure).toBeUndefined()
  using _bug = inject()
  expect((await runRolloutSeed(1, { steps })).failure).toContain(violation)
})
