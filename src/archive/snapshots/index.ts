export { beginKeyChange, checkKeys, finishKeyChange } from './key-change.js'
export {
  type Backup,
  type BackupOwner,
  listBackups,
  listLatestSnapshots,
  listOwnedAlike,
  markSaved,
  reserveName,
  type SharedTarget,
} from './ownership.js'
export { SnapshotRetention } from './snapshot-retention.js'
export { withStallLimit } from './stall-limit.js'
