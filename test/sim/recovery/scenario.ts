// What a seed does, as text that can be edited and replayed: `3 backup auto: blackout, recover a local`.

import { seededRandom } from '../../support/seeded-random.js'
import { parseWith } from '../run/exploration.js'
import { type Feature, features, machineNames, type Setup } from './site.js'
import { steps } from './steps.js'

export interface Scenario extends Setup {
  readonly steps: readonly string[]
}

export function drawScenario(seed: number, members?: number): Scenario {
  const { below } = seededRandom(seed)
  const pick = <T>(items: readonly T[]): T => items[below(items.length)]
  const size = members ?? pick([1, 1, 3, 3, 3, 3, 3, 5])
  const chosen: Feature[] = below(3) > 0 ? ['backup'] : []
  // Encryption in JavaScript is slow.
  if (chosen.length > 0 && below(25) === 0) chosen.push('keys')
  if (below(3) > 0) chosen.push('auto')
  if (below(3) === 0) chosen.push('wal')
  if (seed % 11 < 5 && chosen.includes('backup')) chosen.push('loopback')
  if (seed % 4 === 0) chosen.push('users')
  if (seed % 8 === 0) chosen.push('owners')
  if (seed % 3 === 0) chosen.push('topics')
  if (seed % 5 < 2) chosen.push('programs')
  if (seed % 7 < 2 && chosen.includes('backup')) chosen.push('clocks')
  // The members that are left if every `grow` and `shrink` succeeds.
  let names = machineNames.slice(0, size)
  const one = () => pick(names)
  const some = () => names.filter(() => below(2) === 0).join('') || one()
  const named = chosen.includes('backup') ? ['backup', 'to'] : []
  if (chosen.includes('clocks')) named.push('time', 'time', 'time')
  const source = () => pick(['any', 'any', 'any', 'any', 'local', 'local', 'cluster', ...named])
  const operands = { one, some, source, count: () => 1 + below(pick([10, 40, 120])) }
  const pool = Object.entries(steps).flatMap(([name, { weight, needs }]) =>
    needs && !chosen.includes(needs) ? [] : Array<string>(weight).fill(name),
  )
  const draw = (name: string) => {
    const given = steps[name].takes.map((kind) => operands[kind]())
    const added = name === 'grow' && machineNames.find((each) => !names.includes(each))
    if (added) names = [...names, added].sort()
    if (name === 'shrink' && names.length > 1) names = names.filter((each) => each !== given[0])
    return [name, ...given].join(' ')
  }
  const any = (count: number) => Array.from({ length: count }, () => draw(pick(pool)))
  // Most steps are harmless while a quorum runs, and every source is right while all are equal.
  const incident = () => [
    ...(below(2) === 0 ? [`${pick(['kill', 'partition'])} ${one()}`] : []),
    ...(chosen.includes('users') ? ['restrict'] : []),
    draw(pick(['blackout', 'blackout', 'blackout', 'kill', 'wipe'])),
    ...any(below(3)),
    draw(pick(['recover', 'recover', 'race', 'prepare', 'interrupt'])),
    ...any(1 + below(4)),
  ]
  const drawn = [...any(below(3)), ...incident(), ...(below(3) === 0 ? incident() : [])]
  if (drawn.includes('restore-file'))
    drawn.splice(below(1 + drawn.indexOf('restore-file')), 0, 'snapshot')
  return { size, features: chosen, steps: drawn }
}

export function parseScenario(text: string): Scenario {
  const patterns = () => {
    const machine = `[${machineNames.join('')}]`
    const source = '(any|local|cluster|backup|to|time)'
    return { one: machine, some: `${machine}+`, source, count: '\\d+' }
  }
  return parseWith({ maxSize: machineNames.length, features, steps, patterns }, text)
}
