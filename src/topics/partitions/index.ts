// Loaded on first use, so code that every member loads imports only types from here.
export {
  type LeaderListener,
  openPartitionGroups,
  type PartitionGroups,
} from './partition-groups.js'
export { countRecords } from './records/record-batch.js'
export { type Cut, hasAllExpired, type RecordSpan, SpanMeter } from './records/record-span.js'
export type { Retention } from './records/record-store.js'
export { historyStartOf } from './recovery/rebuild-plan.js'
export { type ReplicaCopy, readReplicaCopies } from './recovery/replica-copy.js'
export {
  type RecordRun,
  type RecordSource,
  type RestoredReplica,
  restoreReplicas,
} from './recovery/restored-replicas.js'
export type { PartitionStatus, ReplicaCondition } from './status.js'
export type { RemovalReason } from './storage.js'
