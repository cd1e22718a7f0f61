import { errorMapping } from '../../api/grpc/index.js'
import { systemClock } from '../../base/clock.js'
import { invariant } from '../../base/errors.js'
import {
  describeCluster,
  PeerNetwork,
  type PeerNetworkOptions,
} from '../../consensus/peers/index.js'
import { Http2Host } from '../../net/rpc/http2-host.js'
import type { ListenerOptions, MemberNetwork, PeerConnections } from '../environment.js'
import { addressOf, checkAddresses } from './addresses.js'
import { listenForClients } from './client-host.js'
import { limitConnections } from './connection-limits.js'
import { openTls } from './tls.js'

/** A peer connection carries a few long-lived streams plus its requests. */
const maxConcurrentStreams = 10_000

export const systemNetwork: MemberNetwork = {
  checkAddresses,
  openTls,
  openPeers,
  describeCluster: (url, request, tls) =>
    describeCluster(url, request, { clock: systemClock, tls }),
  listenForClients,
}

function openPeers(options: PeerNetworkOptions, listener: ListenerOptions): PeerConnections {
  const { tls, logger } = listener
  const network = new PeerNetwork(options)
  const connections = limitConnections('peer', listener)
  const host = new Http2Host({
    routes: network.routes(),
    admit: connections.admit,
    // Only a caller that has identified itself as a member can keep a stream open.
    interceptors: [connections.protectStreams],
    errorToStatus: errorMapping(logger),
    maxReceiveBytes: network.maxReceiveBytes,
    maxConcurrentStreams,
    clock: systemClock,
    onInternalError: (error) =>
      logger.error('closed a peer connection after an internal error', { error }),
  })
  return {
    transport: (groupId) => network.transport(groupId),
    setPeers: (peers) => network.setPeers(peers),
    isConnected: (id) => network.isConnected(id),
    isLate: (id) => network.isLate(id),
    isIncompatible: (id) => network.isIncompatible(id),
    async listen(url) {
      invariant(!url.isSecure || tls !== undefined, 'https URLs have a certificate')
      const port = await host.bind(addressOf(url), url.port, url.isSecure ? tls : undefined)
      logger.info('listening for peers', { host: addressOf(url), port })
      return port
    },
    async close() {
      await network.close()
      await host.close({ graceMs: 0 })
    },
  }
}
