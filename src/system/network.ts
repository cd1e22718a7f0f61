import { errorMapping } from '../api/grpc/index.js'
import { systemClock } from '../base/time/clock.js'
import {
  ClusterDescriber,
  maxPeerStreams,
  PeerNetwork,
  type PeerNetworkOptions,
} from '../consensus/peers/index.js'
import type { ListenerOptions, MemberNetwork, PeerConnections } from '../member/environment.js'
import { NameResolver } from '../net/dns/index.js'
import { Http2Host } from '../net/rpc/http2-host.js'
import { addressOf, bindUrl, checkAddresses } from './addresses.js'
import { listenForClients } from './client-host.js'
import { limitConnections } from './connection-limits.js'
import { lookUp } from './look-up.js'
import { openTls } from './tls.js'
import { listenWhileWaiting } from './waiting-host.js'

export const systemNetwork: MemberNetwork = {
  checkAddresses,
  lookUp,
  openTls,
  openPeers,
  openResolver: () => new NameResolver(systemClock),
  openDescriber: (url, tls) => new ClusterDescriber(url, { clock: systemClock, tls }),
  listenForClients,
  listenWhileWaiting,
}

function openPeers(options: PeerNetworkOptions, listener: ListenerOptions): PeerConnections {
  const { configuration, logger } = listener
  const network = new PeerNetwork(options)
  const connections = limitConnections('peer', listener)
  const host = new Http2Host({
    routes: network.routes(),
    admit: connections.admit,
    reusesPorts: configuration.reusesPorts,
    // Only a caller that has identified itself as a member can keep a stream open.
    interceptors: [connections.protectStreams],
    errorToStatus: errorMapping(logger),
    maxReceiveBytes: network.maxReceiveBytes,
    maxConcurrentStreams: maxPeerStreams,
    clock: systemClock,
    onInternalError: (error) =>
      logger.error('closed a peer connection after an internal error', { error }),
  })
  return {
    transport: (groupId) => network.transport(groupId),
    setPeers: (peers) => network.setPeers(peers),
    versionOf: (id) => network.versionOf(id),
    isConnected: (id) => network.isConnected(id),
    async listen(url) {
      const { port } = await bindUrl(host, url, listener)
      const place = 'path' in url ? { path: url.path } : { host: addressOf(url), port }
      logger.info('listening for peers', place)
      return port
    },
    async close() {
      await network.close()
      await host.close({ graceMs: 0 })
    },
  }
}
