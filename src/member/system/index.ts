import { SystemRandom } from '../../base/random.js'
import { systemClock } from '../../base/time/clock.js'
import { nextTurn, setImmediate } from '../../base/time/timers.js'
import type { MemberEnvironment } from '../environment.js'
import { systemDisk } from './disk.js'
import { heapBytes } from './heap.js'
import { memoryBytes } from './memory-limit.js'
import { systemNetwork } from './network.js'

/** The real clock, disk, network, randomness and memory sizes. */
export const system: Pick<
  MemberEnvironment,
  | 'clock'
  | 'disk'
  | 'network'
  | 'random'
  | 'heapBytes'
  | 'memoryBytes'
  | 'restoreArchive'
  | 'openAuditOutput'
> = {
  clock: {
    ...systemClock,
    dateMs: () => Date.now(),
    defer: (callback) => void setImmediate(callback),
    nextTurn,
  },
  disk: systemDisk,
  network: systemNetwork,
  random: new SystemRandom(),
  heapBytes: heapBytes(),
  memoryBytes,
  restoreArchive: async (options) =>
    (await import('../install/restore/restore-latest.js')).restoreLatest(options),
  openAuditOutput: async (options) =>
    (await import('./logs/audit-file.js')).AuditFile.open(options),
}
