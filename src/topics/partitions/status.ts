import type { LogPosition, MemberId, Role } from '../../consensus/raft/index.js'
import type { ReplicaDamage } from './damage.js'

/**
 * Only a healthy replica votes, campaigns or serves. A `lost` one cannot be rebuilt, because too few
 * intact replicas remain.
 */
export type ReplicaCondition = 'healthy' | 'rebuilding' | 'lost'

/** `damage` is what ended the replica's last healthy period. */
export type ConditionListener = (
  id: bigint,
  condition: ReplicaCondition,
  damage: ReplicaDamage,
) => void

export interface LogEnd {
  readonly last: LogPosition
  readonly voters: readonly MemberId[]
  readonly isQuorum: (members: { has(id: MemberId): boolean }) => boolean
  /** Whether reads see every record in the log that may have been acknowledged, unless a later leader has a newer log. */
  readonly isApplied: boolean
}

export interface PartitionStatus {
  readonly role: Role
  readonly condition: ReplicaCondition
  /** Set unless the replica is healthy. */
  readonly damage?: ReplicaDamage | undefined
  /** The disk is full: the replica is readable but stays out of its group until there is space. */
  readonly isRetired: boolean
  /** 0n if the leader is unknown. */
  readonly leaderId: MemberId
  readonly term: number
  /** Raft log indexes, which are distinct from record offsets. */
  readonly commit: number
  readonly applied: number
  /** The offset of the next record, as seen by this replica. */
  readonly endOffset: number
  /** The offset of the oldest retained record. */
  readonly firstOffset: number
  readonly sizeBytes: number
  /** Voters, both old and new during a change. */
  readonly replicas: readonly MemberId[]
  /** On the leader, each follower's match index and lag in entries. */
  readonly followers: readonly {
    readonly id: MemberId
    readonly match: number
    readonly lag: number
  }[]
}
