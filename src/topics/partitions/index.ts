export {
  type LeaderListener,
  openPartitionGroups,
  type PartitionGroups,
} from './partition-groups.js'
export { expectedSequenceOf, maxAppendsInFlight } from './records/producers.js'
export type { Retention } from './records/record-store.js'
export { type RestoredReplica, restoreReplicas } from './recovery/restored-replicas.js'
export { isInEveryQuorum, isStranded, type Seed } from './recovery/stranded.js'
export type { PartitionStatus, ReplicaCondition } from './status.js'
export type { RemovalReason } from './storage.js'
