import { seededRandom } from '../../support/seeded-random.js'
import { type ExploreOptions, explore, type Scenario } from '../run/exploration.js'
import { seedJitter } from '../run/jitter.js'
import { SimulatedClock } from '../simulated-clock.js'
import { Fleet } from './fleet.js'
import { checkGuarantee } from './guarantee.js'
import { Operator } from './operator.js'
import { checkProgress } from './progress.js'
import { drawScenario, parseScenario } from './scenario.js'
import { Server } from './server.js'
import { type Feature, Setup } from './setup.js'
import { steps } from './steps.js'
import { checkVerdicts } from './verdict-rules.js'

export function runRolloutSeed(seed: number, options: ExploreOptions = {}) {
  const { steps, members } = options
  return explore(play, seed, steps ? parseScenario(steps) : drawScenario(seed, members), options)
}

/** Passes `work` a fleet that serves good values, unless it is `cold`. */
export async function withFleet<T>(
  seed: number,
  { size, features }: Omit<Scenario<Feature>, 'steps'>,
  work: (fleet: Fleet) => Promise<T>,
  note = (_: string) => {},
): Promise<T> {
  const clock = new SimulatedClock()
  const random = seededRandom(seed)
  const setup = new Setup(features)
  using _jitter = seedJitter(seed)
  const server = await Server.open(clock, random, setup)
  const fleet = new Fleet(server, setup, (line) =>
    note(`${(clock.nowMs() / 1000).toFixed(2)} ${line}`),
  )
  await fleet.write({ a: 'good', b: 'good', x: 'good' })
  while (fleet.pods.length < size) fleet.add()
  if (setup.has('cold')) return await work(fleet)
  const { ledger, pods } = fleet
  const hasWorked = () => pods.every(({ program }) => program && ledger.hasWorked(program.run))
  const hasStarted = await fleet.until(hasWorked, setup.startMs + setup.turnMs + 5000)
  if (!hasStarted || ledger.trials.length > 0)
    ledger.violate('liveness, a first start is held up', `${ledger.trials.length} trials`)
  return await work(fleet)
}

function play(seed: number, scenario: Scenario<Feature>, note?: (line: string) => void) {
  const perform = async (fleet: Fleet) => {
    const stage = { fleet, operator: new Operator(fleet) }
    try {
      for (const step of scenario.steps) {
        fleet.note(step)
        const [name, ...operands] = step.split(' ')
        await steps[name].run(stage, ...operands)
      }
      fleet.note('the faults stop')
      await stage.operator.finish()
      checkGuarantee(fleet.ledger)
      checkVerdicts(fleet.ledger)
      checkProgress(fleet.ledger)
    } catch (error) {
      fleet.ledger.violate('the run fails', error.stack)
    }
    return fleet.ledger.violations
  }
  return withFleet(seed, scenario, perform, note)
}
