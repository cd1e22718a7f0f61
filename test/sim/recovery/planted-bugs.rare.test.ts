import { expect, test } from 'vitest'
import { runRecoverySeed } from './explore.js'
import { recoveryBugs } from './planted-bugs.js'
import { removalBugs } from './removed-machines.js'

// explorer.slow.test.ts runs the same steps without the bugs.
test.for([...recoveryBugs, ...removalBugs])(
  'the explorer finds that $name',
  async ({ steps, violation, inject }) => {
    using _bug = inject()
    const { kinds, failure } = await runRecoverySeed(1, { steps })
    expect(kinds, failure).toContain(violation)
  },
)
