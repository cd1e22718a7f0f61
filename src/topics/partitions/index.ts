export {
  type LeaderListener,
  openPartitionGroups,
  type PartitionGroup,
  type PartitionGroups,
  type PartitionGroupsOptions,
} from './partition-groups.js'
export type { ReadLimits, Retention } from './record-store.js'
export type { ReadRecords } from './records.js'
export type { AppendOptions, PartitionStatus, ReadOptions } from './replica.js'
