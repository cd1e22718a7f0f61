import { type EngineName, engineNames } from '../../support/member-process.js'
import { coreOnly } from '../../support/scope.js'

/** The size of the run. The default is a short run of 5,000 operations per engine. */
export interface DifferentialSettings {
  readonly seeds: readonly number[]
  readonly operations: number
  readonly engines: readonly EngineName[]
}

/**
 * Reads these variables:
 * - METASTORE_DIFFERENTIAL_SEEDS: the number of seeds, starting at 1
 * - METASTORE_DIFFERENTIAL_SEED: run only this seed
 * - METASTORE_DIFFERENTIAL_OPERATIONS: operations per seed
 * - METASTORE_DIFFERENTIAL_ENGINE: run only this engine
 */
export function readSettings(environment: NodeJS.ProcessEnv): DifferentialSettings {
  const read = (name: string) => environment[`METASTORE_DIFFERENTIAL_${name}`]
  const seed = read('SEED')
  const seedCount = Number(read('SEEDS') ?? (coreOnly ? 8 : 20))
  const engine = read('ENGINE')
  return {
    seeds:
      seed === undefined
        ? Array.from({ length: seedCount }, (_, index) => index + 1)
        : [Number(seed)],
    operations: Number(read('OPERATIONS') ?? 250),
    engines: engineNames.filter((name) => engine === undefined || name === engine),
  }
}
