import { type ExploreOptions, explore } from '../run/exploration.js'
import { seedJitter } from '../run/jitter.js'
import { addUsers } from './access.js'
import { checkBackup } from './backup-rules.js'
import { Operator } from './operator.js'
import { Oracle } from './oracle.js'
import { correctClocks, markMoment, misdateFirstStart } from './programs/clocks.js'
import { startPrograms } from './programs/index.js'
import { checkRemoved } from './removed-machines.js'
import { drawScenario, parseScenario, type Scenario } from './scenario.js'
import { Site } from './site.js'
import type { Stage } from './step.js'
import { steps } from './steps.js'

export function runRecoverySeed(seed: number, options: ExploreOptions = {}) {
  const { steps, members } = options
  return explore(play, seed, steps ? parseScenario(steps) : drawScenario(seed, members), options)
}

async function play(seed: number, scenario: Scenario, note = (_: string) => {}) {
  using _jitter = seedJitter(seed)
  const site = new Site(scenario, seed, (line) => note(`${(site.nowMs / 1000).toFixed(1)} ${line}`))
  const oracle = new Oracle(site)
  const operator = new Operator(site, oracle)
  const stage = { site, oracle, operator, images: new Map(), snapshots: [] }
  // Simulated time would not wait for Web Crypto's threads. Without it, age uses JavaScript.
  const { importKey } = crypto.subtle
  crypto.subtle.importKey = () => Promise.reject(new DOMException('simulated', 'NotSupportedError'))
  try {
    await perform(stage, scenario, seed)
  } catch (error) {
    oracle.violations.set('the run fails', error.stack)
  } finally {
    crypto.subtle.importKey = importKey
  }
  return oracle.violations
}

async function perform(stage: Stage, scenario: Scenario, seed: number): Promise<void> {
  const { site, oracle, operator } = stage
  misdateFirstStart(site, seed)
  for (const name of site.names) site.launch(name)
  await site.settle(30_000)
  if (site.has('topics')) await oracle.records.create('a')
  if (site.has('users')) await addUsers(site)
  await oracle.observe()
  while (site.has('backup') && site.backup.held.length === 0) {
    if (site.nowMs > 60_000) throw new Error('the first writes were not backed up')
    await site.wait(1200)
    await site.backup.audit()
  }
  await correctClocks(stage)
  const programs = await startPrograms(stage, seed)
  for (const step of ['save', ...scenario.steps]) {
    site.note(step)
    if (site.has('topics') || site.has('clocks')) await site.backup.audit()
    const [name, ...given] = step.split(' ')
    const { takes, run } = steps[name]
    // A step passes over the machines that are not members at the time.
    const operands = given.map((operand, at) =>
      ['one', 'some'].includes(takes[at])
        ? [...operand].filter((each) => site.names.includes(each)).join('')
        : operand,
    )
    if (!operands.includes('')) await run(stage, ...operands)
    oracle.ledger.noteStops()
    await site.settle()
    await oracle.observe()
    for (const program of programs) await program.afterStep()
    await checkBackup(stage)
    await markMoment(stage)
  }
  site.note('the faults stop')
  site.partition([])
  site.setBackupAccess('working')
  for (const name of site.names) site.machine(name).disk.capacityBytes = Infinity
  await operator.finish()
  for (const program of programs) await program.finish()
  await checkRemoved(stage, seed, (name, ...operands) => steps[name].run(stage, ...operands))
}
