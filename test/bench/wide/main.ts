import { randomInt } from 'node:crypto'
import { parseArgs } from 'node:util'
import { etcdSubject, etcdVersion, member } from '../bench-subjects.js'
import { exitOnSignals, machineLine } from '../program.js'
import { selectJobs } from './catalogue.js'
import { renderReport } from './report.js'
import { runWide } from './run.js'

const usage = `Usage: npm run bench:wide -- [options]

  --seed N        seed of the keys and values (default: a new one, which is printed)
  --jobs PATTERN  run only the jobs that match this regular expression, and their baselines
  --scale N       multiply every size (default 1)
  --list          print the jobs and their usual sizes
  --no-etcd       do not compare with the etcd, etcdctl and etcdutl on the PATH

Results go to stdout and progress to stderr. The exit code is 1 if any job fails.
`

const { values } = parseArgs({
  options: {
    seed: { type: 'string', default: `${randomInt(2 ** 31)}` },
    jobs: { type: 'string', default: '' },
    scale: { type: 'string', default: '1' },
    list: { type: 'boolean', default: false },
    etcd: { type: 'boolean', default: true },
    help: { type: 'boolean', default: false },
  },
  allowNegative: true,
})

const [seed, scale] = [Number(values.seed), Number(values.scale)]
const groups = selectJobs(new RegExp(values.jobs))
const jobs = groups.flatMap((group) => group.jobs)
if (!Number.isSafeInteger(seed)) throw new Error('--seed must be an integer')
if (!(scale > 0 && Number.isFinite(scale))) throw new Error('--scale must be a positive number')
if (jobs.length === 0) throw new Error(`no job matches "${values.jobs}": see --list`)

if (values.help) process.stdout.write(usage)
else if (values.list) for (const { name, size } of jobs) console.log(`${name}: ${size}`)
else {
  exitOnSignals()
  const version = values.etcd ? etcdVersion() : undefined
  console.log(`${machineLine()}\nSeed ${seed}; scale ${scale}; ${version ?? 'no etcd'}.\n`)
  const results = await runWide({
    groups,
    metastore: member('metastore', []),
    etcd: version === undefined ? undefined : etcdSubject(),
    seed,
    scale,
    repeatMs: 100,
    log: console.error,
  })
  process.stdout.write(renderReport(jobs, results))
  if (results.failures.length > 0) process.exitCode = 1
}
