import { describe, expect, test } from 'vitest'
import { hostKinds } from '../../support/hosts.js'
import { waitFor } from '../../support/wait-for.js'
import { groupId, heartbeat, TestPeer } from './test-peer.js'

describe.each(hostKinds)('a %s host', (kind) => {
  test('rejects a member of another cluster, and both log it once', async () => {
    await using ours = await TestPeer.start({ kind, id: 1n })
    await using foreign = await TestPeer.start({ kind, id: 2n, clusterId: 0xbadn })
    ours.network.setPeers(new Map([[2n, ['http://127.0.0.1:1']]]))
    foreign.network.setPeers(new Map([[1n, [ours.url]]]))
    const [line] = await rejectedRepeatedly(ours, 'cluster ID mismatch')
    expect(line?.fields).toMatchObject({
      claimedCluster: '0000000000000bad',
      clusterId: '00000000000000c1',
      claimedMember: '0000000000000002',
    })
    expect(foreign.warnings('cannot reach').map(({ fields }) => fields?.reason)).toEqual([
      'cluster ID mismatch',
    ])
    expect(foreign.network.isConnected(1n)).toBe(false)
  })

  test('rejects an RPC addressed to another member', async () => {
    await using here = await TestPeer.start({ kind, id: 1n })
    await using seeker = await TestPeer.start({ kind, id: 2n })
    here.network.setPeers(new Map([[2n, ['http://127.0.0.1:1']]]))
    seeker.network.setPeers(new Map([[3n, [here.url]]]))
    const [line] = await rejectedRepeatedly(here, 'member ID mismatch')
    expect(line?.fields).toMatchObject({ wantedMember: '0000000000000003' })
    expect(seeker.warnings('cannot reach').map(({ fields }) => fields?.reason)).toEqual([
      'member ID mismatch',
    ])
  })

  test('rejects a member that is not a peer, until it becomes one', async () => {
    await using here = await TestPeer.start({ kind, id: 1n })
    await using stranger = await TestPeer.start({ kind, id: 2n })
    stranger.network.setPeers(new Map([[1n, [here.url]]]))
    await rejectedRepeatedly(here, 'not a peer')
    stranger.transport.send([heartbeat(2n, 1n, 1)])
    here.network.setPeers(new Map([[2n, [stranger.url]]]))
    await waitFor('it is accepted', () => stranger.network.isConnected(1n))
    here.network.setPeers(new Map())
    await waitFor('it is disconnected', () => !stranger.network.isConnected(1n))
    expect(here.receiver.messages).toEqual([])
  })
})

test('a newly started transport is notified of connected peers', async () => {
  await using a = await TestPeer.start({ id: 1n })
  await using b = await TestPeer.start({ id: 2n, peers: new Map([[1n, [a.url]]]) })
  a.network.setPeers(new Map([[2n, [b.url]]]))
  await waitFor('it is connected', () => a.network.isConnected(2n))
  await a.transport.close()
  a.receiver.connectedTo.length = 0
  a.network.transport(groupId).start(a.receiver)
  await waitFor('it learns of the peer', () => a.receiver.connectedTo.length === 1)
  expect(a.receiver.connectedTo).toEqual([2n])
})

test.each(['nonsense', 'ftp://127.0.0.1:1', 'http://'])('%s is not a peer URL', async (url) => {
  await using a = await TestPeer.start({ id: 1n })
  expect(() => a.network.setPeers(new Map([[2n, [url]]]))).toThrow('invalid peer URL')
})

/** Waits until `peer` has rejected a few calls. Returns what it logged. */
async function rejectedRepeatedly(peer: TestPeer, reason: string) {
  await waitFor('several calls are refused', () => peer.rejectedCalls >= 3)
  const lines = peer.warnings(reason)
  expect(lines).toHaveLength(1)
  return lines
}
