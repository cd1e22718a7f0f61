import { advise } from '../../remedies/advise.js'
import type { ProblemKind } from './kind.js'

const freeMemory = advise('free-memory')
const freeQuota = advise('free-quota')
const freeDisk = advise('free-disk')

/** Precedes the remedy of a disk that has set-aside data. */
export const setAsideRemedy = advise('move-set-aside-data', { folder: 'set-aside' })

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
  'leased-setting': {
    severity: 'warning',
    scope: 'cluster',
    names: 'prefixes',
    title: 'A setting under a schema is attached to a lease',
    remedy: advise('detach-setting'),
  },
  'prefix-quota': {
    severity: 'warning',
    scope: 'cluster',
    names: 'prefixes',
    title: 'A prefix has reached or is close to its quota',
    remedy: advise('free-prefix-quota'),
  },
  'schema-not-enforced': {
    severity: 'warning',
    scope: 'cluster',
    names: 'prefixes',
    title: 'A stored schema is not enforced as written',
    remedy: advise('correct-schema'),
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
