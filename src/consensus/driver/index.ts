export { type Configuration, entriesLost, type MemberChange, membersOf } from '../raft/index.js'
export type { TornTail } from '../wal/log-storage.js'
export { createLogOfRestored, restoredPosition } from './bootstrap.js'
export type { RequestHandler } from './leader-requests.js'
export { chooseSuccessor, type RoleListener } from './leadership.js'
export type {
  NodeStorage,
  ProposalLimits,
  ProposeOptions,
  RaftNodeOptions,
  ReadIndexOptions,
  WaitOptions,
} from './options.js'
export { peekSegmentFormat, peekSnapshotFormat, snapshotChunksFromEnd } from './peek-files.js'
export { type Envelope, envelopeOf, proposalIdBytes } from './proposals.js'
export { RaftNode, type RaftStatus } from './raft-node.js'
export type {
  AppliedEntry,
  RestoredState,
  SnapshotCapture,
  SnapshotSource,
  StateMachine,
} from './state-machine.js'
export type { PeerMessage, PeerReceiver, SnapshotRequest, Transport } from './transport.js'
