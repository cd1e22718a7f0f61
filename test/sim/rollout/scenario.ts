// What a seed does, as text that can be edited and replayed: `4 ready eager: set a hang, sleep 5, kill last`.

import { seededRandom } from '../../support/seeded-random.js'
import { parseWith, type Scenario } from '../run/exploration.js'
import { type Feature, features } from './setup.js'
import { steps } from './steps.js'
import { kinds } from './values.js'

/** The percentage of the seeds that have each. */
const shares: Record<Feature, number> = {
  ready: 75,
  'min-ready': 15,
  brief: 90,
  slow: 15,
  eager: 40,
  brutal: 20,
  uncached: 15,
  cold: 8,
  needy: 40,
  schema: 25,
  restricted: 15,
  etcd: 10,
  flaky: 40,
  creeping: 10,
  node: 25,
  throwing: 40,
  orderly: 40,
  closing: 40,
  piped: 20,
  job: 5,
  compacting: 30,
}

/** These look like failures of a good change. */
const lookAlikes = ['blip', 'finish', 'term', 'replace', 'scale', 'upgrade', 'database', 'ail']

export function drawScenario(seed: number, members?: number): Scenario<Feature> {
  const { below } = seededRandom(seed)
  const pick = <T>(items: readonly T[]): T => items[below(items.length)]
  const size = () => (below(16) === 0 ? 6 + below(11) : pick([1, 2, 2, 3, 3, 4, 4, 4, 5]))
  const operands = {
    keys: () => pick(['a', 'a', 'a', 'b', 'x', 'x', 'y', 'ab', 'ax']),
    kind: () => pick(['good', 'good', 'good', ...kinds]),
    pod: () => pick(['last', 'last', 'last', 'oldest', 'oldest', '0', '1']),
    seconds: () => pick([1, 1, 1, 2, 2, 3, 3, 5, 5, 8, 8, 13, 13, 20, 35, below(3) ? 4 : 70]),
    size,
  }
  const pool = Object.entries(steps).flatMap(([name, { weight }]) => Array(weight).fill(name))
  const draw = (name: string) => [
    [name, ...steps[name].takes.map((kind) => operands[kind]())].join(' '),
    ...(below(4) > 0 ? [`sleep ${operands.seconds()}`] : []),
  ]
  const any = (count: number) => Array.from({ length: count }, () => draw(pick(pool))).flat()
  // Most faults are harmless unless a change is under way.
  const incident = () =>
    below(10) === 0
      ? [
          ...draw('prepare'),
          ...any(below(2)),
          ...(below(2) ? draw('promote') : []),
          ...draw(pick(['upgrade', 'migrate', 'migrate'])),
        ]
      : [...draw(pick(['set', 'set', 'set', 'deploy'])), ...any(below(5))]
  const falseAlarm = () => [
    `set ${operands.keys()} good`,
    ...(below(2) ? ['guard'] : []),
    `sleep ${operands.seconds()}`,
    ...Array.from({ length: 1 + below(4) }, () => draw(pick(lookAlikes))).flat(),
  ]
  const drawn =
    below(5) === 0
      ? falseAlarm()
      : [...any(below(2)), ...incident(), ...(below(3) === 0 ? incident() : [])]
  const chosen = features.filter((feature) => below(100) < shares[feature])
  const scenario = { size: members ?? size(), features: chosen, steps: drawn }
  // In a third of the seeds, the programs are jobs that finish amid the other steps.
  const jobs = pick([0, 0, 0, 0, 1, 2])
  // A few of those fleets lack the flag.
  if (jobs > 0 && below(8) > 0 && !chosen.includes('job')) chosen.push('job')
  for (let count = jobs; count > 0; count--)
    drawn.splice(1 + below(drawn.length), 0, ...draw(pick(['finish', 'batches', 'batches'])))
  if (below(12) === 0) drawn.splice(below(drawn.length), 0, 'rotate 100')
  // These show their faults only if they last, and a rescue only beside a long bake time.
  const lasting = below(25)
  if (lasting === 0) drawn.unshift('churn 100', `sleep ${pick([5, 100])}`)
  if (lasting === 1) {
    drawn.unshift('rekey 70', `sleep ${pick([5, 45, 45])}`)
    return { ...scenario, features: chosen.filter((feature) => feature !== 'brief') }
  }
  return scenario
}

export function parseScenario(text: string): Scenario<Feature> {
  const patterns = () => ({
    keys: '[abxy]+',
    kind: `(${kinds.join('|')})`,
    pod: '(last|oldest|\\d+)',
    seconds: '\\d+',
    size: '[1-9]\\d*',
  })
  return parseWith({ maxSize: 200, features, steps, patterns }, text)
}
