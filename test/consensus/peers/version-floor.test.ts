import { describe, expect, test } from 'vitest'
import { errorMapping } from '../../../src/api/grpc/error-mapping.js'
import { systemClock } from '../../../src/base/time/clock.js'
import { metastoreVersion } from '../../../src/base/version.js'
import { PeerService } from '../../../src/consensus/peers/generated/services.js'
import { callMetadata } from '../../../src/consensus/peers/handshake.js'
import { ClusterDescriber, peerTooOld } from '../../../src/consensus/peers/index.js'
import { type Route, stream, unary } from '../../../src/net/rpc/method.js'
import {
  type PeerBatch,
  PeerCluster,
  PeerClusterMember,
  PeerRequest,
} from '../../../src/wire/index.js'
import { newHost } from '../../support/hosts.js'
import { RawClient } from '../../support/raw-client.js'
import { recordingLogger } from '../../support/recording-logger.js'
import { waitFor } from '../../support/wait-for.js'
import { clusterId, heartbeat, TestPeer } from './test-peer.js'

/** A peer that accepts every stream, and speaks an older protocol. */
async function startEarlierPeer(...routes: readonly Route[]) {
  const batches: PeerBatch[] = []
  const exchange = stream(PeerService.exchange, async (received, sink) => {
    sink.send({ receivedBytes: 0, protocolVersion: 1 })
    for await (const batch of received) batches.push(batch)
  })
  const options = {
    routes: [exchange, ...routes],
    errorToStatus: errorMapping(recordingLogger([])),
    maxReceiveBytes: 1024,
    maxConcurrentStreams: 100,
  }
  const host = newHost('own', options, (error) => expect.unreachable(String(error)))
  const url = `http://127.0.0.1:${await host.bind('127.0.0.1', 0)}`
  return { url, batches, [Symbol.asyncDispose]: () => host.close({ graceMs: 0 }) }
}

describe('a peer with an older protocol', () => {
  test('is sent no messages', async () => {
    await using old = await startEarlierPeer()
    await using here = await TestPeer.start({ id: 1n })
    here.network.setPeers(new Map([[2n, [old.url]]]))
    here.transport.send([heartbeat(1n, 2n, 1)])
    await waitFor('the peer is recognized', () => here.warnings('cannot reach peer').length > 0)
    expect(JSON.stringify(here.warnings('cannot reach peer'))).toContain(peerTooOld)
    expect(here.network.isConnected(2n)).toBe(false)
    expect(old.batches).toEqual([])
  })

  test('has its requests rejected', async () => {
    await using here = await TestPeer.start({ id: 1n })
    here.network.setPeers(new Map([[2n, ['http://127.0.0.1:1']]]))
    const client = new RawClient(`127.0.0.1:${here.port}`)
    const metadata = callMetadata(
      { clusterId, memberId: 2n, ownUrls: () => [], directoryId: () => 0n },
      1n,
    )
    for (const [key, value] of Object.entries(metadata)) client.metadata.set(key, value)
    client.metadata.remove('metastore-directory-id')
    const answer = await client.unary(PeerService.ask, PeerRequest.create())
    client.close()
    expect(answer).toEqual({
      failure: { code: 'FAILED_PRECONDITION', message: peerTooOld },
    })
    expect(here.warnings(`rejected a peer: ${peerTooOld}`)).toHaveLength(1)
  })

  const withoutHistory = async () => PeerCluster.create({ members: [PeerClusterMember.create()] })
  test.each([
    ['does not describe its cluster', []],
    ['does not describe its history', [unary(PeerService.describe, withoutHistory)]],
  ])('cannot be joined if it %s', async (_, routes) => {
    await using old = await startEarlierPeer(...routes)
    const describer = new ClusterDescriber(old.url, { clock: systemClock, tls: () => ({}) })
    const failure = { kind: 'incompatible', reason: peerTooOld }
    await expect(describer.describe({})).rejects.toMatchObject({ failure })
  })
})

test('a connected peer has reported its version', async () => {
  await using here = await TestPeer.start({ id: 1n })
  await using there = await TestPeer.start({ id: 2n })
  there.network.setPeers(new Map([[1n, [`http://127.0.0.1:${here.port}`]]]))
  here.network.setPeers(new Map([[2n, [`http://127.0.0.1:${there.port}`]]]))
  await waitFor('it is connected', () => here.network.isConnected(2n))
  expect(here.network.versionOf(2n)).toBe(metastoreVersion)
})
