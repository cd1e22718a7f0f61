import { randomInt } from 'node:crypto'
import { writeFileSync } from 'node:fs'
import { parseArgs } from 'node:util'
import { etcdSubject, etcdVersion, member } from '../bench-subjects.js'
import { exitOnSignals, machineLine } from '../program.js'
import { selectJobs } from './catalogue.js'
import { costLine, renderReport } from './report.js'
import { runWide } from './run.js'
import type { WideResults } from './site-runner.js'

const usage = `Usage: npm run bench:wide -- [options]

  --seed N        seed of the keys and values (default: a new one, which is printed)
  --jobs PATTERN  run only the jobs that match this regular expression, and their baselines
  --scale N       multiply every size (default 1)
  --rounds N      samples per job, interface and size (default 3)
  --minutes N     time limit: slow jobs get as few as two rounds, and none starts after it
  --list          print the jobs and their usual sizes
  --no-etcd       do not compare with the etcd, etcdctl and etcdutl on the PATH

Each result goes to stderr at once, as a median and a range. The report goes to stdout at the end,
or after Ctrl-C. The exit code is 1 if any job fails or is not run.
`

const { values } = parseArgs({
  options: {
    seed: { type: 'string', default: `${randomInt(2 ** 31)}` },
    jobs: { type: 'string', default: '' },
    scale: { type: 'string', default: '1' },
    rounds: { type: 'string', default: '3' },
    minutes: { type: 'string', default: 'Infinity' },
    list: { type: 'boolean', default: false },
    etcd: { type: 'boolean', default: true },
    help: { type: 'boolean', default: false },
  },
  allowNegative: true,
})

const [seed, scale] = [Number(values.seed), Number(values.scale)]
const [rounds, minutes] = [Number(values.rounds), Number(values.minutes)]
const groups = selectJobs(new RegExp(values.jobs))
const jobs = groups.flatMap((group) => group.jobs)
if (!Number.isSafeInteger(seed)) throw new Error('--seed must be an integer')
if (!(scale > 0 && Number.isFinite(scale))) throw new Error('--scale must be a positive number')
if (!(Number.isInteger(rounds) && rounds > 0))
  throw new Error('--rounds must be a positive integer')
if (!(minutes > 0)) throw new Error('--minutes must be a positive number')
if (jobs.length === 0) throw new Error(`no job matches "${values.jobs}": see --list`)

if (values.help) process.stdout.write(usage)
else if (values.list) for (const { name, size } of jobs) console.log(`${name}: ${size}`)
else {
  exitOnSignals()
  const version = values.etcd ? etcdVersion() : undefined
  console.log(`${machineLine()}\nSeed ${seed}; scale ${scale}; ${version ?? 'no etcd'}.\n`)
  const results: WideResults = { costs: [], failures: [] }
  const onFailure = (failure: string) => {
    results.failures.push(failure)
    console.error(`FAILED: ${failure}`)
  }
  // The requests that a failed job leaves behind can throw later.
  process.on('uncaughtException', (error) => onFailure(`uncaught: ${error?.stack ?? error}`))
  process.on('exit', () => writeFileSync(process.stdout.fd, renderReport(jobs, results)))
  await runWide({
    groups,
    metastore: member('metastore', []),
    etcd: version === undefined ? undefined : etcdSubject(),
    seed,
    scale,
    rounds,
    repeatMs: 50,
    timeoutMs: 30_000 * Math.max(scale, 1),
    limitMs: minutes * 60_000,
    onCost(cost) {
      results.costs.push(cost)
      console.error(costLine(cost))
    },
    onFailure,
  })
  // A job that timed out may still hold this process open.
  process.exit(results.failures.length > 0 ? 1 : 0)
}
