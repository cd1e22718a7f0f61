import { readdir } from 'node:fs/promises'
import { expect, test } from 'vitest'
import { AdminService } from '../../src/api/grpc/generated/services.js'
import { ClusterProcesses, type MemberSpec } from '../support/cluster-processes.js'
import { temporaryFolder } from '../support/temporary-folder.js'
import { waitFor } from '../support/wait-for.js'
import { ClusterClients } from './cluster-clients.js'

test('a follower writes the backups, another member takes over when it is killed, and the leader reports their age', async () => {
  await using folder = await temporaryFolder('backups')
  const directory = `${folder.path}/backups`
  const flags = ['--backup-directory', directory, '--backup-every', '1s']
  await using cluster = await ClusterProcesses.start({
    engine: 'memory',
    folder: folder.path,
    flags,
  })
  using clients = new ClusterClients(cluster.specs)
  const leader = await clients.agreedLeader(cluster.specs)
  const savedBy = (spec: MemberSpec) =>
    cluster.member(spec).process.output.split('saved backup').length
  const nextWriter = async (candidates: readonly MemberSpec[]) => {
    const before = candidates.map(savedBy)
    const writer = () => candidates.find((spec, at) => savedBy(spec) !== before[at])
    await waitFor('a member saves a backup', () => writer() !== undefined)
    return writer() as MemberSpec
  }
  await cluster.kill(await nextWriter(cluster.running.filter((spec) => spec !== leader)))
  // On a busy machine, the two remaining members may have swapped roles.
  await nextWriter(cluster.running)
  expect((await readdir(directory)).length).toBeGreaterThan(1)
  await waitFor('both running members report the backup age', async () => {
    const { members } = await clients.of(leader).call(AdminService.getClusterStatus, {})
    return members.filter(({ backups }) => backups && backups.ageSeconds >= 0).length === 2
  })
})
