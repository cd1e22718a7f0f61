import { expect, test } from 'vitest'
import { MetastoreCluster } from '../../../src/embed/testing/metastore-cluster.js'
import { daysFromNow, selfSigned, writeIdentity } from '../../support/certificates.js'
import { serveMember } from '../../support/served-member.js'
import { temporaryFolder } from '../../support/temporary-folder.js'

interface Answer {
  readonly members: readonly {
    readonly member_id: string
    readonly status?: { readonly leader: string; readonly raftTerm: string }
    readonly certificates?: readonly { readonly shown_to: string; readonly valid_until: string }[]
  }[]
}

async function statusFrom(endpoint = ''): Promise<Answer> {
  const call = { method: 'POST', body: '{}' }
  const response = await fetch(`http://${endpoint}/v3/metastore/cluster/status`, call)
  return (await response.json()) as Answer
}

test('one request reports the status of all members, including unreachable ones', async () => {
  await using cluster = await MetastoreCluster.create(3)
  const leader = await cluster.leader()
  const { leaderId, nodeId } = leader.store.getRaftStatus()
  const { members } = await statusFrom(leader.endpoints[0])
  expect(members.map(({ status }) => status?.leader)).toEqual(Array(3).fill(String(leaderId)))
  const other = cluster.members.find((member) => member !== leader)
  const lostId = String(other?.store.getRaftStatus().nodeId)
  await cluster.kill(other?.name ?? '')
  const after = await statusFrom(leader.endpoints[0])
  const silent = after.members.filter(({ status }) => status === undefined)
  expect(silent.map(({ member_id }) => member_id)).toEqual([lostId])
  expect(lostId).not.toBe(String(nodeId))
})

test('a member reports its certificate expiry', async () => {
  await using folder = await temporaryFolder('certificate')
  const notAfter = daysFromNow(7)
  const { cert, key } = writeIdentity(folder.path, 'server', await selfSigned({ notAfter }))
  const urls = 'https://127.0.0.1:0,http://127.0.0.1:0'
  const flags = ['--listen-client-urls', urls, '--cert-file', cert, '--key-file', key]
  await using served = await serveMember(...flags)
  const { members } = await statusFrom(new URL(served.member.clientUrls[1] ?? '').host)
  const validUntil = String(Math.floor(notAfter.getTime() / 1000))
  expect(members[0]?.certificates).toMatchObject([{ shown_to: 'clients', valid_until: validUntil }])
})
