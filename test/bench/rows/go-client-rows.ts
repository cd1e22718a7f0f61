import { Authority, writeIdentity } from '../../support/certificates.js'
import { allocateMemberSpecs } from '../../support/cluster-processes.js'
import { temporaryFolder } from '../../support/temporary-folder.js'
import type { BenchSubject } from '../bench-subjects.js'
import { etcdBenchmark } from '../load/etcd-benchmark.js'
import type { Outcome, RunTime, Step } from '../measurement.js'
import { bareLimitSteps } from './bare-limit-rows.js'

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
  /** The program takes a request count, not a duration. This is roughly etcd's rate on two cores. */
  readonly requestsPerSecond: number
}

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

const singleMemberLoads: readonly Load[] = [
  { workload: put, clients: 1, requestsPerSecond: 2000 },
  { workload: put, clients: 100, requestsPerSecond: 7000 },
  { workload: put, clients: 1000, requestsPerSecond: 10_000 },
  { workload: get, clients: 100, requestsPerSecond: 10_000 },
  { workload: get, clients: 1000, requestsPerSecond: 10_000 },
  { workload: largePut, clients: 100, requestsPerSecond: 5000 },
  { workload: list, clients: 10, requestsPerSecond: 100 },
]

const clusterLoads: readonly Load[] = [
  { workload: put, clients: 1, requestsPerSecond: 700 },
  { workload: put, clients: 100, requestsPerSecond: 3000 },
  { workload: largePut, clients: 1000, requestsPerSecond: 3000 },
  { workload: get, clients: 1000, requestsPerSecond: 6000 },
]

/** All benchmarks that need etcd's `benchmark` program. Each starts its own servers. */
export const goClientSteps: readonly Step<BenchSubject>[] = [
  ...bareLimitSteps,
  ...singleMemberLoads.map((load) => stepOf('1 member', load, onSingleMember)),
  ...clusterLoads.map((load) => stepOf('3 members with TLS', load, onTlsCluster)),
]

/** `flags` tell the program how to reach the servers. */
type Work = (flags: readonly string[]) => Promise<Outcome>

function puts(valueBytes: number, keys: number): string[] {
  return ['put', '--sequential-keys', `--key-space-size=${keys}`, `--val-size=${valueBytes}`]
}

function stepOf(
  servers: string,
  load: Load,
  onServers: (subject: BenchSubject, work: Work) => Promise<Outcome>,
): Step<BenchSubject> {
  const clients =
    load.clients === 1 ? '1 client' : `${load.clients.toLocaleString('en-US')} clients`
  return {
    rows: [{ name: `${servers}, ${load.workload.name}, ${clients}`, unit: 'requests/s' }],
    measure: async (subject, time) => [await onServers(subject, (flags) => run(load, flags, time))],
  }
}

async function run(
  { workload, clients, requestsPerSecond }: Load,
  flags: readonly string[],
  { warmUpSeconds, measureSeconds }: RunTime,
): Promise<Outcome> {
  const runFor = (seconds: number) =>
    etcdBenchmark([
      ...flags,
      ...workload.command,
      `--clients=${clients}`,
      `--conns=${Math.min(clients, maxConnections)}`,
      `--total=${Math.ceil(requestsPerSecond * seconds)}`,
    ])
  if (workload.fill !== undefined) await etcdBenchmark([...flags, ...workload.fill])
  if (warmUpSeconds > 0) await runFor(warmUpSeconds)
  return await runFor(measureSeconds)
}

async function onSingleMember(subject: BenchSubject, work: Work): Promise<Outcome> {
  await using folder = await temporaryFolder('bench')
  const server = await subject.start(folder.path)
  try {
    return await work([`--endpoints=${server.endpoint}`])
  } finally {
    await server.stop()
  }
}

/** Clients and peers use TLS, and the clients are given all three endpoints. */
async function onTlsCluster(subject: BenchSubject, work: Work): Promise<Outcome> {
  await using folder = await temporaryFolder('bench')
  const authority = new Authority()
  const ca = writeIdentity(folder.path, 'ca', authority.identity).cert
  const identity = writeIdentity(folder.path, 'member', authority.issue())
  const flags = [
    `--peer-cert-file=${identity.cert}`,
    `--peer-key-file=${identity.key}`,
    `--peer-trusted-ca-file=${ca}`,
  ]
  const specs = (await allocateMemberSpecs(folder.path)).map((spec) => ({
    ...spec,
    peerUrl: spec.peerUrl.replace('http:', 'https:'),
  }))
  const starts = await Promise.allSettled(
    specs.map((spec) => subject.startOneOf(specs, spec, { identity, flags })),
  )
  try {
    for (const start of starts) if (start.status === 'rejected') throw start.reason
    const endpoints = specs.map(({ endpoint }) => `https://${endpoint}`)
    return await work([`--endpoints=${endpoints.join(',')}`, `--cacert=${ca}`])
  } finally {
    for (const start of starts) if (start.status === 'fulfilled') await start.value.process.kill()
  }
}
