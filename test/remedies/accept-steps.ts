// Follows the printed `accept` commands, on a simulated cluster.

import { expect } from 'vitest'
import { acceptMissingArchive } from '../../src/extras/backup/archive-memory.js'
import { chooseRunningTimeline } from '../../src/extras/backup/choose-timeline.js'
import { deleteTimeline, planDeletion } from '../../src/extras/backup/delete-timeline.js'
import type { SimulatedCluster } from '../sim/simulated-cluster.js'
import { bucketUrl } from '../sim/world/bucket.js'
import { dataDirectory } from '../sim/world/machine.js'
import type { Remedy } from './printed.js'

/** A simulated machine runs one process, so the command gets a machine of its own. */
export function acceptNotCurrent(cluster: SimulatedCluster, remedy: Remedy) {
  expect(remedy.command('accept')).toBe('accept backup-not-current --config-file FILE')
  const running = cluster
    .machine('z')
    .runCommand(async ({ openBackupTarget, clock }) =>
      chooseRunningTimeline(await openBackupTarget(bucketUrl, {}), clock),
    )
  return cluster.complete(running, 90_000)
}

export function acceptMissing({ disk }: ReturnType<SimulatedCluster['machine']>) {
  const files = {
    exists: async (path: string) => disk.has(path),
    remove: async (path: string) => void disk.erase(path),
  }
  return acceptMissingArchive(files, dataDirectory)
}

/** Runs `snapshot delete`. */
export function deleteOldTimeline(cluster: SimulatedCluster, id: string, options = {}) {
  const running = cluster.machine('y').runCommand(async ({ openBackupTarget }) => {
    const target = await openBackupTarget(bucketUrl, options)
    await deleteTimeline(target, await planDeletion(target, id))
  })
  return cluster.complete(running)
}
