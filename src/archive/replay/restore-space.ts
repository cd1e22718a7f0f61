import { writableDiskBytes } from '../../base/disk/disk-guard.js'
import type { Plan } from '../format/index.js'

/** A restore copies a state up to this size out of its replay. A larger one stays where it is. */
export const maxCopiedBytes = 32 * 1024 * 1024
/** For the saved key index, and the tables that LevelDB is merging. */
const overhead = 1.3
/** The first WAL segment is preallocated. On a small disk, it is an eighth of the free space. */
const maxLogBytes = 4 * 1024 * 1024

export interface RestoreSizes {
  /** The memory engine saves its rows in a file, and takes no write without room for the next one. Default: `level`. */
  readonly engine?: 'level' | 'memory' | undefined
  /** The size of the topic records that are restored. Default: 0. */
  readonly recordsBytes?: number | undefined
  /** The most that the store has held since the snapshot, which the archive does not record. Default: 0. */
  readonly peakBytes?: number | undefined
  /** What else is on the disk, such as the old data. A member keeps a share of the whole disk free. Default: 0. */
  readonly usedBytes?: number | undefined
}

/** Estimates the free space that the data directory needs to restore a plan and then accept a write. */
export function restoreSpaceBytes(
  { bases }: Pick<Plan, 'bases'>,
  { engine, recordsBytes = 0, peakBytes = 0, usedBytes = 0 }: RestoreSizes = {},
): number {
  const stateBytes = Math.max(bases[0]?.sizeBytes ?? 0, peakBytes)
  const copiedBytes = engine === 'memory' ? 2 * stateBytes : Math.min(stateBytes, maxCopiedBytes)
  // Two snapshots are kept.
  const olderBytes = engine === 'memory' ? stateBytes : 0
  const logBytes = Math.min(stateBytes / 4, maxLogBytes)
  return Math.max(
    Math.ceil(overhead * stateBytes) + copiedBytes + recordsBytes,
    writableDiskBytes(stateBytes, olderBytes + logBytes + recordsBytes + usedBytes, {
      isStoredAsSnapshots: engine === 'memory',
    }) - usedBytes,
  )
}
