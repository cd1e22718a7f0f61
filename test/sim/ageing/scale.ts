import type { MemberTuning } from '../../../src/member/environment.js'
import * as partitions from '../../../src/topics/partitions/index.js'
import type { Site } from './site.js'

export const dayMs = 10_000
export const weekMs = 7 * dayMs
/** What stands for a mebibyte. */
const mebibyte = 512

/** The scarce resource holds about twice the five minutes of history that are always kept. */
const limits = {
  memory: { memoryBytes: 768 * mebibyte, diskBytes: 16_384 * mebibyte },
  disk: { memoryBytes: 16_384 * mebibyte, diskBytes: 3072 * mebibyte },
}

/** Defaults that `init` leaves alone, to scale. Fewer Raft heartbeats save CPU time. */
const scaledFlags = [
  `--backup-every=${dayMs}ms`,
  `--backup-retention=${weekMs}ms`,
  '--snapshot-catchup-entries=100',
  '--heartbeat-interval=400',
  '--election-timeout=2000',
]

const partitionSizes = { maxSealedBytes: 128 * mebibyte, recordFileBytes: 64 * mebibyte }

/** The default file sizes, to scale. */
const scaledTuning: MemberTuning = {
  storage: { segmentBytes: 64 * mebibyte, catchUpBytes: 256 * mebibyte },
  indexSaving: { intervalMs: weekMs, leastChanges: 100 },
  partitions: {
    ...partitions,
    openPartitionGroups: (options) =>
      partitions.openPartitionGroups({
        ...options,
        storage: { ...options.storage, ...partitionSizes },
      }),
  },
}

export function scaleDown(site: Site, scarce: keyof typeof limits): void {
  const { memoryBytes, diskBytes } = limits[scarce]
  site.flags.push(`--memory-limit-bytes=${memoryBytes}`, ...scaledFlags)
  site.tuning = scaledTuning
  site.onLaunch = ({ disk }) => {
    disk.capacityBytes = diskBytes
    disk.countsRows = true
    disk.note = () => {}
  }
}
