export {
  EtcdSnapshot,
  encodeSnapshot,
  raiseRevision,
  type SnapshotMember,
  type SnapshotSummary,
} from './etcd-snapshot.js'
export { openSavedSnapshot, type SnapshotFileOptions, writeSnapshotFile } from './snapshot-file.js'
