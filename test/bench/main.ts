import { writeFileSync } from 'node:fs'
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
  splitFlags,
} from './bench-subjects.js'
import { exitOnSignals, machineLine } from './program.js'

const usage = `Usage: npm run bench -- [options]

  --rounds N          number of rounds; medians are reported (default 3)
  --seconds N         measurement time per row and round (default 5)
  --everyday N        measurement time in seconds per everyday scenario and round (default 60)
  --age N             writes that age the servers before "everyday load", "busy machine", "quiet cluster",
                      and the put, range and txn rates of "empty server" and "three members" (default 7500)
  --max-warm-up N     limit in seconds for warming up until a row's rate is steady, which takes
                      at least 6, and the warm-up of the everyday load; 0 skips it (default 20)
  --warm-up N         seconds of unmeasured load at the start of each measurement (default 0.5)
  --keys N            number of 256-byte values in the data set and in the growing store, which is
                      also measured at 1% and 10% of that; the jobs of "CPU cost" grow with it too;
                      so do the stores of "encrypted backup" and "record backup"; 0 skips all five
                      (default 1000000)
  --rows TEXT         run only rows that contain TEXT (separate alternatives with |); "everyday load",
                      "busy machine", "quiet cluster", "empty server", "TLS and users", "I/O threads",
                      "noisy neighbour", "data set", "growing store", "CPU cost", "three members",
                      "request cost", "Go clients", "topics", "continuous backup", "encrypted backup"
                      and "record backup" select a section; the delays of "quiet cluster" need cc,
                      "Go clients" needs etcd's benchmark program on the PATH, and "request cost" needs perf
  --missed N          puts that a member misses in the catch-up benchmark (default 100000)
  --kills N           leader kills per round (default 3)
  --column L: FLAGS   add a column L for metastore started with FLAGS; repeatable
                      (default "metastore: --engine level")
  --node-flags=FLAGS  add these Node or V8 flags to those from deploy/launcher.sh
  --brief             print one number per cell, without ranges, latencies and CPU times
  --output FILE       also write the tables to FILE, after every measurement
  --memory            add a column for the memory engine
  --baseline COMMIT   add a column for an earlier commit, which is built on first use; repeatable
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
    everyday: { type: 'string', default: '60' },
    age: { type: 'string', default: '7500' },
    brief: { type: 'boolean', default: false },
    'max-warm-up': { type: 'string', default: '20' },
    'warm-up': { type: 'string', default: '0.5' },
    keys: { type: 'string', default: '1000000' },
    rows: { type: 'string', default: '' },
    missed: { type: 'string', default: '100000' },
    kills: { type: 'string', default: '3' },
    column: { type: 'string', multiple: true, default: ['metastore: --engine level'] },
    'node-flags': { type: 'string', default: '' },
    output: { type: 'string' },
    memory: { type: 'boolean', default: false },
    baseline: { type: 'string', multiple: true, default: [] },
    etcd: { type: 'boolean', default: true },
    patience: { type: 'string', default: '0' },
    processes: { type: 'string', default: '2' },
    help: { type: 'boolean', default: false },
  },
  allowNegative: true,
})

const nodeFlags = splitFlags(values['node-flags'])

if (values.help) process.stdout.write(usage)
else await bench()

async function bench(): Promise<void> {
  exitOnSignals()
  const options: BenchOptions = {
    subjects: [
      ...values.column.map((column) => memberColumn(column, { nodeFlags })),
      ...(values.memory
        ? [member('metastore (memory)', ['--engine', 'memory'], { nodeFlags })]
        : []),
      ...(await Promise.all(values.baseline.map(baseline))),
      ...(values.etcd && etcdVersion() !== undefined ? [etcdSubject()] : []),
    ],
    time: {
      maxWarmUpSeconds: wholeNumber('max-warm-up', 0),
      warmUpSeconds: seconds('warm-up', 0),
      measureSeconds: seconds('seconds', 0.1),
    },
    everyday: { seconds: seconds('everyday', 1), objects: 20_000 },
    agingWrites: wholeNumber('age', 0),
    brief: values.brief,
    rounds: wholeNumber('rounds', 1),
    keys: wholeNumber('keys', 0),
    rows: values.rows,
    missedPuts: wholeNumber('missed', 1),
    leaderKills: wholeNumber('kills', 1),
    processes: wholeNumber('processes', 1),
    retryBudgetMs: wholeNumber('patience', 0) * 60_000,
    log: (line) => process.stderr.write(`${line}\n`),
  }
  const heading = conditions(options)
  process.stdout.write(heading)
  const { markdown, failures } = await runBench({
    ...options,
    save(tables) {
      if (values.output !== undefined) writeFileSync(values.output, heading + tables)
    },
  })
  process.stdout.write(markdown)
  if (failures.length > 0) process.exitCode = 1
}

async function baseline(commit: string): Promise<BenchSubject> {
  const program = join(await builtRelease(commit), 'dist', 'main.js')
  return member(commit, [], { program, nodeFlags })
}

function seconds(option: 'seconds' | 'everyday' | 'warm-up', least: number): number {
  const number = Number(values[option])
  if (Number.isFinite(number) && number >= least) return number
  throw new Error(`--${option} must be a number of at least ${least}`)
}

function wholeNumber(
  option: 'rounds' | 'age' | 'max-warm-up' | 'keys' | 'missed' | 'kills' | 'patience' | 'processes',
  least: number,
): number {
  const number = Number(values[option])
  if (!Number.isSafeInteger(number) || number < least) {
    throw new Error(`--${option} must be an integer of at least ${least}`)
  }
  return number
}

function launchLine({ name, launch }: BenchSubject): string[] {
  if (launch === undefined) return []
  const variables = Object.entries(launch.environment).map((setting) => setting.join('='))
  return [`Launch of ${name}: ${[...variables, 'node', ...launch.nodeFlags].join(' ')}`]
}

function conditions(options: BenchOptions): string {
  const { time, rounds, subjects, processes, everyday, agingWrites, brief } = options
  const details =
    "; range in parentheses; then p50 / p99 latency in ms; then the servers' CPU time per operation. Ratios: result; p99 latency; CPU time"
  return [
    machineLine(),
    `Servers: ${subjects.map(({ name }) => name).join(', ')}; ${etcdVersion() ?? 'no etcd on the PATH'}.`,
    ...subjects.flatMap(launchLine),
    `Results: median of ${rounds} rounds of ${time.measureSeconds} s (everyday load: ${everyday.seconds} s) after warming up for at most ${time.maxWarmUpSeconds} s, alternating servers${brief ? '' : details}.`,
    `Age: ${agingWrites} writes before the everyday and single-connection rows.`,
    `Load: etcd's benchmark program for Go clients, h2load for identical single-key requests, otherwise ${processes} load generator processes.`,
    '',
    '',
  ].join('\n')
}
