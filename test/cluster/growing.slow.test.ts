import { expect, test } from 'vitest'
import {
  ClusterService,
  KvService,
  MaintenanceService,
} from '../../src/api/grpc/generated/services.js'
import { MemberAddRequest, PutRequest, RangeRequest } from '../../src/wire/index.js'
import { allocateMemberSpecs, clusterFlags, type MemberSpec } from '../support/cluster-processes.js'
import { type ServerProcess, startMember } from '../support/member-process.js'
import { RawClient } from '../support/raw-client.js'
import { temporaryFolder } from '../support/temporary-folder.js'
import { waitFor } from '../support/wait-for.js'

const key = Buffer.from('k')

/** Starts a member with `specs` as its initial cluster. */
function start(spec: MemberSpec, specs: readonly MemberSpec[], state: 'new' | 'existing') {
  return startMember({
    ...{ engine: 'level', name: spec.name, dataDirectory: spec.dataDirectory },
    port: Number(spec.endpoint.split(':')[1]),
    flags: [...clusterFlags(spec, specs), '--initial-cluster-state', state],
  })
}

function add(client: RawClient, { peerUrl }: MemberSpec, isLearner: boolean) {
  const request = MemberAddRequest.create({ peerUrls: [peerUrl], isLearner })
  return client.call(ClusterService.memberAdd, request)
}

test('a cluster grows from one member to three, and survives removal of the first', async () => {
  await using folder = await temporaryFolder('growing')
  const specs = await allocateMemberSpecs(folder.path)
  const [one, two, three] = specs as [MemberSpec, MemberSpec, MemberSpec]
  const members: ServerProcess[] = [await start(one, [one], 'new')]
  const clients = specs.map(({ endpoint }) => new RawClient(endpoint))
  const [first, second, third] = clients as [RawClient, RawClient, RawClient]
  try {
    await first.call(KvService.put, PutRequest.create({ key, value: Buffer.from('1') }))
    const { member: learner } = await add(first, two, true)
    members.push(await start(two, [one, two], 'existing'))
    await waitFor('the learner has caught up', async () => {
      const promoted = await first.unary(ClusterService.memberPromote, { id: learner?.id ?? 0n })
      return 'response' in promoted
    })
    await waitFor('the learner has applied its promotion', async () => {
      return !(await second.call(MaintenanceService.status, {})).isLearner
    })
    await add(second, three, false)
    members.push(await start(three, specs, 'existing'))
    const range = await third.call(KvService.range, RangeRequest.create({ key }))
    expect(range.kvs[0]?.value.toString()).toBe('1')

    const { members: all, header } = await first.call(ClusterService.memberList, {
      linearizable: true,
    })
    expect(all.map(({ name }) => name).sort()).toEqual(specs.map(({ name }) => name))
    await first.call(ClusterService.memberRemove, { id: header?.memberId ?? 0n })
    const ended = await members[0]?.process.ended
    expect(ended?.code).toBe(1)
    expect(members[0]?.process.output).toContain('was removed from the cluster')
    await second.call(KvService.put, PutRequest.create({ key, value: Buffer.from('2') }))
    await expect(start(one, [one], 'new')).rejects.toThrow('was removed from the cluster')
  } finally {
    for (const client of clients) client.close()
    for (const member of members) await member[Symbol.asyncDispose]()
  }
})
