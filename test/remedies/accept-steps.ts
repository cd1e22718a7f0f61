// Follows the printed `accept` commands, on a simulated cluster.

import { expect } from 'vitest'
import { acceptMissingArchive } from '../../src/extras/backup/archive-memory.js'
import { chooseRunningTimeline } from '../../src/extras/backup/choose-timeline.js'
import { deleteTimeline, planDeletion } from '../../src/extras/backup/delete-timeline.js'
import { planForgetting } from '../../src/extras/recovery/fence/forget-rehearsal.js'
import { locationOf } from '../../src/member/data-directory/location.js'
import { Markers } from '../../src/member/data-directory/markers.js'
import type { SimulatedCluster } from '../sim/simulated-cluster.js'
import { bucketUrl } from '../sim/world/bucket.js'
import { configurationOf, dataDirectory } from '../sim/world/machine.js'
import type { Remedy } from './printed.js'

/** A simulated machine runs one process, so the command gets a machine of its own. */
export function acceptNotCurrent(cluster: SimulatedCluster, remedy: Remedy) {
  expect(remedy.command('accept')).toMatch(/^accept backup-not-current --/)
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

/** Runs a printed command that changes a member's files. For a running member, it gets a copy of them. */
export function acceptOn(cluster: SimulatedCluster, name: string, remedy: Remedy) {
  const [, problem, ...words] = remedy.command('accept').split(' ')
  const configuration = configurationOf(words.includes('FILE') ? cluster.flagsOf(name) : words)
  const machine = cluster.machine(cluster.machine(name).process === undefined ? name : 'z')
  if (machine.name !== name)
    machine.disk.restore(dataDirectory, cluster.machine(name).disk.copy(dataDirectory))
  const running = machine.runCommand(async ({ disk, openBackupTarget }) => {
    if (problem !== 'recovery-ignored')
      return new Markers(disk.fileSystem, configuration.dataDirectory).accept(problem as never)
    const { backups } = configuration
    const target = backups && (await openBackupTarget(backups.directory, {}))
    await (await planForgetting(locationOf(configuration, disk), target)).run()
  })
  return cluster.complete(running)
}

/** Runs `snapshot delete`. */
export function deleteOldTimeline(cluster: SimulatedCluster, id: string, options = {}) {
  const running = cluster.machine('y').runCommand(async ({ disk, openBackupTarget }) => {
    const target = await openBackupTarget(bucketUrl, { files: disk.fileSystem, ...options })
    await deleteTimeline(target, await planDeletion(target, id))
  })
  return cluster.complete(running)
}
