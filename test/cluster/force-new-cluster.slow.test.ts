import { expect, test } from 'vitest'
import { ClusterService } from '../../src/api/grpc/generated/services.js'
import { ClusterProcesses, clusterFlags, type MemberSpec } from '../support/cluster-processes.js'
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
    using clients = new ClusterClients(cluster.specs)
    const leader = await clients.agreedLeader(cluster.specs)
    for (const key of ['a', 'b'])
      expect(await clients.put(leader, key, key)).toHaveProperty('response')
    const [left, other] = cluster.specs.filter((spec) => spec !== leader) as [
      MemberSpec,
      MemberSpec,
    ]
    expect(await clients.read(left, 'b')).toBe('b')
    for (const spec of cluster.running) await cluster.kill(spec)

    await cluster.start(left, {
      flags: [...clusterFlags(left, cluster.specs), '--force-new-cluster'],
    })
    expect(await clients.put(left, 'c', 'c')).toHaveProperty('response')
    await cluster.kill(left)
    await cluster.start(left)
    for (const key of ['a', 'b', 'c']) expect(await clients.read(left, key)).toBe(key)
    expect(await namesOfMembers(left)).toEqual([left.name])
    await expect(cluster.start(other)).rejects.toThrow('was removed from the cluster')
  },
)

async function namesOfMembers({ endpoint }: MemberSpec): Promise<readonly string[]> {
  const client = new RawClient(endpoint)
  try {
    const answer = await client.unary(ClusterService.memberList, { linearizable: true })
    if ('failure' in answer) throw new Error(answer.failure.message)
    return answer.response.members.map(({ name }) => name)
  } finally {
    client.close()
  }
}
