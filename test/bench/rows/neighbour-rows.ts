import { AuthService, KvService } from '../../../src/wire/generated/services.js'
import { AuthenticateRequest, PutRequest } from '../../../src/wire/index.js'
import { cpuTimeMs } from '../cpu-time.js'
import type { Setup } from '../group.js'
import { type Calls, messageAt } from '../load/calls.js'
import type { Flood } from '../load/job.js'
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
    name: '20,000 watchers that are behind',
    flood: { kind: 'replays', keys: manyKeys, watchers: 10_000 },
    inFlight: 2,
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

/** A quiet client's latency beside a flood. Each step starts its own server. */
export const neighbourSteps: readonly Step<Setup>[] = neighbours.map((neighbour) => ({
  rows: [
    ...Object.keys(quietCalls).map((call) => ({
      name: `beside ${neighbour.name}, ${call}, p99`,
      unit: 'ms',
    })),
    { name: `beside ${neighbour.name}, the neighbour's rate`, unit: neighbour.unit },
  ],
  measure: (bench, time) => beside(neighbour, bench, time),
}))

function beside(
  { flood, inFlight, keys = fewKeys, auth = false }: Neighbour,
  { subject, generator }: Setup,
  time: RunTime,
): Promise<readonly Outcome[]> {
  const tls = flood.kind === 'handshakes'
  const duration = durationOf(time)
  return onServer(subject, { tls, flags }, async (server) => {
    const { port } = server
    await generator.measure(port, { ...fillOf({ kind: 'ascending puts', first: 0 }, keys), tls })
    await generator.measure(port, { ...fillOf({ kind: 'lease grants' }, fewKeys), tls })
    const access = { tls, ...(auth && { token: await turnOnAuth(server) }) }
    const quiet = async (calls: Calls): Promise<Outcome> => {
      const job = {
        ...openLoopOf(calls, callsPerSecond, duration),
        connections: 1,
        ...duration,
        ...access,
      }
      const { latency } = (await generator.during(port, job, async () => {})).load
      return latency === undefined ? { omitted: 'no response' } : { figure: latency.p99Ms, latency }
    }
    const job = { kind: 'flood', flood, inFlight } as const
    const beforeMs = cpuTimeMs(server.pid)
    const { result, load } = await generator.during(port, job, () =>
      Promise.all(Object.values(quietCalls).map(quiet)),
    )
    const cpuMs = (cpuTimeMs(server.pid) - beforeMs) / (load.operations ?? 0)
    return [...result, { figure: load.figure, cpuMs }]
  })
}
