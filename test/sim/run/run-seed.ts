import { ClusterRun, type RunCounts, type RunOptions } from './cluster-run.js'
import { describe } from './member.js'

export interface SeedOptions extends RunOptions {
  /** Runs the seed twice to check determinism. */
  readonly twice?: boolean
}

export interface SeedResult {
  readonly seed: number
  /** Undefined if the run passed. */
  readonly failure: string | undefined
  /** A hash of the trace. */
  readonly fingerprint: string
  readonly counts: RunCounts
  /** A summary of the scenario. */
  readonly kind: string
  readonly lines: readonly string[]
}

/** Runs one seed. Any error fails it, including one raised in the background. */
export async function runSeed(seed: number, options: SeedOptions = {}): Promise<SeedResult> {
  const result = await runOnce(seed, options)
  if (options.twice !== true || result.failure !== undefined) return result
  const again = await runOnce(seed, options)
  if (again.fingerprint === result.fingerprint) return result
  return { ...result, failure: 'the same seed produced a different run' }
}

async function runOnce(seed: number, options: SeedOptions): Promise<SeedResult> {
  const run = new ClusterRun(seed, options)
  let failure: string | undefined
  const fail = (error: unknown) => {
    failure ??= describe(error)
  }
  const onRejection = (error: unknown) => fail(error)
  process.on('unhandledRejection', onRejection)
  try {
    await run.run()
  } catch (error) {
    fail(error)
  } finally {
    process.off('unhandledRejection', onRejection)
  }
  const { members, engines, faults } = run.scenario
  const kind = `${members.length} members (${engines.join(', ')}), ${faults.join(', ') || 'no faults'}`
  const { fingerprint, lines } = run.trace
  return { seed, failure, fingerprint, counts: run.counts, kind, lines }
}
