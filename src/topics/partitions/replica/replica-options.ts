import type { CancelSignal } from '../../../base/async/cancel-signal.js'
import type { Semaphore } from '../../../base/async/semaphore.js'
import type { Random } from '../../../base/random.js'
import type { Clock } from '../../../base/time/clock.js'
import type { Transport, WaitOptions } from '../../../consensus/driver/index.js'
import type { ReadyScheduler } from '../../../consensus/driver/ready-loop.js'
import type { Entry, HardState, MemberId, SnapshotMetadata } from '../../../consensus/raft/index.js'
import type { GroupWrite } from '../../../consensus/wal/shared-log.js'
import type { ReplicaDamage } from '../damage.js'
import type { PartitionSpace } from '../partition-space.js'
import type { ProducerMemory } from '../producer-memory.js'
import type { ClockSteps } from '../records/clock-steps.js'
import type { AppendOrigin } from '../records/record-batch.js'
import type { Records } from '../records/records.js'
import type { RebuildSources } from '../recovery/rebuild-plan.js'
import type { UnflushedRecords } from '../unflushed-records.js'

export interface ReplicaOptions {
  readonly groupId: bigint
  readonly memberId: MemberId
  /** Used until the log provides a configuration. */
  readonly replicas: readonly MemberId[]
  /** The group has never had a leader. */
  readonly isNew: boolean
  /** The log position covered by the stored records. */
  readonly checkpoint: SnapshotMetadata
  readonly hardState: HardState
  /** The log after the checkpoint. */
  readonly entries: readonly Entry[]
  readonly records: Records
  /** Set if the replica starts empty in place of a damaged one. */
  readonly sources?: RebuildSources | undefined
  /** Names the replica's files in a damage report. */
  readonly directory: string
  /** Persists Raft state. Resolves when it is durable. */
  readonly store: (write: GroupWrite) => Promise<void>
  readonly transfers: Semaphore
  readonly transport: Transport
  readonly isPresent: (member: MemberId) => boolean
  readonly clock: Clock
  readonly dates: ClockSteps
  readonly random: Random
  readonly scheduler: ReadyScheduler
  readonly onLeaderChange: (leaderId: MemberId, term: number) => void
  readonly onReplicasChange: () => void
  /** Whose shares of the disk and the memory it uses. */
  readonly topicId: number
  readonly producerMemory: Pick<ProducerMemory, 'admit' | 'isShort'>
  readonly unflushed: Pick<UnflushedRecords, 'isExcessive'>
  readonly space: PartitionSpace
  /** Called when another replica shows that the local log cannot be trusted. */
  readonly onDamage: (damage: ReplicaDamage) => void
  /** Called with the error when the replica cannot continue. */
  readonly onFailure: (error: unknown) => void
}

export interface AppendOptions extends WaitOptions {
  /** Enables deduplication. */
  readonly origin?: AppendOrigin | undefined
}

export interface ReadOptions {
  readonly signal?: CancelSignal | undefined
  /** How long to wait if there is no record at the offset yet. Defaults to 0. */
  readonly waitMs?: number | undefined
}
