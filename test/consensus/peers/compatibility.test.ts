import { describe, expect, test } from 'vitest'
import { errorMapping } from '../../../src/api/grpc/error-mapping.js'
import { MetastoreError } from '../../../src/base/errors/errors.js'
import { systemClock } from '../../../src/base/time/clock.js'
import { incompatibleCaller, incompatiblePeer } from '../../../src/consensus/peers/compatibility.js'
import { PeerService } from '../../../src/consensus/peers/generated/services.js'
import { callMetadata } from '../../../src/consensus/peers/handshake.js'
import { ClusterDescriber } from '../../../src/consensus/peers/index.js'
import { type Route, stream, unary } from '../../../src/net/rpc/method.js'
import { type PeerBatch, PeerCluster, PeerRequest } from '../../../src/wire/index.js'
import { newHost } from '../../support/hosts.js'
import { RawClient } from '../../support/raw-client.js'
import { recordingLogger } from '../../support/recording-logger.js'
import { waitFor } from '../../support/wait-for.js'
import { clusterId, heartbeat, TestPeer } from './test-peer.js'

/** A peer from before 0.2.0: it accepts every stream, and sends no protocol version. */
async function startEarlierPeer(...routes: readonly Route[]) {
  const batches: PeerBatch[] = []
  const exchange = stream(PeerService.exchange, async (received, sink) => {
    sink.send({ receivedBytes: 0, protocolVersion: 0 })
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

describe('a peer that runs cabc7d8', () => {
  test('is sent no messages', async () => {
    await using old = await startEarlierPeer()
    await using here = await TestPeer.start({ id: 1n })
    here.network.setPeers(new Map([[2n, [old.url]]]))
    here.transport.send([heartbeat(1n, 2n, 1)])
    await waitFor('the peer is recognized', () => here.warnings(incompatiblePeer).length > 0)
    expect(here.warnings(incompatiblePeer)).toHaveLength(1)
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
    client.metadata.remove('metastore-from-urls')
    const answer = await client.unary(PeerService.ask, PeerRequest.create())
    client.close()
    expect(answer).toEqual({
      failure: { code: 'FAILED_PRECONDITION', message: incompatibleCaller },
    })
    expect(here.warnings(incompatiblePeer)).toHaveLength(1)
  })

  test('cannot be joined', async () => {
    await using old = await startEarlierPeer()
    const describer = new ClusterDescriber(old.url, { clock: systemClock, tls: () => ({}) })
    await expect(describer.describe({})).rejects.toThrow(incompatiblePeer)
  })
})

test.each([
  ['open', async () => PeerCluster.create()],
  ['not open yet', () => Promise.reject(new MetastoreError('no-leader'))],
])('a peer that runs da2ccf3 is sent messages when its store is %s', async (_, handler) => {
  await using old = await startEarlierPeer(unary(PeerService.describe, handler))
  await using here = await TestPeer.start({ id: 1n })
  here.network.setPeers(new Map([[2n, [old.url]]]))
  await waitFor('a message arrives', () => {
    here.transport.send([heartbeat(1n, 2n, 1)])
    return old.batches.length > 0
  })
  expect(here.warnings(incompatiblePeer)).toEqual([])
})
