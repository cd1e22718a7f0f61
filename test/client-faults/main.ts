import { setMaxListeners } from 'node:events'
import { parseArgs } from 'node:util'
import { runMirror } from './mirror.js'
import type { Violation } from './observations.js'
import {
  describeMirrorPlan,
  describePlan,
  mirrorPlanOf,
  planOf,
  type Setup,
  setups,
} from './plan.js'
import {
  applicationBugs,
  bugGroups,
  mirrorBugs,
  planFor,
  planForApplication,
  planForMirrorBug,
  plantedBugs,
  replacing,
} from './planted-bugs.js'
import { type Result, runApplication, runPlan } from './run.js'

const usage = `Usage: npm run test:client-faults -- [options]

Runs the client's recipes and the mirror against real servers while it injects network, server and application faults.

  --seed S            first seed (default: 1)
  --seeds N           number of seeds (default: 1 with --seed, otherwise 20)
  --concurrency N     seeds that run at the same time (default: 6)
  --setup NAME        ${setups.join(', ')} (default: chosen by the seed; etcd for the mirror)
  --only NAME         recipes or mirror (default: recipes, and the mirror for odd seeds)
  --recovery-limit S  seconds that recipes may take to work again after the faults (default: 5)
  --planted-bugs      also check that each planted bug is found
`

const { values } = parseArgs({
  options: {
    seed: { type: 'string' },
    seeds: { type: 'string' },
    concurrency: { type: 'string', default: '6' },
    setup: { type: 'string' },
    only: { type: 'string' },
    'recovery-limit': { type: 'string', default: '5' },
    'planted-bugs': { type: 'boolean', default: false },
    help: { type: 'boolean', default: false },
  },
})
const firstSeed = Number(values.seed ?? 1)
const seeds = Number(values.seeds ?? (values.seed === undefined ? 20 : 1))
const concurrency = Number(values.concurrency)
const limitMs = Number(values['recovery-limit']) * 1000
const setup = values.setup as Setup | undefined
const isValid =
  [firstSeed, seeds, concurrency].every(Number.isInteger) &&
  concurrency > 0 &&
  limitMs > 0 &&
  [undefined, 'recipes', 'mirror'].includes(values.only) &&
  (setup === undefined || setups.includes(setup))
if (values.help || !isValid) {
  process.stdout.write(usage)
  process.exit(values.help ? 0 : 2)
}

/** Longer than the limit, to tell slow recovery from none. */
const patienceMs = Math.max(limitMs, 20_000)
const recoveriesMs: number[] = []
let failures = 0

function print(line: string): void {
  process.stdout.write(`${line}\n`)
}

function fail(title: string, details: readonly string[]): void {
  failures++
  print([`FAILED ${title}`, ...details].join('\n    '))
}

function seconds(ms = 0): string {
  return `${(ms / 1000).toFixed(1)} s`
}

function runSeed(seed: number): Promise<void> {
  const plan = planOf(seed, setup)
  return judge(`seed ${seed} (${describePlan(plan)})`, runPlan(plan, { patienceMs }))
}

function runMirrorSeed(seed: number): Promise<void> {
  const plan = mirrorPlanOf(seed, setup)
  return judge(`mirror seed ${seed} (${describeMirrorPlan(plan)})`, runMirror(plan, { patienceMs }))
}

async function judge(title: string, result: Promise<Result>): Promise<void> {
  try {
    const { violations, recoveryMs, slowestRecipe, events } = await result
    recoveriesMs.push(recoveryMs)
    const problems = violations.slice(0, 8).map(({ check, message }) => `${check}: ${message}`)
    if (recoveryMs > limitMs) problems.push(`slow: ${slowestRecipe} took ${seconds(recoveryMs)}`)
    if (problems.length > 0) fail(title, problems)
    else
      print(`ok ${title}: ${events} events, recovered in ${seconds(recoveryMs)} (${slowestRecipe})`)
  } catch (error) {
    fail(title, [error.stack])
  }
}

async function runPlantedBugs(names: readonly string[]): Promise<void> {
  const bugs = names.map((name) => plantedBugs[name])
  const wrap = (client) =>
    replacing(client, Object.assign({}, ...bugs.map((bug) => bug.methods(client))))
  // These checks report a bug only when they give up waiting.
  const waits = bugs.every(({ check }) => check === 'leak' || check === 'recovery')
  const { violations } = await runPlan(planFor(bugs[0]), {
    patienceMs: waits ? 3000 : patienceMs,
    wrap,
    until: bugs[0].message,
  })
  for (const name of names) {
    const bug = plantedBugs[name]
    const messages = violations.filter(({ check }) => check === bug.check).map((one) => one.message)
    const found = messages.find((message) => bug.message.test(message))
    if (found) print(`ok planted bug: ${name} (${found})`)
    else fail(`planted bug not found: ${name}`, messages)
  }
}

async function runApplicationBug(name: string): Promise<void> {
  const bug = applicationBugs[name]
  // A planted call never settles, so any patience finds it.
  expectAll(name, bug.messages, await runApplication(planForApplication(bug), 500, name))
}

async function runMirrorBug(name: string): Promise<void> {
  const bug = mirrorBugs[name]
  // The planted status never changes, so any wait finds it.
  const { violations } = await runMirror(planForMirrorBug(), { patienceMs, cutOffMs: 500, bug })
  expectAll(name, bug.messages, violations)
}

function expectAll(name: string, patterns: readonly RegExp[], violations: readonly Violation[]) {
  const messages = violations.map(({ message }) => message)
  const isFound = patterns.every((pattern) => messages.some((one) => pattern.test(one)))
  if (isFound) print(`ok planted bug: ${name} (${messages.join('; ')})`)
  else fail(`planted bug not found: ${name}`, messages)
}

// Many watches share one signal.
setMaxListeners(0)
// Exiting, unlike dying of a signal, removes the child processes and temporary folders.
for (const signal of ['SIGINT', 'SIGTERM']) process.on(signal, () => process.exit(1))
process.on('unhandledRejection', (error: Error) => fail('unhandled rejection', [error?.stack]))

const allSeeds = Array.from({ length: seeds }, (_, index) => firstSeed + index)
const bugRuns = (runs: (() => Promise<void>)[]) => (values['planted-bugs'] ? runs : [])
const mirrorRuns = [
  ...allSeeds
    .filter((seed) => values.only === 'mirror' || seed % 2 === 1)
    .map((seed) => () => runMirrorSeed(seed)),
  ...bugRuns(Object.keys(mirrorBugs).map((name) => () => runMirrorBug(name))),
]
const recipeRuns = [
  ...allSeeds.map((seed) => () => runSeed(seed)),
  ...bugRuns(bugGroups.map((names) => () => runPlantedBugs(names))),
  ...bugRuns(Object.keys(applicationBugs).map((name) => () => runApplicationBug(name))),
]
// The mirror's runs mostly wait, so they start first.
const runs = [
  ...(values.only === 'recipes' ? [] : mirrorRuns),
  ...(values.only === 'mirror' ? [] : recipeRuns),
].values()
await Promise.all(
  Array.from({ length: concurrency }, async () => {
    for (const run of runs) await run()
  }),
)

recoveriesMs.sort((left, right) => left - right)
const median = seconds(recoveriesMs[recoveriesMs.length >> 1])
print(
  `${seeds} seeds, ${failures} failures; recovery: median ${median}, max ${seconds(recoveriesMs.at(-1))}`,
)
process.exit(failures === 0 ? 0 : 1)
