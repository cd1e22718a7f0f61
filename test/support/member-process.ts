import { fileURLToPath } from 'node:url'
import { freePort } from '../../src/testing/free-ports.js'
import { testHost } from './hosts.js'
import { StartedProcess } from './started-process.js'

const readyText = 'ready to serve client requests'
/** The built program. */
export const entryPoint = fileURLToPath(new URL('../../dist/main.js', import.meta.url))

export type EngineName = 'memory' | 'level'

export const engineNames: readonly EngineName[] = ['memory', 'level']

/** A server under test: a process with one address for clients, such as `127.0.0.1:32001`. */
export interface ServerProcess extends AsyncDisposable {
  readonly endpoint: string
  readonly process: StartedProcess
}

/** Files in PEM. */
export interface CertificateFiles {
  readonly cert: string
  readonly key: string
}

export interface MemberOptions {
  /** The server program. Default: the current build. */
  readonly entryPoint?: string
  readonly engine: EngineName
  readonly dataDirectory: string
  /** Default: a free one. */
  readonly port?: number
  readonly name?: string
  /** Further flags of the command line; what they say twice, the later ones win. */
  readonly flags?: readonly string[]
  /** Makes it speak TLS to clients. */
  readonly identity?: CertificateFiles
  /** Further flags for Node itself. */
  readonly nodeFlags?: readonly string[]
  /** The file descriptor limit of the process. Default: inherited. */
  readonly descriptorLimit?: number
  readonly environment?: Readonly<Record<string, string>>
  /** Default: 30 s. */
  readonly readyTimeoutMs?: number
}

/** Starts the built member on the loopback interface; resolves when it serves. */
export async function startMember(options: MemberOptions): Promise<ServerProcess> {
  const endpoint = `127.0.0.1:${options.port ?? (await freePort())}`
  const url = clientUrl(endpoint, options)
  const { descriptorLimit } = options
  const limited = ['-c', `ulimit -n ${descriptorLimit} && exec "$@"`, 'sh', process.execPath]
  const started = await StartedProcess.start({
    command: descriptorLimit === undefined ? process.execPath : 'sh',
    args: [
      ...(descriptorLimit === undefined ? [] : limited),
      ...(options.nodeFlags ?? []),
      options.entryPoint ?? entryPoint,
      ...['--name', options.name ?? 'default', '--engine', options.engine],
      ...['--data-dir', options.dataDirectory, '--grpc-server', testHost],
      ...['--listen-client-urls', url, '--advertise-client-urls', url],
      ...certificateFlags(options),
      ...(options.flags ?? []),
    ],
    // Where the variable names authorities of a network, each start of Node would read them all.
    env: { NODE_EXTRA_CA_CERTS: '', ...options.environment },
    readyText,
    ...readyTimeout(options),
  })
  return serverProcess(endpoint, started)
}

/** Starts a real etcd in the same way; the program `etcd` must be installed. */
export async function startEtcd(options: {
  readonly dataDirectory: string
  /** As a member of a cluster of several; default: alone. */
  readonly seat?: { readonly name: string; readonly endpoint: string; readonly peerUrl: string }
  readonly initialCluster?: string
  /** Makes it speak TLS to clients. */
  readonly identity?: CertificateFiles
  readonly flags?: readonly string[]
  /** Default: 30 s. */
  readonly readyTimeoutMs?: number
}): Promise<ServerProcess> {
  const { name, endpoint, peerUrl } = options.seat ?? {
    name: 'default',
    endpoint: `127.0.0.1:${await freePort()}`,
    peerUrl: `http://127.0.0.1:${await freePort()}`,
  }
  const url = clientUrl(endpoint, options)
  const started = await StartedProcess.start({
    command: 'etcd',
    args: [
      ...['--name', name, '--data-dir', options.dataDirectory],
      ...['--listen-client-urls', url, '--advertise-client-urls', url],
      ...['--listen-peer-urls', peerUrl, '--initial-advertise-peer-urls', peerUrl],
      ...['--initial-cluster', options.initialCluster ?? `${name}=${peerUrl}`],
      ...certificateFlags(options),
      ...(options.flags ?? []),
    ],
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
