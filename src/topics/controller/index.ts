export { substitute } from './healer.js'
export type { BackupDatabase } from './metadata-backup.js'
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
} from './metadata-schema.js'
export { describeTotals } from './partition-health.js'
export { TopicCounts } from './topic-counts.js'
export { Topics } from './topics.js'
