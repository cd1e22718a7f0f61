import { lookup } from 'node:dns/promises'
import { access, constants, lstat, unlink } from 'node:fs/promises'
import { connect, createServer, type ListenOptions, type Server, type Socket } from 'node:net'
import { dirname } from 'node:path'
import { MetastoreError, messageOf } from '../../base/errors/errors.js'
import { endpointOf, tcpKeepaliveMs } from '../../base/network/address.js'
import { nextTurn } from '../../base/time/timers.js'

/** Returns why `path` cannot be a socket on this platform, or undefined if it can. */
export function socketPathProblem(path: string, platform: NodeJS.Platform): string | undefined {
  if (platform === 'win32') {
    return /^[\\/]{2}[.?][\\/]pipe[\\/]./i.test(path)
      ? undefined
      : String.raw`Node has no Unix sockets on Windows; use http:// or a named pipe (unix://\\.\pipe\name)`
  }
  // The operating system would truncate a longer path and create the socket somewhere else.
  const maxBytes = platform === 'linux' ? 107 : 103
  if (Buffer.byteLength(path) <= maxBytes) return undefined
  return `socket path exceeds ${maxBytes} bytes`
}

/** Whether Node can set SO_REUSEPORT on this platform. */
export const canReusePorts = process.platform === 'linux' || process.platform === 'freebsd'

/** The host that Go makes of 0.0.0.0: it is bound like `::`, but errors name it as the user did. */
export const allAddresses = ''

/** How a system without IPv6 rejects `::`. */
const noIpv6Codes = [
  'EAFNOSUPPORT',
  'EPROTONOSUPPORT',
  'EADDRNOTAVAIL',
  'ENOPROTOOPT',
  'ENOTSUP',
  'EINVAL',
]

/**
 * Connections that may wait to be accepted. The kernel lowers this to its own limit (`somaxconn`).
 * Node's default of 511 drops part of a reconnect burst.
 */
const backlog = 65_535

/** Gives up listening sockets without closing them, so that no connection is refused meanwhile. */
export interface ListenerSource {
  /** `address` is the one that was asked for, so it may have port 0. */
  takeListener(address: string): Server | undefined
}

/** A listener that can look down for a while. Both methods are idempotent. */
export interface Suspendable {
  /** Stops listening. Addresses that are added afterwards are not listened on either. */
  suspend(): void
  /**
   * Listens again at the same addresses.
   * @throws MetastoreError `address-unusable`
   */
  resume(): Promise<void>
}

export interface ListenerOptions {
  /** Its listening sockets are used instead of new ones at the same addresses. */
  readonly predecessor?: ListenerSource | undefined
  /** Whether to set SO_REUSEPORT, if {@link canReusePorts}. Default: false. */
  readonly reusesPorts?: boolean | undefined
  /** Whether nothing is read from a new connection until it is resumed. Default: false. */
  readonly pausesSockets?: boolean
  /** Receives each new connection. */
  readonly accept: (socket: Socket) => void
  /** Called before `accept`. If it returns false, the connection is closed. */
  readonly admit?: ((socket: Socket) => boolean) | undefined
  /** Called when accepting a connection fails. The listener keeps running. */
  readonly onError: (error: unknown) => void
}

/** A host's listening sockets. */
export class Listeners implements ListenerSource, Suspendable {
  readonly #options: ListenerOptions
  /** Each with the address that was asked for. */
  readonly #servers = new Map<Server, string>()
  /** Each listens again at one address. */
  readonly #rebinds: (() => Promise<unknown>)[] = []
  #isSuspended = false

  constructor(options: ListenerOptions) {
    this.#options = options
  }

  /**
   * Returns the bound port, which the operating system chooses if `port` is 0. `accept` overrides
   * the default connection handler. The host `::` covers IPv4 too, or only IPv4 on a system without
   * IPv6. {@link allAddresses} also covers only IPv4 if the port is taken on an IPv6 address.
   * @throws MetastoreError `address-unusable`
   */
  async listen(host: string, port: number, accept = this.#options.accept): Promise<number> {
    const asked = endpointOf({ host, port })
    const bind = (port: number) => this.#bindPort(asked, host, port, accept)
    const bound = this.#isSuspended && port !== 0 ? port : await bind(port)
    this.#rebinds.push(() => bind(bound))
    if (this.#isSuspended) this.suspend()
    return bound
  }

  /**
   * Listens on a Unix socket, whose permissions follow the umask. Replaces a stale socket file left
   * by a killed process. {@link close} removes the file.
   * @throws MetastoreError `address-unusable`
   */
  async listenOnSocket(path: string, accept = this.#options.accept): Promise<void> {
    const bind = () => this.#bindSocket(path, accept)
    if (!this.#isSuspended) await bind()
    this.#rebinds.push(bind)
  }

  suspend(): void {
    this.#isSuspended = true
    for (const server of this.#servers.keys()) server.close()
    this.#servers.clear()
  }

  async resume(): Promise<void> {
    if (!this.#isSuspended) return
    this.#isSuspended = false
    for (const bind of this.#rebinds) await bind()
  }

  async #bindPort(
    asked: string,
    host: string,
    port: number,
    accept: (socket: Socket) => void,
  ): Promise<number> {
    const reusePort = this.#options.reusesPorts === true && canReusePorts
    const listenOn = async (host: string) =>
      this.#inherit(asked, accept) ??
      this.#listen(asked, { host, port, ...(reusePort && { reusePort }) }, accept)
    const server = await withIpv4Fallback(host, listenOn).catch((error: NodeJS.ErrnoException) => {
      throw unusable(endpointOf({ host: host === allAddresses ? '0.0.0.0' : host, port }), error)
    })
    const address = server.address()
    return typeof address === 'object' && address !== null ? address.port : port
  }

  async #bindSocket(path: string, accept: (socket: Socket) => void): Promise<void> {
    if (this.#inherit(path, accept) !== undefined) return
    try {
      const problem = socketPathProblem(path, process.platform)
      if (problem !== undefined) throw new Error(problem)
      if (await isAbandonedSocket(path)) await unlink(path)
      await this.#listen(path, { path }, accept)
    } catch (error) {
      throw unusable(path, error as NodeJS.ErrnoException)
    }
  }

  takeListener(address: string): Server | undefined {
    const [server] = [...this.#servers].find(([, asked]) => asked === address) ?? []
    if (server !== undefined) this.#servers.delete(server)
    return server?.removeAllListeners('connection').removeAllListeners('error')
  }

  /** Stops listening. Resolves when the last accepted connection has closed. */
  async close(): Promise<void> {
    this.#rebinds.length = 0
    const closed = [...this.#servers.keys()].map((server) => {
      return new Promise<void>((resolve) => {
        server.close(() => resolve())
      })
    })
    await Promise.all(closed)
  }

  #inherit(asked: string, accept: (socket: Socket) => void): Server | undefined {
    const server = this.#options.predecessor?.takeListener(asked)
    if (server === undefined) return undefined
    this.#servers.set(server, asked)
    return server
      .on('connection', (socket) => this.#onConnection(socket, accept))
      .on('error', this.#options.onError)
  }

  #listen(
    asked: string,
    address: ListenOptions,
    accept: (socket: Socket) => void,
  ): Promise<Server> {
    const options = { noDelay: true, pauseOnConnect: this.#options.pausesSockets }
    const server = createServer(options, (socket) => this.#onConnection(socket, accept))
    this.#servers.set(server, asked)
    server.unref()
    return new Promise((resolve, reject) => {
      server.on('error', (error) => {
        // A failed accept(2), for example with ENFILE or ENOBUFS, is reported here too.
        if (server.listening) {
          this.#options.onError(error)
          return
        }
        this.#servers.delete(server)
        reject(error)
      })
      server.listen({ ...address, backlog }, () => resolve(server))
    })
  }

  #onConnection(socket: Socket, accept: (socket: Socket) => void): void {
    const { admit, onError } = this.#options
    socket.on('error', () => {})
    try {
      if (admit?.(socket) === false) socket.destroy()
      else accept(socket.setKeepAlive(true, tcpKeepaliveMs))
    } catch (error) {
      socket.destroy()
      onError(error)
    }
  }
}

function withIpv4Fallback<T>(host: string, bind: (host: string) => Promise<T>): Promise<T> {
  const first = host === allAddresses ? '::' : host
  return bind(first).catch((error: NodeJS.ErrnoException) => {
    if (first === '::' && noIpv6Codes.includes(error.code ?? '')) return bind('0.0.0.0')
    if (host === allAddresses && error.code === 'EADDRINUSE') return bind('0.0.0.0')
    throw error
  })
}

/** Whether {@link Listeners.listen} can bind the address. No client can connect to it meanwhile. */
export function isPortFree(host: string, port: number): Promise<boolean> {
  return withIpv4Fallback(host, (host) => bindBriefly(host, port)).then(
    () => true,
    () => false,
  )
}

/**
 * Node binds without listening only for an outgoing connection. This one goes to port 0 of the same
 * address, where nothing can listen.
 */
async function bindBriefly(host: string, port: number): Promise<void> {
  const { address } = await lookup(host)
  const socket = connect({ host: address, port: 0, localAddress: address, localPort: port })
  socket.on('error', () => {})
  // The bind is done by then, while the connection attempt may hang in a firewall.
  await nextTurn()
  const error: NodeJS.ErrnoException | null = socket.errored
  socket.destroy()
  if (error?.syscall === 'bind') throw error
}

/** Whether {@link Listeners.listenOnSocket} can create the socket. Changes no file. */
export async function isSocketPathFree(path: string): Promise<boolean> {
  if (socketPathProblem(path, process.platform) !== undefined) return false
  try {
    await access(dirname(path), constants.W_OK | constants.X_OK)
  } catch {
    return false
  }
  const isMissing = await lstat(path).then(
    () => false,
    (error: NodeJS.ErrnoException) => error.code === 'ENOENT',
  )
  return isMissing || isAbandonedSocket(path)
}

/** Whether the path is a socket file without a listener. */
async function isAbandonedSocket(path: string): Promise<boolean> {
  const file = await lstat(path).catch(() => undefined)
  if (file?.isSocket() !== true) return false
  return new Promise((resolve) => {
    const socket = connect({ path })
    const settle = (isAbandoned: boolean) => {
      socket.destroy()
      resolve(isAbandoned)
    }
    socket.once('connect', () => settle(false))
    socket.once('error', (error: NodeJS.ErrnoException) => settle(error.code === 'ECONNREFUSED'))
  })
}

const reasons: Readonly<Record<string, string>> = {
  EADDRINUSE: 'the address is already in use',
  EADDRNOTAVAIL: 'the address is not available on this machine',
  EACCES: 'permission denied',
  ENOTFOUND: 'unknown host name',
  ENOENT: 'the directory does not exist',
}

function unusable(address: string, error: NodeJS.ErrnoException): MetastoreError {
  const reason = reasons[error.code ?? ''] ?? messageOf(error)
  const message = `cannot listen on ${address}: ${reason}`
  return new MetastoreError('address-unusable', message, { cause: error })
}
