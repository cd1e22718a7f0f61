import { expect, test } from 'vitest'
import { newIdentity } from '../../../src/client/rollout/reporter.js'

test('an identity tells a live sibling on its host from a killed predecessor', () => {
  const { isRunning } = newIdentity()
  // No system has process IDs that high.
  expect([isRunning(process.ppid), isRunning(2 ** 31 - 1)]).toEqual([true, false])
})
