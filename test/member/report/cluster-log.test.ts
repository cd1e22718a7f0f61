import { expect, test } from 'vitest'
import { toHexId } from '../../../src/base/ids.js'
import { freePort } from '../../../src/embed/testing/free-ports.js'
import { ClusterLog } from '../../../src/member/report/cluster-log.js'
import { electionTimeoutMs, StoreCluster } from '../../store/store-cluster.js'
import { type Line, recordingLogger } from '../../support/recording-logger.js'
import { serveMember } from '../../support/served-member.js'

test('logs added, updated and removed members', async () => {
  await using served = await serveMember(
    '--listen-client-urls',
    'http://127.0.0.1:0',
    '--listen-peer-urls',
    `http://127.0.0.1:${await freePort()}`,
  )
  const { cluster } = served.member.store
  const [first, second] = [['http://127.0.0.1:1'], ['http://127.0.0.1:2']]
  const id = (await cluster.addMember({ peerUrls: first, isLearner: true })).member?.id ?? 0n
  await cluster.updateMember({ id, peerUrls: second })
  await cluster.removeMember({ id })
  const memberId = toHexId(id)
  expect(served.lines.filter(({ fields }) => fields?.peerUrls)).toMatchObject([
    { message: 'added member', fields: { memberId, peerUrls: first, isLearner: true } },
    { message: 'updated member', fields: { memberId, peerUrls: second } },
    { message: 'removed member', fields: { memberId } },
  ])
})

test('leader and follower log each step of a replacement', async () => {
  const lines = new Map<bigint, Line[]>([1n, 2n].map((id) => [id, []]))
  const staticMembers = [{ id: 3n, name: 'c', peerUrls: [] }]
  await using cluster = await StoreCluster.start((id) => {
    const log = new ClusterLog(recordingLogger(lines.get(id) ?? []))
    return { staticMembers, onMembers: (members) => log.members(members) }
  })
  await cluster.wait(cluster.store(3n).close())
  cluster.stores.delete(3n)
  const leader = await cluster.leader([1n, 2n])
  await cluster.clock.advance(3 * electionTimeoutMs)
  const peerUrls = ['http://d:2380']
  const id = (await cluster.wait(leader.cluster.replaceMember('c', peerUrls))).member?.id ?? 0n
  await cluster.open(id)
  await cluster.wait(cluster.store(id).publish({ id, name: 'd', peerUrls, clientUrls: [] }))
  await cluster.clock.until(() => cluster.all().every((store) => store.status.wasRemoved(3n)))
  const replaced = { replacedId: toHexId(3n), replacedName: 'c' }
  for (const logged of lines.values()) {
    expect(logged).toMatchObject([
      {
        message: 'added member to replace another',
        fields: { memberId: toHexId(id), ...replaced },
      },
      { message: 'promoted member', fields: { name: 'd' } },
      { message: 'removed member', fields: { name: 'c' } },
    ])
  }
})
