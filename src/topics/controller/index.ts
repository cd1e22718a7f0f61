export { describeTotals } from './health/partition-health.js'
export { TopicCounts } from './health/topic-counts.js'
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
  type TopicMetadata,
  topicKey,
  withReplicas,
} from './metadata/metadata-schema.js'
export { substitute } from './placement/healer.js'
export { checkTopic } from './placement/placement.js'
export { readConfig } from './retention.js'
export { Topics } from './topics.js'
