import { AuthService, KvService } from '../../../src/wire/generated/services.js'
import { AuthenticateRequest, PutRequest } from '../../../src/wire/index.js'
import { cpuTimeMs } from '../cpu-time.js'
import type { Setup } from '../group.js'
import { type Calls, messageAt } from '../load/calls.js'
import type { CallAccess } from '../load/frame-connection.js'
import type { Duration, Flood } from '../load/job.js'
import { durationOf, fillOf, openLoopOf } from '../load/jobs.js'
import type { Outcome, RunTime, Step } from '../measurement.js'
import { ann, onServer, turnOnAuth } from './access-rows.js'

const callsPerSecond = 200
const manyKeys = 20_000
const fewKeys = 100
/** The large puts would exceed the default quota. */
const flags = ['--quota-backend-bytes', `${16 * 2 ** 30}`]

/** The quiet client's puts are outside the keys that the neighbour reads. */
const quietCalls: Readonly<Record<string, Calls>> = {
  put: { kind: 'ascending puts', first: manyKeys },
  get: { kind: 'ranges', keys: fewKeys, size: 1, countOnly: false },
  renewal: { kind: 'renewals' },
}

interface Neighbour {
  readonly name: string
  readonly flood: Flood
  readonly inFlight: number
  /** What the flood counts. */
  readonly unit: string
  /** The number of keys to write first, each in a revision of its own. */
  readonly keys?: number
  readonly auth?: boolean
}

const list = messageAt({ kind: 'ranges', keys: manyKeys, size: manyKeys, countOnly: false }, 0)
const largePut = PutRequest.encode(
  PutRequest.create({ key: Buffer.from('large'), value: Buffer.alloc(1_000_000, 'v') }),
)
const logIn = AuthenticateRequest.encode(AuthenticateRequest.create(ann))

const neighbours: readonly Neighbour[] = [
  {
    name: '10 lists of 6 MB',
    flood: { kind: 'requests', path: KvService.range.path, message: list },
    inFlight: 10,
    unit: 'requests/s',
    keys: manyKeys,
  },
  {
    name: '50 puts of 1 MB',
    flood: { kind: 'requests', path: KvService.put.path, message: largePut },
    inFlight: 50,
    unit: 'requests/s',
  },
  {
    name: '20 watch replays',
    flood: { kind: 'replays', keys: manyKeys, watchers: 1 },
    inFlight: 20,
    unit: 'events/s',
    keys: manyKeys,
  },
  {
    name: '50 logins',
    flood: { kind: 'requests', path: AuthService.authenticate.path, message: logIn },
    inFlight: 50,
    unit: 'requests/s',
    auth: true,
  },
  { name: '50 TLS handshakes', flood: { kind: 'handshakes' }, inFlight: 50, unit: 'handshakes/s' },
]

/** Each watcher has missed two events. */
const catchUp = {
  kind: 'flood',
  flood: { kind: 'replays', keys: manyKeys, watchers: 10_000 },
  inFlight: 2,
  once: true,
} as const
const catchUpName = '20,000 watchers that are behind'

/** A quiet client's latency beside a demanding one. Each step starts its own server. */
export const neighbourSteps: readonly Step<Setup>[] = [
  ...neighbours.map(
    (neighbour): Step<Setup> => ({
      rows: [
        ...quietRows(neighbour.name),
        { name: `beside ${neighbour.name}, the neighbour's rate`, unit: neighbour.unit },
      ],
      measure: (bench, time) => besideFlood(neighbour, bench, time),
    }),
  ),
  {
    rows: [
      ...quietRows(catchUpName),
      { name: `${catchUpName}, until all have caught up`, unit: 'ms' },
      { name: `${catchUpName}, the server's CPU time`, unit: 'ms' },
    ],
    measure: besideCatchUp,
  },
]

function quietRows(neighbour: string) {
  return Object.keys(quietCalls).map((call) => ({
    name: `beside ${neighbour}, ${call}, p99`,
    unit: 'ms',
  }))
}

function besideFlood(
  { flood, inFlight, keys = fewKeys, auth = false }: Neighbour,
  { subject, generator }: Setup,
  time: RunTime,
): Promise<readonly Outcome[]> {
  const tls = flood.kind === 'handshakes'
  const duration = durationOf(time)
  return onServer(subject, { tls, flags }, async (server) => {
    const { port } = server
    await fill(generator, port, keys, tls)
    const access = { tls, ...(auth && { token: await turnOnAuth(server) }) }
    const job = { kind: 'flood', flood, inFlight } as const
    const beforeMs = cpuTimeMs(server.pid)
    const { result, load } = await generator.during(port, job, () =>
      quietClient(generator, port, { ...duration, ...access }, async () => []),
    )
    const cpuMs = (cpuTimeMs(server.pid) - beforeMs) / (load.operations ?? 0)
    return [...result, { figure: load.figure, cpuMs }]
  })
}

/** Runs to completion, because a fixed window may end while the watches are still being created. */
function besideCatchUp({ subject, generator }: Setup, time: RunTime): Promise<readonly Outcome[]> {
  return onServer(subject, { tls: false, flags }, async ({ port, pid }) => {
    await fill(generator, port, manyKeys, false)
    return quietClient(generator, port, { ...durationOf(time), measureMs: 0 }, async () => {
      const beforeMs = cpuTimeMs(pid)
      const { figure: perSecond, operations } = await generator.measure(port, catchUp)
      const events = manyKeys * catchUp.inFlight
      if (operations !== events) throw new Error(`${operations} of ${events} events arrived`)
      return [{ figure: (1000 * events) / perSecond }, { figure: cpuTimeMs(pid) - beforeMs }]
    })
  })
}

async function fill(
  generator: Setup['generator'],
  port: number,
  keys: number,
  tls: boolean,
): Promise<void> {
  await generator.measure(port, { ...fillOf({ kind: 'ascending puts', first: 0 }, keys), tls })
  await generator.measure(port, { ...fillOf({ kind: 'lease grants' }, fewKeys), tls })
}

/** Returns the {@link quietRows}, followed by the outcomes of `work`, which starts once all calls are being sent. */
async function quietClient(
  generator: Setup['generator'],
  port: number,
  options: Duration & CallAccess,
  work: () => Promise<Outcome[]>,
): Promise<Outcome[]> {
  const all = Object.values(quietCalls)
  let starting = all.length
  let start = () => {}
  const worked = new Promise<void>((resolve) => {
    start = resolve
  }).then(work)
  const latencies = all.map(async (calls): Promise<Outcome> => {
    const job = { ...openLoopOf(calls, callsPerSecond, options), connections: 1, ...options }
    const { load } = await generator.during(port, job, () => {
      if (--starting === 0) start()
      return worked
    })
    const { latency } = load
    return latency === undefined ? { omitted: 'no response' } : { figure: latency.p99Ms, latency }
  })
  return [...(await Promise.all(latencies)), ...(await worked)]
}
