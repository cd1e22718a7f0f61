import { rm } from 'node:fs/promises'
import { expect, test } from 'vitest'
import { ClusterService } from '../../src/api/grpc/generated/services.js'
import { ClusterProcesses, clusterFlags } from '../support/cluster-processes.js'
import { RawClient } from '../support/raw-client.js'
import { temporaryFolder } from '../support/temporary-folder.js'
import { waitFor } from '../support/wait-for.js'
import { ClusterClients } from './cluster-clients.js'

test('a member with a wiped disk rejoins as its own replacement', { timeout: 90_000 }, async () => {
  await using folder = await temporaryFolder('replacing')
  await using cluster = await ClusterProcesses.start({ engine: 'level', folder: folder.path })
  using clients = new ClusterClients(cluster.specs)
  const leader = await clients.agreedLeader(cluster.specs)
  expect(await clients.put(leader, 'k', 'v')).toHaveProperty('response')
  await cluster.kill(leader)
  await rm(leader.dataDirectory, { recursive: true })

  const flags = [...clusterFlags(leader, cluster.specs), '--replace', leader.name]
  await cluster.start(leader, { flags })
  const client = new RawClient(leader.endpoint)
  try {
    await waitFor('the member is a voter and its old ID is removed', async () => {
      // A learner does not serve this request.
      const answer = await client.unary(ClusterService.memberList, { linearizable: false })
      return 'response' in answer && answer.response.members.length === 3
    })
    expect(await clients.read(leader, 'k')).toBe('v')
    // The member has data now, so the flag has no effect.
    await cluster.kill(leader)
    await cluster.start(leader, { flags })
    expect(await clients.read(leader, 'k')).toBe('v')
  } finally {
    client.close()
  }
})
