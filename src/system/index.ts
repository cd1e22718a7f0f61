import { SystemRandom } from '../base/random.js'
import { systemClock } from '../base/time/clock.js'
import { nextTurn, setImmediate } from '../base/time/timers.js'
import { extras } from '../extras/index.js'
import type { FullEnvironment } from '../member/extras.js'
import { workerChecker } from '../schema/worker-checker.js'
import { systemDisk } from './disk.js'
import { heapBytes } from './heap.js'
import { memoryBytes } from './memory-limit.js'
import { systemNetwork } from './network.js'

/** The real clock, disk, network, randomness and memory sizes, with backup and recovery. */
export const system: Pick<
  FullEnvironment,
  | 'clock'
  | 'disk'
  | 'network'
  | 'random'
  | 'heapBytes'
  | 'memoryBytes'
  | 'extras'
  | 'openAuditOutput'
  | 'openSchemaChecker'
  | 'readKeySet'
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
  extras,
  openSchemaChecker: workerChecker,
  readKeySet: async (source, signal) =>
    (await import('./read-key-set.js')).readKeySet(source, signal),
  openAuditOutput: async (options) =>
    (await import('./logs/audit-file.js')).AuditFile.open(options),
}
