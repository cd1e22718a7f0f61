import { availableParallelism } from 'node:os'
import type { Logger } from '../../base/logging/logger.js'
import type { MemberConfiguration } from '../configuration/index.js'
import { cgroupOf, type ReadText, readText } from './cgroup.js'
import { memoryBytes } from './memory-limit.js'

const minCores = 4
/** More would only wait for the main thread. */
const maxDefaultThreads = 8
/** Keeps the threads' heaps, which no budget covers, to about a tenth of the memory. */
const memoryPerThreadBytes = 512 * 1024 * 1024

/** Returns the number of I/O threads for a member that has its own process. */
export function chooseIoThreads(
  { ioThreads, grpcServer, memoryLimitBytes }: MemberConfiguration,
  logger: Logger,
): number {
  const { platform, versions } = process
  if (platform !== 'linux' || 'bun' in versions || 'deno' in versions) {
    if (ioThreads) logger.warn('ignoring --io-threads: it requires Node.js on Linux')
    return 0
  }
  if (ioThreads !== undefined || grpcServer === 'grpc-js') return ioThreads ?? 0
  const cores = Math.min(availableParallelism(), cpuQuota(readText))
  return defaultIoThreads(cores, memoryLimitBytes || memoryBytes())
}

/** Leaves half of the cores to the main thread, the disk, LevelDB and garbage collection. */
export function defaultIoThreads(cores: number, availableBytes: number): number {
  if (cores < minCores) return 0
  return Math.floor(Math.min(cores / 2, availableBytes / memoryPerThreadBytes, maxDefaultThreads))
}

/** The number of cores that the process's cgroups allow, or Infinity. Node 20 ignores this limit. */
export function cpuQuota(read: ReadText): number {
  const { version, folders } = cgroupOf('cpu', read)
  const quotas = folders.map((folder) => {
    const [quota, period] =
      version === 2
        ? read(`${folder}/cpu.max`).split(' ')
        : [read(`${folder}/cpu.cfs_quota_us`), read(`${folder}/cpu.cfs_period_us`)]
    return Number(quota) / Number(period)
  })
  // No limit is "max" in v2, and -1 in v1.
  return Math.min(...quotas.filter((cores) => cores > 0))
}
