// Generated from proto/ by `npm run generate`. Do not edit.
import {
  PeerAcknowledgement,
  PeerBatch,
  PeerCluster,
  PeerClusterRequest,
  PeerRequest,
  PeerResponse,
  PeerSnapshotPiece,
  PeerSnapshotStatus,
  PeerTunnelData,
} from '../../../wire/index.js'

export const exchangeMethod = {
  path: '/metastore.v1.Peer/Exchange',
  kind: 'bidi-stream',
  request: PeerBatch,
  response: PeerAcknowledgement,
} as const

export const askMethod = {
  path: '/metastore.v1.Peer/Ask',
  kind: 'unary',
  request: PeerRequest,
  response: PeerResponse,
} as const

export const sendSnapshotMethod = {
  path: '/metastore.v1.Peer/SendSnapshot',
  kind: 'bidi-stream',
  request: PeerSnapshotPiece,
  response: PeerSnapshotStatus,
} as const

export const tunnelMethod = {
  path: '/metastore.v1.Peer/Tunnel',
  kind: 'bidi-stream',
  request: PeerTunnelData,
  response: PeerTunnelData,
} as const

export const describeMethod = {
  path: '/metastore.v1.Peer/Describe',
  kind: 'unary',
  request: PeerClusterRequest,
  response: PeerCluster,
} as const

export const PeerService = {
  exchange: exchangeMethod,
  ask: askMethod,
  sendSnapshot: sendSnapshotMethod,
  tunnel: tunnelMethod,
  describe: describeMethod,
} as const
