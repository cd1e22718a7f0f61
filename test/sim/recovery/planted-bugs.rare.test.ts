import { expect, test } from 'vitest'
import { runRecoverySeed } from './explore.js'
import { recoveryBugs } from './planted-bugs.js'

// explorer.slow.test.ts runs the same steps without the bugs.
test.for(recoveryBugs)('the explorer finds that $name', async ({ steps, violation, inject }) => {
  using _bug = inject()
  const { kinds, failure } = await runRecoverySeed(1, { steps })
  expect(kinds, failure).toContain(violation)
})
