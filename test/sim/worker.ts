import { messageOf } from '../../src/base/errors/errors.js'
import { TopicsRun } from '../topics/controller/topics-run.js'
import { runAgeingSeed } from './ageing/ageing.js'
import { runDrillSeed } from './drill/drill.js'
import { runRecoverySeed } from './recovery/explore.js'
import { runSeed } from './run/run-seed.js'
import type { Outcome, Simulation } from './run/simulation.js'
import { volumeBugs } from './volumes/planted-bugs.js'
import { runVolumeSeed } from './volumes/volume-run.js'

const { mode, members, twice, trace, plant, steps, shrink }: Simulation = JSON.parse(
  process.argv[2],
)
const note = (line: string) => trace && process.stdout.write(`${line}\n`)

for (const { name, inject } of volumeBugs) if (plant && name.includes(plant)) inject()

process.on('message', async (seed: number) => {
  const outcome = await run(seed).catch((error) => ({ failure: messageOf(error) }))
  // An unhandled rejection must surface, and the trace be written, before the seed is reported.
  setImmediate(() => process.stdout.write('', () => process.send?.(outcome)))
})

async function run(seed: number): Promise<Outcome> {
  switch (mode) {
    case 'ageing':
      await runAgeingSeed(seed, { note })
      return {}
    case 'drill':
      // Waiting members create an error for every request that fails.
      if (!trace) Error.stackTraceLimit = 0
      await runDrillSeed(seed, {}, note)
      return {}
    case 'recovery':
      if (!trace) Error.stackTraceLimit = 0
      return runRecoverySeed(seed, { members, steps, shrink, note })
    case 'topic-changes':
      await new TopicsRun(seed).play()
      return {}
    case 'volumes':
      await runVolumeSeed(seed, note)
      return {}
    default: {
      const options = { members, twice, keepsLines: trace }
      const { failure, kind, counts, lines } = await runSeed(seed, options)
      for (const line of lines) note(line)
      return { failure: failure === undefined ? undefined : `${failure}\n  ${kind}`, counts }
    }
  }
}
