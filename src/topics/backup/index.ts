export { describeMissingRecords } from './missing-records.js'
export {
  isRecordsFile,
  recordsPathOf,
} from './records-file.js'
export { RestorePlan, type Resumption } from './restore-plan.js'
export { rewindConsumers } from './rewind-consumers.js'
export {
  type ExportRecords,
  type SaveBackupOptions,
  type SavedBackup,
  saveBackup,
  uploadRecords,
} from './save-backup.js'
export {
  checkRecords,
  type RecordsSource,
  type RecordsSummary,
  readRecords,
} from './saved-records.js'
export { SavedTopics } from './saved-topics.js'
