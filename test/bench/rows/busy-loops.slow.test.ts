import { readFile } from 'node:fs/promises'
import { expect, test } from 'vitest'
import { waitFor } from '../../support/wait-for.js'
import { besideBusyLoops } from './busy-loops.js'

test.each([
  ['inherited', 0],
  ['shared', 1],
  ['separate', 3],
] as const)('three %s busy loops add %i groups, and exit afterwards', async (groups, added) => {
  const loops = await besideBusyLoops({ count: 3, groups }, async (pids) => {
    expect(new Set(await Promise.all([process.pid, ...pids].map(sidOf))).size).toBe(1 + added)
    return pids
  })
  expect(loops).toHaveLength(3)
  for (const pid of loops) await waitFor('the loop exits', async () => !(await sidOf(pid)))
})

/** Returns the ID that setsid changes, or undefined if the process has exited. */
async function sidOf(pid: number): Promise<string | undefined> {
  const stat = await readFile(`/proc/${pid}/stat`, 'latin1').catch(() => '')
  return /\) [^ZX] \d+ \d+ (\d+)/.exec(stat)?.[1]
}
