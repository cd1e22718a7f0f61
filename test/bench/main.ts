import { constants, cpus, totalmem } from 'node:os'
import { join } from 'node:path'
import { parseArgs } from 'node:util'
import { builtRelease } from '../upgrade/released-builds.js'
import { type BenchOptions, runBench } from './bench.js'
import {
  type BenchSubject,
  etcdSubject,
  etcdVersion,
  member,
  memberColumn,
} from './bench-subjects.js'

const usage = `Usage: npm run bench -- [options]

  --rounds N          number of rounds; medians are reported (default 3)
  --seconds N         measurement time per row and round (default 5)
  --warm-up N         seconds of load before each measurement (default 1)
  --keys N            number of 256-byte values in the data set; 0 skips it (default 1000000)
  --rows TEXT         run only rows that contain TEXT (separate alternatives with |); "empty server",
                      "TLS and users", "noisy neighbour", "data set", "three members", "Go clients",
                      "topics" and "continuous backup" select a section; "Go clients" needs etcd's
                      benchmark program on the PATH
  --missed N          puts that a member misses in the catch-up benchmark (default 100000)
  --kills N           leader kills per round (default 3)
  --column L: FLAGS   add a column L for metastore started with FLAGS; repeatable
                      (default "metastore (level): --engine level")
  --memory            add a column for the memory engine
  --baseline COMMIT   add a column for an earlier commit, which is built on first use
  --no-etcd           omit the column for the etcd on the PATH
  --patience N        total minutes to spend waiting out CPU steal on a virtual machine and
                      repeating affected rows (default 0)
  --processes N       load generator processes for rows that do not use h2load (default 2)

Results go to stdout and progress to stderr. Data is stored in the system's temporary directory
(about 3 GB per million keys) and deleted on exit, including Ctrl-C. The exit code is 1 if any
row fails.
`

const { values } = parseArgs({
  options: {
    rounds: { type: 'string', default: '3' },
    seconds: { type: 'string', default: '5' },
    'warm-up': { type: 'string', default: '1' },
    keys: { type: 'string', default: '1000000' },
    rows: { type: 'string', default: '' },
    missed: { type: 'string', default: '100000' },
    kills: { type: 'string', default: '3' },
    column: { type: 'string', multiple: true, default: ['metastore (level): --engine level'] },
    memory: { type: 'boolean', default: false },
    baseline: { type: 'string' },
    etcd: { type: 'boolean', default: true },
    patience: { type: 'string', default: '0' },
    processes: { type: 'string', default: '2' },
    help: { type: 'boolean', default: false },
  },
  allowNegative: true,
})

if (values.help) process.stdout.write(usage)
else await bench()

async function bench(): Promise<void> {
  // Exit normally on a signal, so that the exit handlers stop the servers and delete their data.
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const) {
    process.on(signal, () => process.exit(128 + constants.signals[signal]))
  }
  const options: BenchOptions = {
    subjects: [
      ...values.column.map(memberColumn),
      ...(values.memory ? [member('metastore (memory)', ['--engine', 'memory'])] : []),
      ...(values.baseline === undefined ? [] : [await baseline(values.baseline)]),
      ...(values.etcd && etcdVersion() !== undefined ? [etcdSubject()] : []),
    ],
    time: {
      warmUpSeconds: wholeNumber('warm-up', 0),
      measureSeconds: wholeNumber('seconds', 1),
    },
    rounds: wholeNumber('rounds', 1),
    keys: wholeNumber('keys', 0),
    rows: values.rows,
    missedPuts: wholeNumber('missed', 1),
    leaderKills: wholeNumber('kills', 1),
    processes: wholeNumber('processes', 1),
    retryBudgetMs: wholeNumber('patience', 0) * 60_000,
    log: (line) => process.stderr.write(`${line}\n`),
  }
  process.stdout.write(conditions(options))
  const { markdown, failures } = await runBench(options)
  process.stdout.write(markdown)
  if (failures.length > 0) process.exitCode = 1
}

async function baseline(commit: string): Promise<BenchSubject> {
  return member(commit, [], join(await builtRelease(commit), 'dist', 'main.js'))
}

function wholeNumber(
  option: 'rounds' | 'seconds' | 'warm-up' | 'keys' | 'missed' | 'kills' | 'patience' | 'processes',
  least: number,
): number {
  const number = Number(values[option])
  if (!Number.isSafeInteger(number) || number < least) {
    throw new Error(`--${option} must be an integer of at least ${least}`)
  }
  return number
}

function conditions({ time, rounds, subjects, processes }: BenchOptions): string {
  const cores = cpus()
  const [model = 'unknown'] = cores.map((core) => core.model)
  const memory = `${Math.round(totalmem() / 2 ** 30)} GiB`
  return [
    `Machine: ${cores.length} cores (${model}), ${memory}; Node ${process.version}.`,
    `Servers: ${subjects.map(({ name }) => name).join(', ')}; ${etcdVersion() ?? 'no etcd on the PATH'}.`,
    `Results: median of ${rounds} rounds of ${time.measureSeconds} s after a ${time.warmUpSeconds} s warm-up, alternating servers; range in parentheses; then p50 / p99 latency in ms. Ratios: result; p99 latency.`,
    `Load: etcd's benchmark program for Go clients, h2load for identical single-key requests, otherwise ${processes} load generator processes.`,
    '',
    '',
  ].join('\n')
}
