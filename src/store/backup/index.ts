export {
  EtcdSnapshot,
  encodeSnapshot,
  raiseRevision,
  type SnapshotSummary,
} from './etcd-snapshot.js'
export { type SnapshotFileOptions, writeSnapshotFile } from './snapshot-file.js'
