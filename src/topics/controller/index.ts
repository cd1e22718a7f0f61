export type { BackupDatabase } from './metadata-backup.js'
export { TopicCounts } from './topic-counts.js'
export { Topics } from './topics.js'
