import { doubled, Histogram } from '../../../base/collections/histogram.js'
import { noPartitions, type PartitionFindings, type PartitionTotals } from './partition-health.js'

/** Exponential buckets starting at 10 ms. */
const waitSeconds = doubled(0.01, 12)

/** The partitions that a recovery holds, as `TOPIC/NUMBER`, and whose copies they wait for. */
export interface WaitingPartitions {
  readonly partitions: readonly string[]
  readonly awaited: readonly string[]
  /** Why an awaited copy has failed. */
  readonly failure?: string
}

/** Topic counters since startup, exported at `/metrics`. */
export class TopicCounts {
  created = 0
  deleted = 0
  partitionsDeleted = 0
  groupsRunning = 0
  groupsStarted = 0
  groupsStopped = 0
  backupFailures = 0
  /** Counts the cluster's unhealthy partitions, as this member sees them. */
  unhealthy: () => PartitionTotals = () => noPartitions
  findings = (): PartitionFindings => ({ totals: noPartitions })
  /** The partitions that a recovery holds, and whose copies they wait for. */
  waiting = (): WaitingPartitions => ({ partitions: [], awaited: [] })
  /** Says which replicas keep this member unready, if any. Call it after a linearizable read. */
  awaitedReplicas: () => Promise<string | undefined> = async () => undefined
  /** Whether the last attempt to open this member's partitions failed. */
  isStorageFailing = false
  /** Time until all partitions of a new topic have leaders. */
  readonly leaderWaits = new Histogram(waitSeconds)
}
