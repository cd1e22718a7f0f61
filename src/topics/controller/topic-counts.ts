import { doubled, Histogram } from '../../base/histogram.js'

/** Exponential buckets starting at 10 ms. */
const waitSeconds = doubled(0.01, 12)

/** Topic counters since startup, exported at `/metrics`. */
export class TopicCounts {
  created = 0
  deleted = 0
  partitionsDeleted = 0
  groupsRunning = 0
  groupsStarted = 0
  groupsStopped = 0
  backupFailures = 0
  /** Time until all partitions of a new topic have leaders. */
  readonly leaderWaits = new Histogram(waitSeconds)
}
