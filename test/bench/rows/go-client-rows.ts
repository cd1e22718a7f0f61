import { withCpuTime } from '../cpu-time.js'
import { type Group, type Servers, type Setup, standalone } from '../group.js'
import { etcdBenchmark, hasEtcdBenchmark } from '../load/etcd-benchmark.js'
import type { Measurement, RunTime, Step } from '../measurement.js'
import { steadyRate } from '../steady-rate.js'
import { bareLimitSteps } from './bare-limit-rows.js'
import { startTlsCluster } from './tls-cluster.js'

interface Workload {
  readonly name: string
  /** The arguments of etcd's `benchmark` program. */
  readonly command: readonly string[]
  /** A command that writes the keys that `command` reads. */
  readonly fill?: readonly string[]
}

interface Load {
  readonly workload: Workload
  readonly clients: number
  /** Roughly etcd's rate on two cores, which determines the minimum request count. */
  readonly requestsPerSecond: number
}

interface Target extends Servers {
  /** Tell the program how to reach the servers. */
  readonly flags: readonly string[]
  /** The latest rate of each load. The program takes a request count, not a duration. */
  readonly rates: Map<Load, number>
}

/** With fewer requests, the program prints no p99 latency. */
const minRequests = 100
const coldPuts = 2000
/** V8 optimizes for about this many requests. A single client's rate rises too slowly to show it. */
const maxPrimingPuts = 70_000
const primingPutsPerSecond = 7000
const maxConnections = 100
const manyKeys = 1_000_000

const put: Workload = { name: 'put', command: puts(256, manyKeys) }
const largePut: Workload = { name: 'put of 2 KB', command: puts(2048, manyKeys) }
/** The program's keys are zigzag varints, so the second one is the byte 2. */
const get: Workload = {
  name: 'get',
  command: ['range', '\x02'],
  fill: [...puts(256, 2), '--key-size=1', '--total=2'],
}
const list: Workload = {
  name: 'list of 500 x 2 KB, cached',
  command: ['range', '--prefix'],
  fill: [...puts(2048, 500), '--total=500', '--clients=50'],
}
const firstPage: Workload = {
  name: '500 of 100,000 x 2 KB, repeated',
  command: ['range', '--prefix', '--limit=500'],
  fill: [...puts(2048, 100_000), '--total=100000', '--clients=500'],
}

const singleMemberLoads: readonly Load[] = [
  { workload: put, clients: 1, requestsPerSecond: 2000 },
  { workload: put, clients: 100, requestsPerSecond: 7000 },
  { workload: put, clients: 1000, requestsPerSecond: 10_000 },
  { workload: get, clients: 100, requestsPerSecond: 10_000 },
  { workload: get, clients: 1000, requestsPerSecond: 10_000 },
  { workload: largePut, clients: 100, requestsPerSecond: 5000 },
]

/** These read from the whole key space, so each needs its own server. */
const listLoads: readonly Load[] = [
  { workload: list, clients: 10, requestsPerSecond: 100 },
  { workload: firstPage, clients: 10, requestsPerSecond: 50 },
]

const clusterLoads: readonly Load[] = [
  { workload: put, clients: 1, requestsPerSecond: 700 },
  { workload: put, clients: 100, requestsPerSecond: 3000 },
  { workload: largePut, clients: 1000, requestsPerSecond: 3000 },
  { workload: get, clients: 1000, requestsPerSecond: 6000 },
]

const coldStartStep: Step<Target> = {
  rows: [
    {
      name: `cold start, first ${coldPuts.toLocaleString('en-US')} puts, 1 client`,
      unit: 'requests/s',
    },
  ],
  measure: async (target) => [await run(target, put, 1, coldPuts)],
}

/** All benchmarks that need etcd's `benchmark` program, and the lower bounds to compare them with. */
export function goClientGroups({ maxWarmUpSeconds = 0 }: RunTime): readonly Group[] {
  const primingPuts = Math.min(maxPrimingPuts, maxWarmUpSeconds * primingPutsPerSecond)
  const groups: Group<Target>[] = [
    { lifetime: 'measurement', open: openSingleMember, steps: [coldStartStep] },
    {
      lifetime: 'group',
      open: openSingleMember,
      steps: singleMemberLoads.map((load) => stepOf('1 member', load, primingPuts)),
    },
    ...listLoads.map(
      (load): Group<Target> => ({
        lifetime: 'group',
        open: openSingleMember,
        steps: [stepOf('1 member', load, 0)],
      }),
    ),
    {
      lifetime: 'group',
      open: openTlsCluster,
      steps: clusterLoads.map((load) => stepOf('3 members with TLS', load, primingPuts)),
    },
  ]
  const obstacle = () =>
    hasEtcdBenchmark() ? undefined : "etcd's benchmark program is not on the PATH"
  return [standalone(bareLimitSteps), ...groups.map((group) => ({ ...group, obstacle }))]
}

function puts(valueBytes: number, keys: number): string[] {
  return ['put', '--sequential-keys', `--key-space-size=${keys}`, `--val-size=${valueBytes}`]
}

/** Sends `primingPuts` from many clients first, unless another step has already used the servers. */
function stepOf(servers: string, load: Load, primingPuts: number): Step<Target> {
  const { workload, clients } = load
  const label = clients === 1 ? '1 client' : `${clients.toLocaleString('en-US')} clients`
  return {
    rows: [{ name: `${servers}, ${workload.name}, ${label}`, unit: 'requests/s' }],
    async measure(target, time) {
      const { rates, flags } = target
      if (rates.size === 0 && primingPuts > 0) await run(target, put, maxConnections, primingPuts)
      if (!rates.has(load) && workload.fill !== undefined)
        await etcdBenchmark([...flags, ...workload.fill])
      const runFor = async ({ measureSeconds }: RunTime) => {
        // Without a minimum, the time to connect would shrink each run further.
        const rate = Math.max(rates.get(load) ?? 0, load.requestsPerSecond)
        const requests = Math.max(minRequests, Math.ceil(rate * measureSeconds))
        const measured = await run(target, workload, clients, requests)
        rates.set(load, measured.figure)
        return measured
      }
      return [await steadyRate(time, runFor)]
    },
  }
}

function run(
  { flags, pids }: Target,
  { command }: Workload,
  clients: number,
  requests: number,
): Promise<Measurement> {
  const shape = [`--clients=${clients}`, `--conns=${Math.min(clients, maxConnections)}`]
  return withCpuTime(pids, async () => ({
    ...(await etcdBenchmark([...flags, ...command, ...shape, `--total=${requests}`])),
    operations: requests,
  }))
}

async function openSingleMember({ subject, folder }: Setup): Promise<Target> {
  const { endpoint, pid, stop } = await subject.start(folder)
  return {
    flags: [`--endpoints=${endpoint}`],
    pids: [pid],
    rates: new Map(),
    [Symbol.asyncDispose]: stop,
  }
}

/** Clients and peers use TLS, and the clients are given all three endpoints. */
async function openTlsCluster(setup: Setup): Promise<Target> {
  const cluster = await startTlsCluster(setup)
  const endpoints = cluster.ports.map((port) => `https://127.0.0.1:${port}`)
  const flags = [`--endpoints=${endpoints.join(',')}`, `--cacert=${cluster.ca}`]
  return { ...cluster, flags, rates: new Map() }
}
