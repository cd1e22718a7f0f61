export { describeTotals } from './health/partition-health.js'
export { TopicCounts } from './health/topic-counts.js'
export {
  decodeLineage,
  type Epoch,
  encodeLineage,
  epochIdOf,
  epochsAfterHold,
  epochsOf,
  holdAt,
  type Lineage,
  lineageKey,
  offsetOfEpoch,
  sharedOffset,
} from './metadata/lineage.js'
export type { BackupDatabase } from './metadata/metadata-backup.js'
export {
  brokerKey,
  decodeBroker,
  decodeTopic,
  encodeBroker,
  encodeLeader,
  encodeTopic,
  folders,
  groupIdOf,
  idIn,
  leaderKey,
  partitionOf,
  type TopicMetadata,
  topicIdOf,
  topicKey,
  withReplicas,
} from './metadata/metadata-schema.js'
export { readStandings, type Standing, type Standings, standingsIn } from './metadata/standings.js'
export { substitute } from './placement/healer.js'
export { checkTopic, isCompleteAssignment } from './placement/placement.js'
export { epochsOfCopy, judgeCopy, showsRestore } from './recovery/choose-source.js'
export type {
  ArchivedEnds,
  RecoverySources,
  SavedCopies,
  SavedSpan,
  StoppedDisk,
} from './recovery/sources.js'
export { readConfig } from './retention.js'
export { type AppendOptions, Topics } from './topics.js'
