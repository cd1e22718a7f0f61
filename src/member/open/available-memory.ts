import type { MemoryLimits } from '../../store/index.js'
import type { MemberConfiguration } from '../configuration/index.js'
import type { MemberEnvironment } from '../environment.js'
import { automaticRowCacheBytes } from './row-cache-size.js'

interface Member {
  readonly configuration: MemberConfiguration
  readonly environment: Pick<MemberEnvironment, 'heapBytes' | 'memoryBytes'>
}

/** The memory that a member may use, in bytes. Infinity if it is unknown. */
export function availableMemory({ configuration, environment }: Member): number {
  return configuration.memoryLimitBytes || (environment.memoryBytes?.() ?? Number.POSITIVE_INFINITY)
}

export function memoryLimitsOf(member: Member, engine: 'level' | 'memory'): MemoryLimits {
  const availableBytes = availableMemory(member)
  return {
    availableBytes,
    heapBytes: member.environment.heapBytes ?? Number.POSITIVE_INFINITY,
    rowCacheBytes:
      member.configuration.rowCacheBytes ?? automaticRowCacheBytes(availableBytes, engine),
  }
}
