import { expect, test } from 'vitest'
import { backupRegressions } from './backup-regressions.js'
import { runRecoverySeed } from './explore.js'

test.for([
  '3 backup auto topics: mount-late 1',
  '3 backup auto topics: mount-late 2',
  '3 backup topics: wait, backup-expire 5',
  '1 backup: wait, wait, backup-lose 10, backup-wait',
  '1 backup: wait, wait, backup-damage 2',
  '1 backup: wait, backup-rot 0',
  '3 backup loopback: twin, stranger 1, stranger 1, stranger 2',
  '1 backup: twin',
  '1 backup topics: retention 2, blackout, wipe a, recover a backup',
])('the rules hold for %s', async (steps) => {
  expect((await runRecoverySeed(1, { steps })).failure).toBeUndefined()
})

test.for(backupRegressions)('no longer finds that $fault', async ({ seed, steps }) => {
  expect((await runRecoverySeed(seed, { steps })).failure).toBeUndefined()
})
