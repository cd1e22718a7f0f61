import { expect, test } from 'vitest'
import { systemClock } from '../../../src/base/time/clock.js'
import { readInvocation } from '../../../src/cli/parsing/command-line.js'
import { ClusterDescriber } from '../../../src/consensus/peers/index.js'
import { freePorts } from '../../../src/embed/testing/free-ports.js'
import { acceptsAnonymousPeers } from '../../../src/member/peers/peer-connections.js'
import { processGroupId } from '../../../src/member/peers/peer-host.js'
import { AuthUserAddRequest, ForwardedRequest, ProcessRequest } from '../../../src/wire/index.js'
import { never, TestPeer } from '../../consensus/peers/test-peer.js'
import { type ClusterOptions, idOf, type Store, StoreCluster } from '../../store/store-cluster.js'
import { serveMember } from '../../support/served-member.js'

const moved = ['http://moved:2380']

async function enableAuth({ auth }: Pick<Store, 'auth'>): Promise<void> {
  await auth.change({
    userAdd: AuthUserAddRequest.create({ name: 'root', options: { noPassword: true } }),
  })
  await auth.change({ roleAdd: { name: 'root' } })
  await auth.change({ userGrantRole: { user: 'root', role: 'root' } })
  await auth.change({ enable: {} })
}

async function clusterWithLostMember(options: ClusterOptions, hasAuth: boolean) {
  const cluster = await StoreCluster.start(options)
  const lost = await cluster.leader()
  const id = idOf(lost)
  const peerUrls = ['http://lost:2380']
  await cluster.wait(lost.publish({ id, name: 'lost', peerUrls, clientUrls: [] }))
  if (hasAuth) await cluster.wait(enableAuth(lost))
  const leader = await cluster.depose(lost)
  const replace = (urls: string[]) => cluster.wait(leader.cluster.replaceMember('lost', urls))
  return { cluster, leader, id, peerUrls, replace }
}

test('the leader accepts a replacement only at the recorded URL, until the member is updated', async () => {
  const made = await clusterWithLostMember({ acceptsAnonymousPeers: true }, true)
  await using cluster = made.cluster
  const { leader, id, peerUrls, replace } = made
  for (const urls of [moved, [...peerUrls, ...moved]]) {
    await expect(replace(urls)).rejects.toMatchObject({ code: 'permission-denied' })
  }
  expect(await leader.members()).toHaveLength(3)
  expect((await replace(peerUrls)).member?.peerUrls).toEqual(peerUrls)
  await cluster.wait(leader.cluster.updateMember({ id, peerUrls: moved }))
  expect((await replace(moved)).member?.peerUrls).toEqual(moved)
})

test.each([
  ['peers have certificates', false, true],
  ['authentication is disabled', true, false],
])('a replacement may move if %s', async (_, acceptsAnonymousPeers, hasAuth) => {
  const { cluster, replace } = await clusterWithLostMember({ acceptsAnonymousPeers }, hasAuth)
  await using _cluster = cluster
  expect((await replace(moved)).member?.peerUrls).toEqual(moved)
})

test('a plaintext peer port on loopback rejects replacements at a new URL and requests from non-members', async () => {
  const [url = '', ownUrl = ''] = (await freePorts(2)).map((port) => `http://127.0.0.1:${port}`)
  await using served = await serveMember(
    '--name',
    'a',
    '--listen-client-urls',
    'http://127.0.0.1:0',
    '--listen-peer-urls',
    url,
    '--initial-advertise-peer-urls',
    url,
  )
  await enableAuth(served.member.store)
  const describer = new ClusterDescriber(url, { clock: systemClock, tls: () => ({}) })
  await expect(
    describer.describe({ name: 'x', replaces: 'a', peerUrls: [ownUrl] }),
  ).rejects.toThrow('etcdctl member update')

  const { clusterId, members } = await describer.describe({})
  describer.close()
  const memberId = members[0]?.memberId ?? 0n
  const peers = new Map([[memberId, [url]]])
  await using unknown = await TestPeer.start({ id: 9n, clusterId, peers, ownUrls: [ownUrl] })
  const requests = [
    [clusterId, ForwardedRequest.encode(ForwardedRequest.create({ leaseLeases: {} }))],
    [processGroupId, ProcessRequest.encode(ProcessRequest.create({ wallClock: {} }))],
  ] as const
  for (const [groupId, request] of requests) {
    const response = unknown.network.transport(groupId).sendRequest(memberId, request, never)
    await expect(response).rejects.toMatchObject({ code: 'no-leader' })
  }
  expect(served.lines.map(({ message }) => message)).toContain(
    'rejected a request from an unknown peer',
  )
})

const certificate = ['--peer-cert-file', 'c', '--peer-key-file', 'k']
const verified = [...certificate, '--peer-trusted-ca-file', 'ca']
test.each([
  ['http://127.0.0.1:1', [], true],
  ['https://127.0.0.1:1', ['--peer-auto-tls'], true],
  ['https://127.0.0.1:1', certificate, true],
  ['https://127.0.0.1:1', verified, false],
])('peer port %s with %j is open: %s', (urls, flags, isOpen) => {
  const words = ['--listen-peer-urls', urls, '--initial-advertise-peer-urls', urls, ...flags]
  const invocation = readInvocation({ words, environment: {}, readFile: () => '' })
  if (invocation.kind !== 'serve') throw new Error('nothing to serve')
  expect(acceptsAnonymousPeers(invocation.configuration)).toBe(isOpen)
})
