import { expect, test } from 'vitest'
import { ClusterService } from '../../src/api/generated/services.js'
import { ClusterProcesses, clusterFlags, type Seat } from '../support/cluster-processes.js'
import { engineNames } from '../support/member-process.js'
import { RawClient } from '../support/raw-client.js'
import { temporaryFolder } from '../support/temporary-folder.js'
import { ClusterClients } from './cluster-clients.js'

test.each(engineNames)(
  'one of three members continues alone with its data: %s',
  {
    timeout: 90_000,
  },
  async (engine) => {
    await using folder = await temporaryFolder('force-new-cluster')
    await using cluster = await ClusterProcesses.start({ engine, folder: folder.path })
    using clients = new ClusterClients(cluster.seats)
    const leader = await clients.agreedLeader(cluster.seats)
    for (const key of ['a', 'b'])
      expect(await clients.put(leader, key, key)).toHaveProperty('response')
    const [left, other] = cluster.seats.filter((seat) => seat !== leader) as [Seat, Seat]
    expect(await clients.read(left, 'b')).toBe('b')
    for (const seat of cluster.running) await cluster.kill(seat)

    await cluster.start(left, {
      flags: [...clusterFlags(left, cluster.seats), '--force-new-cluster'],
    })
    expect(await clients.put(left, 'c', 'c')).toHaveProperty('response')
    await cluster.kill(left)
    await cluster.start(left)
    for (const key of ['a', 'b', 'c']) expect(await clients.read(left, key)).toBe(key)
    expect(await namesOfMembers(left)).toEqual([left.name])
    await expect(cluster.start(other)).rejects.toThrow('was removed from the cluster')
  },
)

async function namesOfMembers({ endpoint }: Seat): Promise<readonly string[]> {
  const client = new RawClient(endpoint)
  try {
    const answer = await client.unary(ClusterService.memberList, { linearizable: true })
    if ('failure' in answer) throw new Error(answer.failure.message)
    return answer.response.members.map(({ name }) => name)
  } finally {
    client.close()
  }
}
