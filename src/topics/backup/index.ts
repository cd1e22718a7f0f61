export {
  isRecordsFile,
  type RecordsSink,
  recordsPathOf,
  type SavedPartition,
} from './records-file.js'
export { RestorePlan } from './restore-plan.js'
export { rewindConsumers } from './rewind-consumers.js'
export {
  type ExportRecords,
  type RecordsExport,
  type SaveBackupOptions,
  type SavedBackup,
  saveBackup,
  writeRecords,
} from './save-backup.js'
export {
  checkRecords,
  type RecordsSource,
  type RecordsSummary,
  readRecords,
} from './saved-records.js'
export { SavedTopics } from './saved-topics.js'
