import { setTimeout as pause } from 'node:timers/promises'
import { AuthService, KvService, LeaseService } from '../../../src/wire/generated/services.js'
import {
  AuthEnableRequest,
  AuthenticateRequest,
  AuthRoleAddRequest,
  AuthRoleGrantPermissionRequest,
  AuthUserAddRequest,
  AuthUserGrantRoleRequest,
  LeaseGrantRequest,
  PermissionType,
  PutRequest,
  RequestOp,
  TxnRequest,
} from '../../../src/wire/index.js'
import { selfSigned, writeIdentity } from '../../support/certificates.js'
import { RawClient } from '../../support/raw-client.js'
import { temporaryFolder } from '../../support/temporary-folder.js'
import type { BenchSubject, RunningServer } from '../bench-subjects.js'
import { cpuTimeMs } from '../cpu-time.js'
import { type Group, type Setup, standalone } from '../group.js'
import { h2load } from '../load/h2load.js'
import { durationOf, openLoopOf } from '../load/jobs.js'
import { putMessage } from '../load/messages.js'
import { watchLifeCycle } from '../load/watch-life-cycle.js'
import {
  type Measurement,
  medianOf,
  type Outcome,
  type RunTime,
  type Step,
} from '../measurement.js'
import { type EmptyServer, openEmptyServer } from './empty-server.js'

const hundred = { connections: 100, streams: 1, label: '100 connections' }
const thousand = { connections: 10, streams: 100, label: '10 connections x 100 streams' }
const put = { name: 'put, one key', path: '/etcdserverpb.KV/Put', message: putMessage(0) }
const root = { name: 'root', password: 'roots' }
export const ann = { name: 'ann', password: 'anns' }
const putsPerSecond = 500
const logInsPerSecond = 100
/** At the default cost of 10, 100 logins per second need more CPUs than a typical machine has. */
const bcryptCost = 4

/** The I/O thread rows cover TLS with one stream per connection. */
const tlsGroup: Group<EmptyServer> = {
  lifetime: 'group',
  open: (setup) => openEmptyServer(setup, { tls: true }),
  steps: [
    {
      rows: [{ name: `${put.name}, over TLS, ${thousand.label}`, unit: 'requests/s' }],
      measure: async ({ port, pids }, time) => [
        await h2load({ port, pids, tls: true, ...put, ...thousand, ...time }),
      ],
    },
  ],
}

/**
 * Alternates unauthenticated and authenticated puts, so that machine noise affects both equally.
 */
const userStep: Step<Setup> = {
  rows: [
    { name: `${put.name}, authenticated, ${hundred.label}`, unit: 'requests/s' },
    { name: 'CPU time per put, auth disabled', unit: 'µs' },
    { name: 'CPU time per put, authenticated', unit: 'µs' },
  ],
  measure: ({ subject }, time) =>
    onServer(subject, {}, async (openServer) =>
      onServer(subject, {}, async (authServer) => {
        const token = await turnOnAuth(authServer)
        const anonymous: Measurement[] = []
        const byUser: Measurement[] = []
        const warm = { ...time, maxWarmUpSeconds: 0 }
        for (const turn of [time, warm, warm]) {
          anonymous.push(await timedPuts(openServer, turn))
          byUser.push(await timedPuts(authServer, turn, token))
        }
        return [medianOf(byUser), cpuTimeOf(medianOf(anonymous)), cpuTimeOf(medianOf(byUser))]
      }),
    ),
}

const logInStep: Step<Setup> = {
  rows: [
    { name: `${putsPerSecond} puts/s, authenticated, p99`, unit: 'ms' },
    {
      name: `${putsPerSecond} puts/s during ${logInsPerSecond} logins/s at bcrypt cost ${bcryptCost}, p99`,
      unit: 'ms',
    },
  ],
  measure: ({ subject, generator }, time) =>
    onServer(subject, { flags: ['--bcrypt-cost', `${bcryptCost}`] }, async (server) => {
      const token = await turnOnAuth(server)
      const putsDuring = async (work: () => Promise<unknown>): Promise<Outcome> => {
        const calls = { kind: 'scattered puts', keys: 1_000 } as const
        const job = { ...openLoopOf(calls, putsPerSecond, durationOf(time)), token }
        const { latency } = (await generator.during(server.port, job, work)).load
        return latency === undefined
          ? { omitted: 'no put completed' }
          : { figure: latency.p99Ms, latency }
      }
      return [
        await putsDuring(() => pause(time.measureSeconds * 1000)),
        await putsDuring(() => logIns(server, time)),
      ]
    }),
}

const leaseSteps: readonly Step<Setup>[] = [1_000, 10_000].map((keys) => ({
  rows: [
    {
      name: `CPU time per empty put, authenticated, 10 connections, lease with ${keys.toLocaleString('en')} keys`,
      unit: 'µs',
    },
  ],
  measure: ({ subject }, time) =>
    onServer(subject, {}, async (server) => {
      const lease = await leaseWithKeys(server, keys)
      const token = await turnOnAuth(server)
      const message = PutRequest.encode(PutRequest.create({ key: Buffer.from('0'), lease }))
      return [cpuTimeOf(await timedPuts(server, time, token, { message, connections: 10 }))]
    }),
}))

const watchSteps: readonly Step<Setup>[] = (['key', 'prefix'] as const).flatMap((kind) =>
  [10_000, 100_000].map((watches) => ({
    rows: [
      {
        name: `CPU time per watch (create, one event, cancel), ${watches.toLocaleString('en')} ${kind} watches`,
        unit: 'µs',
      },
    ],
    measure: ({ subject }) =>
      onServer(subject, {}, async ({ port, pid }) => {
        const beforeMs = cpuTimeMs(pid)
        await watchLifeCycle(port, watches, kind)
        return [{ figure: ((cpuTimeMs(pid) - beforeMs) * 1000) / watches }]
      }),
  })),
)

/** Measures the cost of TLS, authentication and many watches. */
export const accessGroups: readonly Group[] = [
  tlsGroup,
  standalone([userStep, logInStep, ...leaseSteps, ...watchSteps]),
]

export async function onServer<Result>(
  subject: BenchSubject,
  { tls = false, flags = [] }: { readonly tls?: boolean; readonly flags?: readonly string[] },
  measure: (server: RunningServer) => Promise<Result>,
): Promise<Result> {
  await using folder = await temporaryFolder('bench')
  const identity = tls ? writeIdentity(folder.path, 'server', await selfSigned()) : undefined
  const server = await subject.start(folder.path, { flags, ...(identity && { identity }) })
  try {
    return await measure(server)
  } finally {
    await server.stop()
  }
}

/** Enables authentication and returns the token of a user who can write every key. */
export async function turnOnAuth({ endpoint }: RunningServer): Promise<string> {
  const client = new RawClient(endpoint)
  try {
    for (const user of [root, ann]) {
      await client.call(AuthService.userAdd, AuthUserAddRequest.create(user))
      await client.call(AuthService.roleAdd, AuthRoleAddRequest.create({ name: user.name }))
      const grant = AuthUserGrantRoleRequest.create({ user: user.name, role: user.name })
      await client.call(AuthService.userGrantRole, grant)
    }
    const everyKey = { key: Buffer.of(0), rangeEnd: Buffer.of(0) }
    const perm = { permType: PermissionType.READWRITE, ...everyKey }
    const permission = AuthRoleGrantPermissionRequest.create({ name: ann.name, perm })
    await client.call(AuthService.roleGrantPermission, permission)
    await client.call(AuthService.authEnable, AuthEnableRequest.create())
    return (await client.call(AuthService.authenticate, AuthenticateRequest.create(ann))).token
  } finally {
    client.close()
  }
}

async function leaseWithKeys({ endpoint }: RunningServer, keys: number): Promise<bigint> {
  const client = new RawClient(endpoint)
  try {
    const grant = LeaseGrantRequest.create({ ttl: 3600 })
    const { id: lease } = await client.call(LeaseService.leaseGrant, grant)
    for (let first = 0; first < keys; first += 100) {
      const success = Array.from({ length: 100 }, (_unused, index) =>
        RequestOp.create({
          requestPut: PutRequest.create({ key: Buffer.from(`${first + index}`), lease }),
        }),
      )
      await client.call(KvService.txn, TxnRequest.create({ success }))
    }
    return lease
  } finally {
    client.close()
  }
}

/** Makes the CPU time in µs the result. */
function cpuTimeOf({ cpuMs = Number.NaN, unsteady = false }: Measurement): Measurement {
  return { figure: cpuMs * 1000, unsteady }
}

function timedPuts(
  { port, pid }: RunningServer,
  time: RunTime,
  token?: string,
  call?: { readonly message: Buffer; readonly connections: number },
): Promise<Measurement> {
  // A dummy token keeps the request size the same. The server ignores it while authentication is
  // disabled.
  const access = { token: token ?? 'nobody.1' }
  return h2load({ port, pids: [pid], ...put, ...hundred, ...call, ...time, ...access })
}

/** Sends logins at a fixed rate, regardless of responses. */
async function logIns({ endpoint }: RunningServer, time: RunTime): Promise<void> {
  const client = new RawClient(endpoint)
  try {
    const answers: Promise<unknown>[] = []
    const startedAt = performance.now()
    for (let elapsedMs = 0; elapsedMs < time.measureSeconds * 1000;) {
      while (answers.length < (elapsedMs / 1000) * logInsPerSecond) {
        answers.push(client.call(AuthService.authenticate, AuthenticateRequest.create(ann)))
      }
      await pause(1)
      elapsedMs = performance.now() - startedAt
    }
    await Promise.all(answers)
  } finally {
    client.close()
  }
}
