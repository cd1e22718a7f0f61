import { rm } from 'node:fs/promises'
import { join } from 'node:path'
import { KvService } from '../../../src/wire/generated/services.js'
import { RangeRequest, RequestOp, TxnRequest } from '../../../src/wire/index.js'
import {
  allocateMemberSpecs,
  initialClusterOf,
  type MemberSpec,
} from '../../support/cluster-processes.js'
import type { ServerProcess } from '../../support/member-process.js'
import { type BenchSubject, etcdSubject, etcdVersion } from '../bench-subjects.js'
import { cpuTimeMs, timedCommand } from '../cpu-time.js'
import { type Group, type Setup, standalone } from '../group.js'
import { distinctKey } from '../load/messages.js'
import type { Outcome } from '../measurement.js'
import { longestJobMs, randomPut, saveSnapshot, sendAll, withClient } from './direct-calls.js'
import { peakResidentMib } from './process-usage.js'

const valueBytes = 1000
const putsPerTxn = 20

/**
 * Migrates three stopped etcd members with `keys` values. etcd's nearest equivalent is to restore
 * a snapshot of the same data on three members, and to start them.
 */
export function migrationGroup(keys: number): Group {
  const name = `migration of ${((keys * valueBytes) / 1e6).toLocaleString('en-US')} MB`
  const rows = [
    { name: `${name}, CPU time of three members`, unit: 'ms' },
    { name: `${name}, time until all serve`, unit: 'ms' },
    { name: `${name}, peak resident memory of a member`, unit: 'MiB' },
  ]
  return {
    ...standalone([{ rows, measure: (setup) => migrate(setup, keys) }]),
    obstacle: () => (etcdVersion() === undefined ? 'needs etcd on the PATH' : undefined),
  }
}

async function migrate({ subject, folder }: Setup, keys: number): Promise<Outcome[]> {
  const specs = await allocateMemberSpecs(folder)
  const isEtcd = subject.program === undefined
  const snapshot = join(folder, 'snapshot')
  await whileServing(etcdSubject(), specs, [], async ([first]) => {
    await fill(first, keys)
    // Each member has applied everything once it has served a linearizable read.
    for (const spec of specs) await read(spec)
    if (isEtcd) await saveSnapshot(first, snapshot)
  })
  if (isEtcd) for (const spec of specs) await rm(spec.dataDirectory, { recursive: true })
  const startedMs = performance.now()
  const restores = await timedCommand(async () => {
    if (isEtcd) await Promise.all(specs.map((spec) => restore(subject, snapshot, spec, specs)))
  })
  return await whileServing(
    subject,
    specs,
    isEtcd ? [] : ['--migrate-from-etcd'],
    async (servers) => {
      const pids = servers.map(({ process }) => process.pid)
      const cpu = { figure: (restores.cpuMs ?? Number.NaN) + cpuTimeMs(...pids) }
      const elapsed = { figure: performance.now() - startedMs }
      const memory = { figure: Math.max(...(await Promise.all(pids.map(peakResidentMib)))) }
      const found = await read(servers[0], { rangeEnd: distinctKey(keys) })
      if (found !== keys) throw new Error(`${found} of ${keys} keys were migrated`)
      return [cpu, elapsed, memory]
    },
  )
}

/** Calls `use` once every member has served a linearizable read, and then stops them gracefully. */
async function whileServing<Result>(
  subject: BenchSubject,
  specs: readonly MemberSpec[],
  flags: readonly string[],
  use: (servers: readonly ServerProcess[]) => Promise<Result>,
): Promise<Result> {
  const starts = await Promise.allSettled(
    specs.map((spec) => subject.startOneOf(specs, spec, { flags })),
  )
  const servers = starts.flatMap((start) => (start.status === 'fulfilled' ? [start.value] : []))
  try {
    for (const start of starts) if (start.status === 'rejected') throw start.reason
    await Promise.all(servers.map((server) => read(server)))
    return await use(servers)
  } finally {
    for (const { process } of servers) await process.stop('SIGTERM', longestJobMs)
  }
}

function fill(server: ServerProcess, keys: number): Promise<void> {
  return withClient(server, (client) =>
    sendAll(Math.ceil(keys / putsPerTxn), 20, (index) => {
      const first = index * putsPerTxn
      const success = Array.from({ length: Math.min(putsPerTxn, keys - first) }, (_unused, at) =>
        RequestOp.create({ requestPut: randomPut(first + at, valueBytes) }),
      )
      return client.call(KvService.txn, TxnRequest.create({ success }), longestJobMs)
    }),
  )
}

/** Counts the first key, or a range from it. */
async function read(
  server: { readonly endpoint: string },
  range: Partial<RangeRequest> = {},
): Promise<number> {
  const request = RangeRequest.create({ key: distinctKey(0), countOnly: true, ...range })
  return (await withClient(server, (client) => client.call(KvService.range, request, longestJobMs)))
    .count
}

function restore(
  subject: BenchSubject,
  snapshot: string,
  spec: MemberSpec,
  specs: readonly MemberSpec[],
): Promise<unknown> {
  return subject.restore(snapshot, spec.dataDirectory, [
    `--name=${spec.name}`,
    `--initial-advertise-peer-urls=${spec.peerUrl}`,
    `--initial-cluster=${initialClusterOf(specs)}`,
  ])
}
