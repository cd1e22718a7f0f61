import type { ConnectionOptions } from 'node:tls'
import type { WorkCounts } from '../../api/http/index.js'
import { isMajority } from '../../base/majority.js'
import { type PeerNetworkOptions, peerTimeouts } from '../../consensus/peers/index.js'
import {
  connectionOptions,
  type TlsClientOptions,
  type TlsServerOptions,
  TrustMonitor,
} from '../../net/tls/index.js'
import type { MemberConfiguration } from '../configuration/index.js'
import type { PeerConnections } from '../environment.js'
import type { ConnectedStartup } from '../startup.js'

/** etcd's default peer address. */
const defaultAddress = { host: 'localhost', port: 2380 }
/** Allowance for the log entry and message framing around a request. */
const messageOverheadBytes = 1024 * 1024
const smallestMessageLimitBytes = 16 * 1024 * 1024

type PeerStartup = Pick<ConnectedStartup, 'configuration' | 'environment' | 'tls'>
type Membership = Omit<PeerNetworkOptions, 'clock' | 'random' | 'logger'> &
  Pick<TlsServerOptions, 'keepsUntrusted'>

/** Starts connecting to peers with the member's TLS settings, limits and metrics. */
export function openPeers(
  startup: PeerStartup,
  work: WorkCounts,
  { keepsUntrusted, ...membership }: Membership,
): PeerConnections {
  const { configuration, environment } = startup
  const { clock, random, network } = environment
  const logger = environment.logger.with({ caller: 'member/peers/peer-connections.ts' })
  const { connectTimeoutMs, pingIntervalMs, handshakeTimeoutMs } = peerTimeouts(
    configuration.electionTimeoutMs,
  )
  const maxMessageBytes = Math.max(
    smallestMessageLimitBytes,
    configuration.maxRequestBytes + messageOverheadBytes,
  )
  const tls = startup.tls.peers && { ...startup.tls.peers, handshakeTimeoutMs, keepsUntrusted }
  const options: PeerNetworkOptions = {
    ...membership,
    clock,
    random,
    logger,
    tls: tls && monitoredOptions(startup, tls),
    tlsFailures: startup.tls.peerFailures ?? new Map(),
    onRoundTrip: (id, durationMs) => work.peer(id).roundTrips.add(durationMs / 1000),
    onSendFailed: (id) => work.peer(id).failures++,
    onSent: (id, bytes) => {
      work.peer(id).sentBytes += bytes
    },
    onReceived: (id, bytes) => {
      work.peer(id).receivedBytes += bytes
    },
    limits: { connectTimeoutMs, pingIntervalMs, maxMessageBytes },
  }
  return network.openPeers(options, { configuration, tls, work, logger })
}

/** Whether the quorum depends on links that the current TLS files could not open again. */
export function quorumNeedsOldLinks(
  members: readonly { readonly id: bigint; readonly isLearner: boolean }[],
  isReachable: (id: bigint) => boolean,
  tlsFailures: ReadonlyMap<bigint, string> | undefined,
): boolean {
  const voters = members.filter(({ isLearner }) => !isLearner)
  const reachable = voters.filter(({ id }) => isReachable(id))
  const trusted = reachable.filter(({ id }) => !tlsFailures?.has(id))
  return trusted.length < reachable.length && !isMajority(trusted.length, voters.length)
}

/** The function returns the same object until the TLS files change. */
function monitoredOptions(startup: PeerStartup, tls: TlsServerOptions): () => TlsClientOptions {
  const monitor = new TrustMonitor(tls, startup.environment.clock)
  const known = new WeakMap<object, TlsClientOptions>()
  return () => {
    const loaded = tls.credentials.current
    return known.getOrInsertComputed(loaded, () => ({
      ...peerConnectionOptions(startup),
      onVerified: (socket) => monitor.add(socket, loaded),
    }))
  }
}

/** @throws MetastoreError `address-unusable` */
export async function listenForPeers(
  { configuration, tls }: PeerStartup,
  connections: PeerConnections,
): Promise<void> {
  const { listenPeerUrls = [{ ...defaultAddress, isSecure: tls.peers !== undefined }] } =
    configuration
  for (const url of listenPeerUrls) await connections.listen(url)
}

/** Whether some peer listener accepts connections without a verified certificate. */
export function acceptsAnonymousPeers({
  peerTls,
  listenPeerUrls = [],
}: MemberConfiguration): boolean {
  if (peerTls === undefined || !peerTls.clients.isRequired) return true
  return listenPeerUrls.some(({ isSecure }) => !isSecure)
}

/** Self-signed peer certificates cannot be verified. */
export function peerConnectionOptions({
  configuration: { peerTls, peerServerName },
  tls: { peers },
}: Omit<PeerStartup, 'environment'>): ConnectionOptions {
  if (peers === undefined) return {}
  const options = connectionOptions(peers.credentials, peers.clients)
  if (peerServerName !== undefined) options.servername = peerServerName
  return peerTls?.ownCertificate === undefined ? options : { ...options, rejectUnauthorized: false }
}
