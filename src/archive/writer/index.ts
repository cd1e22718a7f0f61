export { NotWriterError } from './archive-writer.js'
export { backupFiles } from './backup-files.js'
export {
  appliedLogBytes,
  type BaseArchive,
  ContinuousBackup,
  drainTimeoutMs,
} from './continuous-backup.js'
export { CurrentKeeper } from './current-keeper.js'
export { restorableTimeline, rivalsOf } from './current-record.js'
export { findOwnEnd, hasMovedOn, type MovingCluster } from './left-archive.js'
export { findUndisputedEnd } from './own-end.js'
export { findOwnBases, type TimelineTip } from './starting-point.js'
export { TargetCalls } from './target-calls.js'
export { writesBackup } from './writer-choice.js'
