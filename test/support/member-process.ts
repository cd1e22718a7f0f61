import { fileURLToPath } from 'node:url'
import { freePort } from '../../src/embed/testing/free-ports.js'
import { createBackupDirectory } from './backup-directory.js'
import { hostFlags } from './hosts.js'
import { StartedProcess } from './started-process.js'

const readyText = 'ready to serve client requests'
/** The built program. */
export const entryPoint = fileURLToPath(new URL('../../dist/main.js', import.meta.url))

export type EngineName = 'memory' | 'level'

export const engineNames: readonly EngineName[] = ['memory', 'level']

/** A server process under test, with one client address such as `127.0.0.1:32001`. */
export interface ServerProcess extends AsyncDisposable {
  readonly endpoint: string
  readonly process: StartedProcess
}

/** Paths of PEM files. */
export interface CertificateFiles {
  readonly cert: string
  readonly key: string
}

export interface MemberOptions {
  /** The server program. Default: the current build. */
  readonly entryPoint?: string
  readonly engine: EngineName
  readonly dataDirectory: string
  /** Defaults to a free port. */
  readonly port?: number
  readonly name?: string
  /** Additional command-line flags. If a flag is repeated, the last value wins. */
  readonly flags?: readonly string[]
  /** Enables client TLS. */
  readonly identity?: CertificateFiles
  /** Additional flags for Node. */
  readonly nodeFlags?: readonly string[]
  /** The file descriptor limit of the process. Default: inherited. */
  readonly descriptorLimit?: number
  readonly environment?: Readonly<Record<string, string>>
  /** Starts the process with setsid, in a group that is killed when this process exits. */
  readonly group?: boolean
  /** Default: 30 s. */
  readonly readyTimeoutMs?: number
}

/** Starts the built server on the loopback interface and waits until it is ready. Creates its backup directory. */
export async function startMember(options: MemberOptions): Promise<ServerProcess> {
  const endpoint = `127.0.0.1:${options.port ?? (await freePort())}`
  const url = clientUrl(endpoint, options)
  createBackupDirectory(options.flags)
  const { descriptorLimit } = options
  const limited = ['-c', `ulimit -n ${descriptorLimit} && exec "$@"`, 'sh', process.execPath]
  const started = await StartedProcess.start({
    command: descriptorLimit === undefined ? process.execPath : 'sh',
    args: [
      ...(descriptorLimit === undefined ? [] : limited),
      ...(options.nodeFlags ?? []),
      options.entryPoint ?? entryPoint,
      '--name',
      options.name ?? 'default',
      '--engine',
      options.engine,
      '--data-dir',
      options.dataDirectory,
      ...hostFlags(options.flags),
      '--listen-client-urls',
      url,
      '--advertise-client-urls',
      url,
      ...certificateFlags(options),
      ...testKeyFlags(options.flags),
      ...(options.flags ?? []),
    ],
    // Otherwise, every Node process would load any extra CA certificates at startup.
    env: { NODE_EXTRA_CA_CERTS: '', ...options.environment },
    group: options.group ?? false,
    readyText,
    ...readyTimeout(options),
  })
  return serverProcess(endpoint, started)
}

/** In the `encrypted` project, gives the tests' key to a member that takes backups. */
function testKeyFlags(flags: readonly string[] = []): string[] {
  const keyFile = process.env.METASTORE_TEST_KEY_FILE
  const hasBackup = flags.some((flag) => flag.startsWith('--backup-directory'))
  return keyFile !== undefined && hasBackup ? [`--backup-key-file=${keyFile}`] : []
}

/** Like {@link startMember}, for a real etcd. `etcd` must be installed. */
export async function startEtcd(options: {
  readonly dataDirectory: string
  /** Set for a member of a multi-member cluster. */
  readonly spec?: { readonly name: string; readonly endpoint: string; readonly peerUrl: string }
  readonly initialCluster?: string
  /** Enables client TLS. */
  readonly identity?: CertificateFiles
  readonly flags?: readonly string[]
  /** Starts the process with setsid, in a group that is killed when this process exits. */
  readonly group?: boolean
  /** Default: 30 s. */
  readonly readyTimeoutMs?: number
}): Promise<ServerProcess> {
  const { name, endpoint, peerUrl } = options.spec ?? {
    name: 'default',
    endpoint: `127.0.0.1:${await freePort()}`,
    peerUrl: `http://127.0.0.1:${await freePort()}`,
  }
  const url = clientUrl(endpoint, options)
  const started = await StartedProcess.start({
    command: 'etcd',
    args: [
      '--name',
      name,
      '--data-dir',
      options.dataDirectory,
      '--listen-client-urls',
      url,
      '--advertise-client-urls',
      url,
      '--listen-peer-urls',
      peerUrl,
      '--initial-advertise-peer-urls',
      peerUrl,
      '--initial-cluster',
      options.initialCluster ?? `${name}=${peerUrl}`,
      ...certificateFlags(options),
      ...(options.flags ?? []),
    ],
    group: options.group ?? false,
    readyText,
    ...readyTimeout(options),
  })
  return serverProcess(endpoint, started)
}

type Secured = Pick<MemberOptions, 'identity'>

function clientUrl(endpoint: string, { identity }: Secured): string {
  return `${identity === undefined ? 'http' : 'https'}://${endpoint}`
}

function certificateFlags({ identity }: Secured): string[] {
  return identity === undefined ? [] : ['--cert-file', identity.cert, '--key-file', identity.key]
}

function readyTimeout({ readyTimeoutMs }: { readonly readyTimeoutMs?: number }) {
  return readyTimeoutMs === undefined ? {} : { readyTimeoutMs }
}

function serverProcess(endpoint: string, started: StartedProcess): ServerProcess {
  return { endpoint, process: started, [Symbol.asyncDispose]: () => started[Symbol.asyncDispose]() }
}
