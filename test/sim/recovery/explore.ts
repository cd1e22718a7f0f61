import { addUsers } from './access.js'
import { Operator } from './operator.js'
import { Oracle } from './oracle.js'
import { drawScenario, formatScenario, parseScenario, type Scenario, shrink } from './scenario.js'
import { Site } from './site.js'
import { type Stage, steps } from './steps.js'

export interface ExploreOptions {
  readonly members?: number
  /** Replaces the seed's scenario. The seed still decides the timing. */
  readonly steps?: string
  readonly shrink?: boolean
  readonly note?: (line: string) => void
}

/** `kinds` names each kind of violation, and is empty if the seed passes. */
export async function runRecoverySeed(
  seed: number,
  options: ExploreOptions = {},
): Promise<{ failure?: string; kinds: string[] }> {
  const scenario = options.steps
    ? parseScenario(options.steps)
    : drawScenario(seed, options.members)
  const violations = await play(seed, scenario, options.note)
  const lines = [formatScenario(scenario)]
  for (const [kind, detail] of violations) {
    lines.push(`  ${kind}: ${detail.replaceAll('\n', ' ')}`)
    if (!options.shrink) continue
    const least = await shrink(scenario, async (fewer) => (await play(seed, fewer)).has(kind))
    lines.push(`    shrunk: --seed ${seed} --steps '${formatScenario(least)}'`)
  }
  const kinds = [...violations.keys()]
  return { kinds, failure: kinds.length > 0 ? lines.join('\n') : undefined }
}

async function play(seed: number, scenario: Scenario, note = (_: string) => {}) {
  const site = new Site(scenario, seed, (line) => note(`${(site.nowMs / 1000).toFixed(1)} ${line}`))
  const oracle = new Oracle(site)
  const stage = { site, oracle, operator: new Operator(site, oracle), images: new Map() }
  // Simulated time would not wait for Web Crypto's threads. Without it, age uses JavaScript.
  const { importKey } = crypto.subtle
  crypto.subtle.importKey = () => Promise.reject(new DOMException('simulated', 'NotSupportedError'))
  try {
    await perform(stage, scenario)
  } catch (error) {
    oracle.violations.set('the run fails', error.stack)
  } finally {
    crypto.subtle.importKey = importKey
  }
  return oracle.violations
}

async function perform(stage: Stage, scenario: Scenario): Promise<void> {
  const { site, oracle, operator } = stage
  for (const name of site.names) site.launch(name)
  await site.settle(30_000)
  if (site.has('users')) await addUsers(site)
  await oracle.observe()
  while (site.has('backup') && site.backup.held.length === 0) {
    if (site.nowMs > 60_000) throw new Error('the first writes were not backed up')
    await site.wait(1200)
    await site.backup.audit()
  }
  for (const step of ['save', ...scenario.steps]) {
    site.note(step)
    const [name, ...operands] = step.split(' ')
    await steps[name].run(stage, ...operands)
    await site.settle()
    await oracle.observe()
  }
  site.note('the faults stop')
  site.partition([])
  site.setBackupAccess('working')
  for (const name of site.names) site.machine(name).disk.capacityBytes = Infinity
  await operator.finish()
}
