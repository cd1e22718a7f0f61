export {
  EtcdSnapshot,
  encodeSnapshot,
  parseMember,
  raiseRevision,
  type SnapshotMember,
  type SnapshotSummary,
} from './etcd-snapshot.js'
export {
  openSavedSnapshot,
  type SnapshotFileOptions,
  writeChunks,
  writeSnapshotFile,
} from './snapshot-file.js'
