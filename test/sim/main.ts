import { parseArgs } from 'node:util'
import { runSeeds, seedsFrom } from './run/pool.js'
import { modes } from './run/simulation.js'
import { Summary } from './run/summary.js'

const usage = `Usage: npm run sim -- [options]

Runs whole clusters on simulated time, network and disks, injects faults, heals them and checks all invariants.
Runs are deterministic: the same seed gives the same run.

  --seeds N     number of seeds (default 100, or no limit with --minutes)
  --seed S      first seed (default 1); without --seeds or --minutes, run only this one
  --minutes N   start no more seeds after N minutes
  --members N   cluster size (default: 1, 3 or 5, depending on the seed)
  --jobs N      parallel processes (default 1)
  --twice       run each seed twice and compare the traces
  --trace       print the trace of each run
  --rules       add schemas, quotas and racing writes under them to each seed's run
  --planted     inject each planted bug and report how many seeds it takes to find it,
                up to --seeds N (default 200)
  --plant TEXT  inject only bugs whose names contain TEXT
  --recovery    run faults and \`recover\` in any order instead; ignores --twice
  --rollout     roll good and bad settings out to instances of \`run\` instead; --members is
                their number; ignores --twice
  --shrink      with either of those, reduce each failure to the steps that it needs
  --steps TEXT  with either, run these steps, such as '3 backup: blackout, recover a local'
  --topics      append to a topic instead, during moves, crashes, full disks and file damage;
                takes only --seeds, --seed, --twice, --trace and --plant
  --ageing      run for a scaled year on small disks and memory, without an operator, instead
  --topic-changes
                create, fill, move and delete many topics instead; has no trace

The last two ignore --members and --twice.
Failures go to stdout, each with the command that repeats it, and progress to stderr. The exit code is 1 if any seed fails.
`

const { values } = parseArgs({
  options: {
    seeds: { type: 'string' },
    seed: { type: 'string' },
    minutes: { type: 'string' },
    members: { type: 'string' },
    jobs: { type: 'string', default: '1' },
    twice: { type: 'boolean', default: false },
    trace: { type: 'boolean', default: false },
    rules: { type: 'boolean', default: false },
    planted: { type: 'boolean', default: false },
    plant: { type: 'string' },
    topics: { type: 'boolean', default: false },
    recovery: { type: 'boolean', default: false },
    rollout: { type: 'boolean', default: false },
    shrink: { type: 'boolean', default: false },
    steps: { type: 'string' },
    ageing: { type: 'boolean', default: false },
    'topic-changes': { type: 'boolean', default: false },
    help: { type: 'boolean', default: false },
  },
})

const mode = modes.find((name) => values[name])
const findsBugs = mode === undefined && (values.planted || values.plant !== undefined)

if (values.help) process.stdout.write(usage)
else if (values.rules && (mode || values.topics || findsBugs))
  reject('--rules cannot be combined with another mode or a search for planted bugs')
else if (!values.topics && !findsBugs) await simulate()
else if (values.minutes !== undefined)
  reject('--minutes does not apply to --topics or a search for planted bugs')
else if (values.topics) await simulateTopics()
else await findPlantedBugs()

async function simulate(): Promise<void> {
  const { first, count } = wantedSeeds()
  const { rules, twice, trace, steps, shrink } = values
  const members = values.members === undefined ? undefined : wholeNumber('members', values.members)
  const minutes = values.minutes === undefined ? Infinity : wholeNumber('minutes', values.minutes)
  const simulation = { mode, rules, members, twice, trace, steps, shrink }
  const summary = new Summary(simulation)
  process.stderr.write(`starting at seed ${first}, on Node ${process.version}\n`)
  await runSeeds(seedsFrom(first, count, minutes * 60_000), {
    simulation,
    // Parallel traces would interleave.
    jobs: trace ? 1 : wholeNumber('jobs', values.jobs),
    timeoutMs: (mode === 'ageing' ? 30 : 10) * 60_000,
    onOutcome: (seed, outcome) => summary.add(seed, outcome),
  })
  summary.print()
  process.exitCode = summary.failed.length > 0 ? 1 : 0
}

async function simulateTopics(): Promise<void> {
  // Imported late, because a process that only supervises workers need not load the server.
  const { topicBugs } = await import('./topics/planted-bugs.js')
  const { runTopicSeeds } = await import('./topics/run-seeds.js')
  const { first, count } = wantedSeeds()
  const seeds = Array.from({ length: count }, (_, at) => first + at)
  const planted = topicBugs.filter(({ name }) => values.plant && name.includes(values.plant))
  for (const { inject } of planted) inject()
  const failed = await runTopicSeeds(seeds, values, (line) => process.stdout.write(`${line}\n`))
  process.exitCode = failed > 0 ? 1 : 0
}

function wantedSeeds(): { readonly first: number; readonly count: number } {
  const first = wholeNumber('seed', values.seed ?? '1')
  if (values.minutes !== undefined && values.seeds === undefined) return { first, count: Infinity }
  const count = wholeNumber('seeds', values.seeds ?? (values.seed === undefined ? '100' : '1'))
  return { first, count }
}

async function findPlantedBugs(): Promise<void> {
  const { findPlantedBug, plantedBugs } = await import('./planted-bugs/find-planted-bug.js')
  const count = wholeNumber('seeds', values.seeds ?? '200')
  const seeds = Array.from({ length: count }, (_, at) => 1 + at)
  process.stdout.write('| bug | members | seeds | failure |\n| --- | --- | --- | --- |\n')
  for (const bug of plantedBugs.filter(({ name }) => name.includes(values.plant ?? ''))) {
    const { seed, failure } = await findPlantedBug(bug, seeds)
    const { name, members } = bug
    const seen = failure.split('\n', 1)[0]?.slice(0, 160) ?? ''
    process.stdout.write(`| ${name} | ${members} | ${seed ?? 'not found'} | ${seen} |\n`)
    if (seed === undefined) process.exitCode = 1
  }
}

function wholeNumber(name: string, text: string): number {
  const number = Number(text)
  if (Number.isSafeInteger(number) && number >= 1) return number
  return reject(`--${name} must be a positive integer, not ${text}`)
}

function reject(message: string): never {
  process.stderr.write(`${message}\n`)
  process.exit(2)
}
