export { EtcdSnapshot, encodeSnapshot, raiseRevision } from './etcd-snapshot.js'
export { writeSnapshotFile } from './snapshot-file.js'
