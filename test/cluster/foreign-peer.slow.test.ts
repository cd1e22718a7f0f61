import { expect, test } from 'vitest'
import { ClusterProcesses, longElectionTimeoutFlags } from '../support/cluster-processes.js'
import { temporaryFolder } from '../support/temporary-folder.js'
import { waitFor } from '../support/wait-for.js'
import { ClusterClients } from './cluster-clients.js'

test('a member of another cluster is rejected, while the cluster keeps serving', {
  timeout: 60_000,
}, async () => {
  await using folder = await temporaryFolder('foreign')
  await using cluster = await ClusterProcesses.start({
    engine: 'memory',
    folder: folder.path,
    flags: longElectionTimeoutFlags,
  })
  using clients = new ClusterClients(cluster.specs)
  await clients.converged(cluster.specs)
  const [stranger, ...others] = cluster.specs
  for (const spec of cluster.specs) await cluster.kill(spec)
  const flagsOf = ({ peerUrl }) => [
    `--listen-peer-urls=${peerUrl}`,
    `--initial-advertise-peer-urls=${peerUrl}`,
    `--initial-cluster=${cluster.initialCluster}`,
    '--initial-cluster-token=another',
    '--wait-cluster-ready-timeout=500ms',
  ]
  for (const spec of others) {
    const dataDirectory = `${folder.path}/new-${spec.name}`
    await cluster.start(spec, { dataDirectory, flags: [...flagsOf(spec), '--confirm-first-start'] })
  }
  await clients.converged(others)

  const member = await cluster.start(stranger, { flags: flagsOf(stranger) })
  await waitFor('the rejection is logged', () =>
    member.process.output.includes('cluster ID mismatch'),
  )
  expect(await clients.read(stranger, 'key', { serializable: true })).toBeUndefined()
  expect((await clients.leadership(stranger)).leaderId).toBe(0n)

  const [one] = others
  if (one === undefined) throw new Error('no member')
  expect(await clients.put(one, 'key', 'value')).toHaveProperty('response')
  await clients.converged(others)
})
