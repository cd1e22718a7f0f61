import { expect, test } from 'vitest'
import { ClusterProcesses } from '../support/cluster-processes.js'
import { temporaryFolder } from '../support/temporary-folder.js'
import { ClusterClients } from './cluster-clients.js'

const electionTimeoutMs = 1000

test('three members agree on one leader, and elect another when it is lost', {
  timeout: 60_000,
}, async () => {
  await using folder = await temporaryFolder('election')
  const flags = ['--wait-cluster-ready-timeout', '1s']
  const options = { engine: 'memory', folder: folder.path, flags } as const
  await using cluster = await ClusterProcesses.start(options)
  using clients = new ClusterClients(cluster.specs)
  const leader = await clients.agreedLeader(cluster.specs, electionTimeoutMs)
  const { term } = await clients.leadership(leader)
  await cluster.kill(leader)
  const killedMs = performance.now()
  const successor = await clients.agreedLeader(cluster.running)
  const tookMs = performance.now() - killedMs
  expect(successor).not.toBe(leader)
  const elections = (await clients.leadership(successor)).term - term
  expect(elections).toBeGreaterThan(0)
  // Votes may be split. Each election starts within two election timeouts, and the last one
  // completes within one more.
  expect(tookMs).toBeLessThan((2 * elections + 1) * electionTimeoutMs)
})
