import { setTimeout as pause } from 'node:timers/promises'
import { AuthService } from '../../../src/api/generated/services.js'
import {
  AuthEnableRequest,
  AuthenticateRequest,
  AuthRoleAddRequest,
  AuthRoleGrantPermissionRequest,
  AuthUserAddRequest,
  AuthUserGrantRoleRequest,
  PermissionType,
} from '../../../src/wire/index.js'
import { selfSigned, writeIdentity } from '../../support/certificates.js'
import { RawClient } from '../../support/raw-client.js'
import { temporaryFolder } from '../../support/temporary-folder.js'
import type { BenchSubject, RunningServer } from '../bench-subjects.js'
import type { LoadGenerator } from '../load/generator.js'
import { h2load } from '../load/h2load.js'
import { durationOf, openLoopOf } from '../load/jobs.js'
import { putMessage, rangeMessage } from '../load/messages.js'
import { median, type Outcome, type RunTime, type Step } from '../measurement.js'
import { processorTimeMs } from './process-usage.js'

/** What the steps start servers of, and what drives them. */
export interface AccessBench {
  readonly subject: BenchSubject
  readonly generator: LoadGenerator
}

const hundred = { connections: 100, streams: 1, label: '100 connections' }
const thousand = { connections: 10, streams: 100, label: '10 connections x 100 streams' }
const put = { name: 'put, one key', path: '/etcdserverpb.KV/Put', message: putMessage(0) }
const range = {
  name: 'range, linearizable',
  path: '/etcdserverpb.KV/Range',
  message: rangeMessage(false),
}
const root = { name: 'root', password: 'roots' }
const ann = { name: 'ann', password: 'anns' }
const putsPerSecond = 500
const logInsPerSecond = 100
/** With the default of 10, a hundred checks a second take more processors than a usual machine has. */
const bcryptCost = 4

const tlsSteps: readonly Step<AccessBench>[] = [
  { ...put, ...hundred },
  { ...put, ...thousand },
  { ...range, ...hundred },
].map(({ name, label, ...call }) => ({
  rows: [{ name: `${name}, over TLS, ${label}`, unit: 'calls/s' }],
  measure: ({ subject }, time) =>
    onServer(subject, { tls: true }, async ({ port }) => [
      await h2load({ port, tls: true, ...call, ...time }),
    ]),
}))

/** The same puts by nobody and by a user, in turns, so that what else the machine does meets both. */
const userStep: Step<AccessBench> = {
  rows: [
    { name: `${put.name}, by a user, ${hundred.label}`, unit: 'calls/s' },
    { name: 'processor time of a put, without users', unit: 'µs' },
    { name: 'processor time of a put, by a user', unit: 'µs' },
  ],
  measure: ({ subject }, time) =>
    onServer(subject, {}, async (nobodys) =>
      onServer(subject, {}, async (anns) => {
        const token = await turnOnAuth(anns)
        const turns: { readonly byNobody: TimedPuts; readonly byUser: TimedPuts }[] = []
        for (let turn = 0; turn < 4; turn++) {
          turns.push({
            byNobody: await timedPuts(nobodys, time),
            byUser: await timedPuts(anns, time, token),
          })
        }
        // In the first turn the servers are still cold.
        const warm = turns.slice(1)
        return [
          { figure: median(warm.map(({ byUser }) => byUser.callsPerSecond)) },
          { figure: median(warm.map(({ byNobody }) => byNobody.microseconds)) },
          { figure: median(warm.map(({ byUser }) => byUser.microseconds)) },
        ]
      }),
    ),
}

const logInStep: Step<AccessBench> = {
  rows: [
    { name: `${putsPerSecond} puts a second by a user, 99th percentile`, unit: 'ms' },
    {
      name: `${putsPerSecond} puts a second beside ${logInsPerSecond} log-ins a second`,
      unit: 'ms',
    },
  ],
  measure: ({ subject, generator }, time) =>
    onServer(subject, { flags: ['--bcrypt-cost', `${bcryptCost}`] }, async (server) => {
      const token = await turnOnAuth(server)
      const putsBeside = async (work: () => Promise<unknown>): Promise<Outcome> => {
        const calls = { kind: 'scattered puts', keys: 1_000 } as const
        const job = { ...openLoopOf(calls, putsPerSecond, durationOf(time)), token }
        const { latency } = (await generator.beside(server.port, job, work)).load
        return latency === undefined ? { omitted: 'no put' } : { figure: latency.p99Ms, latency }
      }
      return [
        await putsBeside(() => pause(time.measureSeconds * 1000)),
        await putsBeside(() => logIns(server, time)),
      ]
    }),
}

/** What TLS and users cost. Each step starts servers of its own. */
export const accessSteps: readonly Step<AccessBench>[] = [...tlsSteps, userStep, logInStep]

async function onServer<Result>(
  subject: BenchSubject,
  { tls = false, flags = [] }: { readonly tls?: boolean; readonly flags?: readonly string[] },
  measure: (server: RunningServer) => Promise<Result>,
): Promise<Result> {
  await using folder = await temporaryFolder('bench')
  const identity = tls ? writeIdentity(folder.path, 'server', selfSigned()) : undefined
  const server = await subject.start(folder.path, { flags, ...(identity && { identity }) })
  try {
    return await measure(server)
  } finally {
    await server.stop()
  }
}

/** Answers a token of a user who may write every key. */
async function turnOnAuth({ endpoint }: RunningServer): Promise<string> {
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

interface TimedPuts {
  readonly callsPerSecond: number
  /** Of processor time, each put. */
  readonly microseconds: number
}

async function timedPuts(
  { port, pid }: RunningServer,
  time: RunTime,
  token?: string,
): Promise<TimedPuts> {
  const beforeMs = await processorTimeMs(pid)
  const startedAt = performance.now()
  // Nobody's token keeps the requests as long as a user's; without users a server does not look at it.
  const access = { token: token ?? 'nobody.1' }
  const { figure } = await h2load({ port, ...put, ...hundred, ...time, ...access })
  const calls = (figure * (performance.now() - startedAt)) / 1000
  const usedMs = (await processorTimeMs(pid)) - beforeMs
  return { callsPerSecond: figure, microseconds: (usedMs * 1000) / calls }
}

/** Starts log-ins at a steady rate, whatever the answers do. */
async function logIns({ endpoint }: RunningServer, time: RunTime): Promise<void> {
  const client = new RawClient(endpoint)
  try {
    const answers: Promise<unknown>[] = []
    const startedAt = performance.now()
    for (let elapsedMs = 0; elapsedMs < time.measureSeconds * 1000; ) {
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
