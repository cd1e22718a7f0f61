export { recordsPathOf, type SavedPartition } from './records-file.js'
export { RestorePlan } from './restore-plan.js'
export { type ExportRecords, type SavedBackup, saveBackup } from './save-backup.js'
export {
  checkRecords,
  type RecordsSource,
  type RecordsSummary,
  readRecords,
} from './saved-records.js'
export { SavedTopics } from './saved-topics.js'
