import type { ProblemKind } from './kind.js'

const freeMemory =
  'Delete keys and run `metastore compact now`, set `--auto-compaction-retention` or `--early-compaction=on`, or add memory. `metastore top` shows the largest prefixes.'
const freeQuota =
  'Delete keys and run `metastore compact now`, set `--early-compaction=on`, or raise `--quota-backend-bytes`. `metastore top` shows the largest prefixes.'
const freeDisk =
  "Free space or enlarge the disk. To shrink the data, delete keys and run `metastore compact now`, set `--early-compaction=on`, or shorten the topics' retention."

/** Precedes the remedy of a disk that has set-aside data. */
export const setAsideRemedy =
  "Unless topic partitions still wait for their best copy, move the folder `set-aside` from the member's data directory, and from any `--wal-dir`, to another disk. That needs no restart."

export const resourceKinds = {
  'disk-full': {
    severity: 'critical',
    scope: 'member',
    title: 'A disk is full',
    remedy: freeDisk,
  },
  'disk-low': {
    severity: 'warning',
    scope: 'member',
    title: 'A disk is nearly full',
    remedy: freeDisk,
  },
  'disk-slow': {
    severity: 'warning',
    scope: 'member',
    title: 'A disk is persistently slow',
    remedy:
      "Check the volume's I/O limits and what else uses it, or give the member a faster disk. If the disk is idle, check whether the member is short of CPU time.",
  },
  'quota-full': {
    severity: 'critical',
    scope: 'cluster',
    title: 'The storage quota is exceeded, and new data is rejected',
    remedy: freeQuota,
  },
  'quota-low': {
    severity: 'warning',
    scope: 'cluster',
    title: 'The storage quota is nearly used up',
    remedy: freeQuota,
  },
  'memory-full': {
    severity: 'critical',
    scope: 'cluster',
    title: 'Memory is full, and new data is rejected',
    remedy: freeMemory,
  },
  'memory-low': {
    severity: 'warning',
    scope: 'member',
    title: 'Memory is nearly full',
    remedy: freeMemory,
  },
  'history-large': {
    severity: 'warning',
    scope: 'member',
    title: 'History takes most of the memory for data',
    remedy:
      'Set or shorten `--auto-compaction-retention`, for example to 1h, set `--early-compaction=on`, or run `metastore compact 1h`.',
  },
} as const satisfies Record<string, ProblemKind>
