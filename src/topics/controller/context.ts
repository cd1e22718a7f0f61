import type { CancelSignal } from '../../base/async/cancel-signal.js'
import type { Logger, RateLimitedLogger } from '../../base/logging/logger.js'
import type { Clock } from '../../base/time/clock.js'
import type { ReplicatedStore } from '../../store/index.js'
import type { BrokerRequest } from '../../wire/index.js'
import type { PartitionGroups } from '../partitions/index.js'
import type { TopicCounts } from './health/topic-counts.js'
import type { ReplicaCapacity } from './placement/replica-capacity.js'

/** What the topic components of one member share. */
export interface BrokerContext {
  readonly memberId: bigint
  readonly store: ReplicatedStore
  readonly groups: PartitionGroups
  readonly clock: Clock
  readonly logger: Logger
  readonly counts: TopicCounts
  readonly capacity: ReplicaCapacity
  /** For failures of background work. See `logTopicError`. */
  readonly warnings: Pick<RateLimitedLogger, 'warn'>
}

/** How one broker reaches the others. */
export interface BrokerPeers {
  readonly reaches: (id: bigint) => boolean
  readonly ask: (
    id: bigint,
    request: Partial<BrokerRequest>,
    signal: CancelSignal,
  ) => Promise<Buffer>
}
