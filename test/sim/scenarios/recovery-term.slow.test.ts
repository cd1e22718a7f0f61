import { expect, test } from 'vitest'
import { recoveryTerm } from '../../../src/consensus/driver/index.js'
import { restoreDataDirectory } from '../../../src/extras/backup/restore/restore.js'
import { SimulatedCluster } from '../simulated-cluster.js'
import { clusterFlags, configurationOf } from '../world/machine.js'
import { put } from './requests.js'

const names = ['a', 'b', 'c']
const path = '/snapshot.db'

async function save(cluster: SimulatedCluster): Promise<Buffer> {
  const chunks: Buffer[] = []
  for await (const { blob } of cluster.store('a').snapshot({})) chunks.push(Buffer.from(blob))
  return Buffer.concat(chunks)
}

async function restore(cluster: SimulatedCluster, name: string, snapshot: Buffer): Promise<void> {
  await cluster.advance(10_000)
  const machine = cluster.machine(name)
  machine.disk.restore(path, new Map([[path, snapshot]]))
  const configuration = configurationOf(clusterFlags(name, names))
  const options = { path, configuration, raisedBy: 0, onRestored: () => {} }
  await cluster.complete(
    machine.runCommand((environment) => restoreDataDirectory({ ...options, environment })),
  )
  cluster.launch(name)
}

test('the term rises when members restore one file twice, and when an old volume is forced', async () => {
  const cluster = await SimulatedCluster.start({ names })
  await put(cluster, 'a', 'key', 'saved')
  const snapshot = await cluster.complete(save(cluster))
  const { disk } = cluster.machine('a')
  let before = cluster.store('a').header()
  const expectHigherTerm = async (name: string) => {
    await put(cluster, name, 'key', 'new')
    const header = cluster.store(name).header()
    expect(header.clusterId).toBe(before.clusterId)
    expect(header.raftTerm).toBeGreaterThan(before.raftTerm)
    before = header
  }
  for (let round = 0; round < 2; round++) {
    for (const name of names) cluster.wipeDisk(name)
    // The last member has a higher term than the leader that the others have elected by then.
    for (const name of names) await restore(cluster, name, snapshot)
    await cluster.converged()
    await expectHigherTerm('c')
  }
  for (const name of names) cluster.wipeDisk(name)
  await cluster.advance(10_000)
  cluster.machine('a').disk = disk
  await cluster.start('a', ['--force-new-cluster'])
  await expectHigherTerm('a')
})

test.for([1970, 2030, 9999])('a clock in %i gives a higher term that fits in 31 bits', (year) => {
  for (const known of [1, 2_000_000_000]) {
    const term = recoveryTerm(known, Date.UTC(year, 0))
    expect(term).toBeGreaterThan(known)
    expect(term).toBeLessThan(2 ** 31)
  }
})
