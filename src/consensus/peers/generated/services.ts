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

export const PeerService = {
  exchange: {
    path: '/metastore.v1.Peer/Exchange',
    kind: 'bidi-stream',
    request: PeerBatch,
    response: PeerAcknowledgement,
  },
  ask: {
    path: '/metastore.v1.Peer/Ask',
    kind: 'unary',
    request: PeerRequest,
    response: PeerResponse,
  },
  sendSnapshot: {
    path: '/metastore.v1.Peer/SendSnapshot',
    kind: 'bidi-stream',
    request: PeerSnapshotPiece,
    response: PeerSnapshotStatus,
  },
  tunnel: {
    path: '/metastore.v1.Peer/Tunnel',
    kind: 'bidi-stream',
    request: PeerTunnelData,
    response: PeerTunnelData,
  },
  describe: {
    path: '/metastore.v1.Peer/Describe',
    kind: 'unary',
    request: PeerClusterRequest,
    response: PeerCluster,
  },
} as const
