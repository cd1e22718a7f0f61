import type { Startup } from '../startup.js'

/** The memory that a member may use, in bytes. Infinity if it is unknown. */
export function availableMemory({
  configuration,
  environment,
}: Pick<Startup, 'configuration' | 'environment'>): number {
  return configuration.memoryLimitBytes || (environment.memoryBytes?.() ?? Number.POSITIVE_INFINITY)
}
