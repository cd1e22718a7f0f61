export {
  type ConfigurationChange,
  changed,
  decodeChange,
  encodeChange,
  type MemberChange,
} from './configuration-change.js'
export {
  configurationOf,
  defaultRaftLimits,
  initialHardState,
  type LogPosition,
  type RaftLimits,
  type RaftOptions,
  type StoredLog,
} from './options.js'
export { isMember, isVoter, membersOf, reachedByQuorum } from './quorum.js'
export { Raft } from './raft.js'
export { entriesLost, followerAhead, leaderLacksCommitted } from './step.js'
export {
  type BasicStatus,
  type ChangeResult,
  type Configuration,
  type Entry,
  type HardState,
  type LogStatus,
  type MemberId,
  type MemberProgress,
  type Message,
  noMember,
  type Proposal,
  type ProposeResult,
  type ReadState,
  type Ready,
  type Role,
  type SnapshotMetadata,
  type SoftState,
  type TransferResult,
} from './types.js'
