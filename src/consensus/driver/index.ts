export {
  type Configuration,
  entriesLost,
  followerAhead,
  type LogPosition,
  leaderLacksCommitted,
  type MemberChange,
  membersOf,
} from '../raft/index.js'
export type { CommittedReader } from '../wal/log-storage.js'
export { segmentNamePattern } from '../wal/segment.js'
export { createLogOfRestored, restoredPosition } from './bootstrap.js'
export { nodeDefaults, requestTimeoutFor } from './defaults.js'
export { changesToSoleVoter, type ForceOutcome } from './force-new-cluster.js'
export { chooseSuccessor } from './leader/leadership.js'
export type { NodeStorage, ProposeOptions, RaftNodeOptions, WaitOptions } from './options.js'
export { peekSegmentFormat, peekSnapshotFormat, snapshotChunksFromEnd } from './peek-files.js'
export { type Envelope, envelopeOf, proposalIdBytes } from './proposals/envelope.js'
export { memberClient } from './proposals/write-throttle.js'
export { RaftNode, type RaftStatus } from './raft-node.js'
export { readStoredLog } from './read-stored.js'
export { recoveryTerm, unseenTerms } from './recovery-term.js'
export { snapshotNamePattern } from './snapshots/snapshot-store.js'
export type {
  AppliedEntry,
  RestoredState,
  SnapshotCapture,
  SnapshotSource,
  StateMachine,
} from './state-machine.js'
export type { PeerMessage, PeerReceiver, SnapshotRequest, Transport } from './transport.js'
