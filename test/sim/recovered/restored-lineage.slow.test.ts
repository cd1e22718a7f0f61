// A machine returns with a disk from before a restore, to a partition that has a lineage.

import { expect, test } from 'vitest'
import { newestSnapshot, runFileRestore } from '../archive/restore-command.js'
import { backupFlags, settleMs } from './site.js'
import { TopicSite } from './topic-site.js'

/** Returns a site that has been recovered, and c's disk from before. */
async function recoveredSite(flags: string[]) {
  const site = await TopicSite.open({ flags, replicas: 3 })
  await site.append('one')
  await site.cluster.advance(settleMs)
  site.killAll()
  const oldDisk = site.cluster.copyOf(site.cluster.machine('c').disk)
  await site.bringBack('abc')
  await site.cluster.advance(settleMs)
  await site.expectRecords('one')
  const joinLosses = async () => {
    await site.cluster.advance(settleMs)
    site.cluster.kill('c')
    site.cluster.machine('c').disk = oldDisk
    const plan = await site.recover('c', { from: 'cluster', isDryRun: true })
    expect(plan.action, plan.reason).toBe('join')
    return plan.givesUp.join()
  }
  return { site, joinLosses }
}

test.for([
  { id: 'another', flags: ['--initial-cluster-token=restored'], wasRestored: true },
  { id: 'the same', flags: [], wasRestored: false },
])(
  'a join names the records that a snapshot restore with $id cluster ID left out',
  async ({ flags, wasRestored }) => {
    const { site, joinLosses } = await recoveredSite([...backupFlags, '--backup-every=3s'])
    const { cluster } = site
    if (wasRestored) await site.loseAll()
    await cluster.advance(settleMs)
    const snapshot = newestSnapshot(cluster.bucket)
    site.killAll()
    cluster.bucket.isUnreachable = () => true
    for (const name of site.names) {
      cluster.wipeDisk(name)
      const own = [...cluster.flagsOf(name), ...flags]
      await cluster.complete(runFileRestore(cluster.machine(name), own, snapshot))
    }
    site.launch(...site.names)
    await cluster.converged()
    expect(await joinLosses()).toContain('the records that only the local data has in orders/0-2')
  },
)

test('a join names no records that an automatic restore has kept', async () => {
  const site = await TopicSite.open({ flags: backupFlags })
  const { cluster } = site
  await site.append('one')
  await cluster.advance(settleMs)
  site.killAll()
  const oldDisk = cluster.copyOf(cluster.machine('c').disk)
  await site.loseAll()
  await cluster.advance(settleMs)
  await site.expectRecords('one')
  cluster.kill('c')
  cluster.machine('c').disk = oldDisk
  const plan = await site.recover('c', { from: 'cluster', isDryRun: true })
  expect(plan.action, plan.reason).toBe('join')
  expect(plan.givesUp.join()).not.toContain('records')
})

test('a join names no records that a recovery has kept', async () => {
  const { joinLosses } = await recoveredSite([])
  expect(await joinLosses()).not.toContain('records')
})
