import { execFile, execFileSync } from 'node:child_process'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { KvService } from '../../src/api/generated/services.js'
import { RangeRequest } from '../../src/wire/index.js'
import { clusterFlags, initialClusterOf, type Seat } from '../support/cluster-processes.js'
import {
  type CertificateFiles,
  entryPoint,
  type ServerProcess,
  startEtcd,
  startMember,
} from '../support/member-process.js'
import { RawClient } from '../support/raw-client.js'
import { distinctKey } from './load/messages.js'

/** A server with much data may take long to start or to stop. */
const timeoutMs = 600_000
const quotaBytes = 16 * 2 ** 30

export interface RunningServer {
  readonly endpoint: string
  readonly port: number
  readonly pid: number
  /** Asks it to end, and waits until it has. */
  stop(): Promise<void>
}

/** What one row wants of its server; etcd and our member know the same flags for it. */
interface StartWishes {
  readonly flags?: readonly string[]
  /** Files of a certificate: the server speaks TLS alone. */
  readonly identity?: CertificateFiles
}

/** A server, or a way of running one, with a column of its own. */
export interface BenchSubject {
  readonly name: string
  /** Starts it; resolves when it has answered a linearizable range. */
  start(directory: string, wishes?: StartWishes): Promise<RunningServer>
  /** Starts it as one member of a cluster; resolves when it says that it serves. */
  startOneOf(seats: readonly Seat[], seat: Seat): Promise<ServerProcess>
  /** Makes a data directory from a snapshot, with its own tool. */
  restore(snapshot: string, dataDirectory: string): Promise<unknown>
  readonly hasTopics: boolean
}

/** Our member, with further flags of its command line. */
export function member(name: string, flags: readonly string[]): BenchSubject {
  const common = {
    engine: 'level',
    readyTimeoutMs: timeoutMs,
  } as const
  return {
    name,
    start: (directory, wishes = {}) =>
      ready(
        startMember({
          ...{ ...common, ...wishes, dataDirectory: join(directory, 'data') },
          flags: [...flags, ...(wishes.flags ?? [])],
        }),
        wishes,
      ),
    startOneOf: (seats, seat) =>
      startMember({
        ...common,
        name: seat.name,
        port: Number(seat.endpoint.split(':').at(-1)),
        dataDirectory: seat.dataDirectory,
        flags: [...clusterFlags(seat, seats), ...flags],
      }),
    restore: (snapshot, dataDirectory) => restoreWith(entryPoint, snapshot, dataDirectory),
    hasTopics: true,
  }
}

/** @throws Error when `text` is not `LABEL: FLAGS` */
export function memberColumn(text: string): BenchSubject {
  const [, name, flags] = /^([^:]+):\s*(.*)$/.exec(text) ?? []
  if (name === undefined) throw new Error(`a column is LABEL: FLAGS, not ${text}`)
  return member(name, (flags ?? '').split(/\s+/).filter(Boolean))
}

/** The etcd on the PATH. */
export function etcdSubject(): BenchSubject {
  const common = {
    flags: ['--quota-backend-bytes', `${quotaBytes}`],
    readyTimeoutMs: timeoutMs,
  }
  return {
    name: 'etcd',
    start: (directory, wishes = {}) =>
      ready(
        startEtcd({
          ...{ ...common, ...wishes, dataDirectory: join(directory, 'data') },
          flags: [...common.flags, ...(wishes.flags ?? [])],
        }),
        wishes,
      ),
    startOneOf: (seats, seat) =>
      startEtcd({
        ...common,
        seat,
        initialCluster: initialClusterOf(seats),
        dataDirectory: seat.dataDirectory,
      }),
    restore(snapshot, dataDirectory) {
      const tool = etcdVersion()?.includes(' 3.4.') ? 'etcdctl' : 'etcdutl'
      return restoreWith(tool, snapshot, dataDirectory)
    },
    hasTopics: false,
  }
}

function restoreWith(tool: string, snapshot: string, dataDirectory: string): Promise<unknown> {
  return promisify(execFile)(tool, ['snapshot', 'restore', snapshot, '--data-dir', dataDirectory])
}

/** Undefined: there is no etcd on the PATH. */
export function etcdVersion(): string | undefined {
  try {
    return execFileSync('etcd', ['--version'], { encoding: 'utf8' }).split('\n')[0]
  } catch {
    return undefined
  }
}

async function ready(
  starting: Promise<ServerProcess>,
  { identity }: StartWishes,
): Promise<RunningServer> {
  const { endpoint, process } = await starting
  if (identity === undefined) await rangeOnce(endpoint)
  return {
    endpoint,
    port: Number(endpoint.split(':').at(-1)),
    pid: process.pid,
    stop: async () => {
      await process.stop('SIGTERM', timeoutMs)
    },
  }
}

async function rangeOnce(endpoint: string): Promise<void> {
  const client = new RawClient(endpoint)
  try {
    await client.call(KvService.range, RangeRequest.create({ key: distinctKey(0) }))
  } finally {
    client.close()
  }
}
