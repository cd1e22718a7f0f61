import { messageOf } from '../../src/base/errors/errors.js'
import type { Outcome, Simulation } from './run/simulation.js'

const { mode, rules, members, twice, trace, steps, shrink }: Simulation = JSON.parse(
  process.argv[2],
)
const note = (line: string) => trace && process.stdout.write(`${line}\n`)

const loaded = load()

process.on('message', async (seed: number) => {
  const run = await loaded
  const outcome = await run(seed).catch((error) => ({ failure: messageOf(error) }))
  // An unhandled rejection must surface, and the trace be written, before the seed is reported.
  setImmediate(() => process.stdout.write('', () => process.send?.(outcome ?? {})))
})

/** Imports only what the mode needs, because every failure costs a new worker. */
async function load(): Promise<(seed: number) => Promise<Outcome | undefined>> {
  // These modes create an error for every request that fails.
  if (!trace && ['recovery', 'rollout'].includes(mode)) Error.stackTraceLimit = 0
  switch (mode) {
    case 'ageing': {
      const { runAgeingSeed } = await import('./ageing/ageing.js')
      return async (seed) => void (await runAgeingSeed(seed, { note }))
    }
    case 'recovery': {
      const { runRecoverySeed } = await import('./recovery/explore.js')
      return async (seed) => runRecoverySeed(seed, { members, steps, shrink, note })
    }
    case 'rollout': {
      const { runRolloutSeed } = await import('./rollout/explore.js')
      return async (seed) => runRolloutSeed(seed, { members, steps, shrink, note })
    }
    case 'topic-changes': {
      const { TopicsRun } = await import('../topics/controller/topics-run.js')
      return async (seed) => void (await new TopicsRun(seed).play())
    }
    default: {
      const { runSeed } = await import('./run/run-seed.js')
      return async (seed) => {
        const options = { members, twice, keepsLines: trace, scenario: { prefixRules: rules } }
        const { failure, kind, counts, lines } = await runSeed(seed, options)
        for (const line of lines) note(line)
        return { failure: failure === undefined ? undefined : `${failure}\n  ${kind}`, counts }
      }
    }
  }
}
