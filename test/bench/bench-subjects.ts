import { execFile, execFileSync } from 'node:child_process'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { KvService } from '../../src/wire/generated/services.js'
import { RangeRequest } from '../../src/wire/index.js'
import { clusterFlags, initialClusterOf, type MemberSpec } from '../support/cluster-processes.js'
import {
  type CertificateFiles,
  entryPoint,
  type ServerProcess,
  startEtcd,
  startMember,
} from '../support/member-process.js'
import { RawClient } from '../support/raw-client.js'
import { type DeployedLaunch, deployedLaunch, serviceEnvironment } from './deployed-launch.js'
import { distinctKey } from './load/messages.js'

/** A server with a large data set can be slow to start or stop. */
const timeoutMs = 600_000
const quotaBytes = 16 * 2 ** 30
const run = promisify(execFile)

export interface RunningServer {
  readonly endpoint: string
  readonly port: number
  readonly pid: number
  /** Stops the server gracefully and waits for it to exit. */
  stop(): Promise<void>
}

/** Server options for one row. etcd and metastore accept the same flags. */
interface StartOptions {
  readonly flags?: readonly string[]
  /** If set, the server accepts only TLS. */
  readonly identity?: CertificateFiles
  /** Starts the process with setsid, in a group that is killed when this process exits. */
  readonly group?: boolean
}

/** A server configuration, shown as one column of the results. */
export interface BenchSubject {
  readonly name: string
  /** Starts the server and waits for a linearizable range to succeed. */
  start(directory: string, options?: StartOptions): Promise<RunningServer>
  /** Starts the server as a cluster member and waits until it is ready. */
  startOneOf(
    specs: readonly MemberSpec[],
    spec: MemberSpec,
    options?: StartOptions,
  ): Promise<ServerProcess>
  /** Restores a snapshot into a data directory with the server's own tool. */
  restore(snapshot: string, dataDirectory: string, flags?: readonly string[]): Promise<unknown>
  readonly hasTopics: boolean
  /** The entry point of a metastore build. */
  readonly program?: string
  readonly launch?: DeployedLaunch
}

interface Launch {
  /** Default: this build. */
  readonly program?: string
  readonly nodeFlags?: readonly string[]
}

/** A metastore subject, launched as its own deploy files say, with additional command-line flags. */
export function member(
  name: string,
  flags: readonly string[],
  { program = entryPoint, nodeFlags = [] }: Launch = {},
): BenchSubject {
  const deployed = deployedLaunch(join(program, '../..'))
  const launch = { ...deployed, nodeFlags: [...deployed.nodeFlags, ...nodeFlags] }
  const environment = serviceEnvironment(launch.environment)
  const common = {
    entryPoint: program,
    nodeFlags: launch.nodeFlags,
    environment,
    engine: 'level',
    readyTimeoutMs: timeoutMs,
  } as const
  return {
    name,
    start: (directory, options = {}) =>
      ready(
        startMember({
          ...common,
          ...options,
          dataDirectory: join(directory, 'data'),
          flags: [...flags, ...(options.flags ?? [])],
        }),
        options,
      ),
    startOneOf: (specs, spec, options = {}) =>
      startMember({
        ...common,
        ...options,
        name: spec.name,
        port: Number(spec.endpoint.split(':').at(-1)),
        dataDirectory: spec.dataDirectory,
        flags: [...clusterFlags(spec, specs), ...flags, ...(options.flags ?? [])],
      }),
    restore: (...what) =>
      run(process.execPath, [...launch.nodeFlags, program, ...restoreArguments(...what)], {
        // The launcher preloads jemalloc only for members.
        env: { ...process.env, NODE_EXTRA_CA_CERTS: '', ...environment, LD_PRELOAD: '' },
      }),
    hasTopics: true,
    program,
    launch,
  }
}

/** @throws Error if `text` is not `LABEL: FLAGS` */
export function memberColumn(text: string, launch?: Launch): BenchSubject {
  const [, name, flags] = /^([^:]+):\s*(.*)$/.exec(text) ?? []
  if (name === undefined) throw new Error(`invalid column "${text}": expected LABEL: FLAGS`)
  return member(name, splitFlags(flags ?? ''), launch)
}

export function splitFlags(text: string): string[] {
  return text.split(/\s+/).filter(Boolean)
}

/** The etcd on the PATH. */
export function etcdSubject(): BenchSubject {
  const common = {
    flags: ['--quota-backend-bytes', `${quotaBytes}`],
    readyTimeoutMs: timeoutMs,
  }
  return {
    name: 'etcd',
    start: (directory, options = {}) =>
      ready(
        startEtcd({
          ...common,
          ...options,
          dataDirectory: join(directory, 'data'),
          flags: [...common.flags, ...(options.flags ?? [])],
        }),
        options,
      ),
    startOneOf: (specs, spec, options = {}) =>
      startEtcd({
        ...common,
        ...options,
        flags: [...common.flags, ...(options.flags ?? [])],
        spec,
        initialCluster: initialClusterOf(specs),
        dataDirectory: spec.dataDirectory,
      }),
    restore(...what) {
      const tool = etcdVersion()?.includes(' 3.4.') ? 'etcdctl' : 'etcdutl'
      return run(tool, restoreArguments(...what))
    },
    hasTopics: false,
  }
}

function restoreArguments(
  snapshot: string,
  dataDirectory: string,
  flags: readonly string[] = [],
): string[] {
  return ['snapshot', 'restore', snapshot, '--data-dir', dataDirectory, ...flags]
}

/** Returns undefined if etcd is not on the PATH. */
export function etcdVersion(): string | undefined {
  try {
    return execFileSync('etcd', ['--version'], { encoding: 'utf8' }).split('\n')[0]
  } catch {
    return undefined
  }
}

async function ready(
  starting: Promise<ServerProcess>,
  { identity }: StartOptions,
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
