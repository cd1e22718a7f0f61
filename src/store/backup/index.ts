export {
  EtcdSnapshot,
  encodeSnapshot,
  raiseRevision,
  type SnapshotSummary,
} from './etcd-snapshot.js'
export { writeSnapshotFile } from './snapshot-file.js'
