import { type Group, type Setup, standalone } from '../group.js'
import { h2load, h2loadJson } from '../load/h2load.js'
import { bulkFillOf, closedLoopOf, durationOf, fillOf } from '../load/jobs.js'
import {
  jsonMessage,
  leaseGrantMessage,
  putMessage,
  rangeMessage,
  txnMessage,
} from '../load/messages.js'
import type { Step } from '../measurement.js'
import { aged } from './aged-servers.js'
import { timedStart } from './data-set.js'
import { type EmptyServer, openEmptyServer } from './empty-server.js'

type CallStep = Step<EmptyServer>

const shapes = [
  { connections: 1, streams: 1, label: '1 connection' },
  { connections: 10, streams: 1, label: '10 connections' },
  { connections: 100, streams: 1, label: '100 connections' },
  { connections: 10, streams: 100, label: '10 connections x 100 streams' },
] as const

const unaryCalls = [
  { name: 'put, one key', path: '/etcdserverpb.KV/Put', message: putMessage(0) },
  { name: 'range, linearizable', path: '/etcdserverpb.KV/Range', message: rangeMessage(false) },
  { name: 'range, serializable', path: '/etcdserverpb.KV/Range', message: rangeMessage(true) },
  { name: 'txn (compare, put)', path: '/etcdserverpb.KV/Txn', message: txnMessage() },
] as const

const oneKeySteps: CallStep[] = unaryCalls.flatMap(({ name, path, message }) =>
  shapes.map(({ connections, streams, label }) => ({
    rows: [{ name: `${name}, ${label}`, unit: 'requests/s' }],
    measure: async ({ port, pids }, time) => [
      await h2load({ port, pids, path, message, connections, streams, ...time }),
    ],
  })),
)

const distinctKeySteps: CallStep[] = shapes.map(({ connections, streams, label }) => ({
  rows: [{ name: `put, distinct keys, ${label}`, unit: 'requests/s' }],
  measure: async ({ port, pids, generator }, time) => [
    await generator.rate(
      { port, pids },
      closedLoopOf({ kind: 'ascending puts', first: 0 }, { connections, streams }, time),
      time,
    ),
  ],
}))

const gatewaySteps: CallStep[] = (['put', 'range'] as const).flatMap((call) =>
  shapes.slice(0, 3).map(({ label, ...shape }) => ({
    rows: [{ name: `${call}, JSON over HTTP/1.1, ${label}`, unit: 'requests/s' }],
    measure: async ({ port, pids }, time) => [
      await h2loadJson({
        port,
        pids,
        path: `/v3/kv/${call}`,
        message: jsonMessage(call),
        ...shape,
        ...time,
      }),
    ],
  })),
)

const leaseGrantStep: CallStep = {
  rows: [{ name: 'lease grant, 100 connections', unit: 'requests/s' }],
  measure: async ({ port, pids }, time) => [
    await h2load({
      port,
      pids,
      path: '/etcdserverpb.Lease/LeaseGrant',
      message: leaseGrantMessage(),
      connections: 100,
      streams: 1,
      ...time,
    }),
  ],
}

const keepAliveStep: CallStep = {
  rows: [{ name: 'lease keepalive, 100 connections', unit: 'requests/s' }],
  async measure({ port, pids, generator }, time) {
    const connections = 100
    await generator.measure(port, fillOf({ kind: 'lease grants' }, connections))
    return [
      await generator.rate(
        { port, pids },
        {
          kind: 'keep alive',
          leases: connections,
          connections,
          ...durationOf(time),
        },
        time,
      ),
    ]
  },
}

const watchStep: CallStep = {
  rows: [{ name: 'watch, 1,000 watchers of one key, 10 puts in flight', unit: 'events/s' }],
  measure: async ({ port, pids, generator }, time) => [
    await generator.rate(
      { port, pids },
      {
        kind: 'fan out',
        connections: 10,
        watchersPerConnection: 100,
        inFlight: 10,
        ...durationOf(time),
      },
      time,
    ),
  ],
}

const listedKeys = 10_000
const listStep: CallStep = {
  rows: [{ name: 'list of 500 out of 10,000 keys, 10 connections', unit: 'requests/s' }],
  async measure({ port, pids, generator }, time) {
    const calls = { kind: 'ranges', keys: listedKeys, size: 500, countOnly: false } as const
    return [await generator.rate({ port, pids }, closedLoopOf(calls, shapes[1], time), time)]
  },
}

async function openForLists(setup: Setup): Promise<EmptyServer> {
  const server = await openEmptyServer(setup)
  try {
    await setup.generator.measure(server.port, bulkFillOf(0, listedKeys))
    return server
  } catch (error) {
    await server[Symbol.asyncDispose]()
    throw error
  }
}

const startStep: Step<Setup> = {
  rows: [{ name: 'start to ready, empty', unit: 'ms' }],
  async measure({ subject, folder }) {
    const { server, startup } = await timedStart(subject, folder)
    await server.stop()
    return [startup]
  },
}

/** The benchmarks that start with an empty server. Groups with single-connection rows age it first. */
export function callGroups(agingWrites: number): readonly Group[] {
  const open = openEmptyServer
  const openAged = aged(open, agingWrites, ({ port }) => port)
  const requestGroups: readonly Group<EmptyServer>[] = [
    { lifetime: 'group', open: openAged, steps: [...oneKeySteps, ...distinctKeySteps] },
    { lifetime: 'group', open: openAged, steps: gatewaySteps },
    // Leases would pile up on a shared server.
    { lifetime: 'measurement', open, steps: [leaseGrantStep, keepAliveStep] },
    { lifetime: 'group', open: openForLists, steps: [listStep] },
    { lifetime: 'group', open, steps: [watchStep] },
  ]
  return [standalone([startStep]), ...requestGroups]
}
