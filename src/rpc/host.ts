import type { Socket } from 'node:net'
import { TLSSocket } from 'node:tls'
import { LinkedSet } from '../base/collections.js'
import { containErrors } from '../base/contain-errors.js'
import { invariant, MetastoreError } from '../base/errors.js'
import { excerpt, quote } from '../base/quoting.js'
import { clearTimeout, setTimeout } from '../base/timers.js'
import type { Http2Stream, RequestHeaders } from '../http2/index.js'
import { TlsServer, type TlsServerOptions } from '../tls/index.js'
import {
  type CallStatus,
  type ErrorToStatus,
  type SocketPeer,
  statusCodes,
} from './call-context.js'
import { CallCounts } from './call-counts.js'
import { detectHttp1 } from './first-bytes.js'
import type { InterceptedRoute, Interceptor } from './interceptor.js'
import { Listeners } from './listeners.js'
import type { MethodDescriptor, Route } from './method.js'
import {
  type CallRegistry,
  type CallTransport,
  type ServerCall,
  StreamCall,
  UnaryCall,
} from './server-call.js'

export interface HostOptions {
  readonly routes: readonly Route[]
  /** Run around every call, in this order. Default: none. */
  readonly interceptors?: readonly Interceptor[]
  readonly errorToStatus: ErrorToStatus
  /** A longer message is refused as RESOURCE_EXHAUSTED before it is read. */
  readonly maxReceiveBytes: number
  /** On one connection. */
  readonly maxConcurrentStreams: number
  /** After so long without a frame from a client, the host sends it a ping. Default: two hours. */
  readonly keepaliveIntervalMs?: number
  /** A connection whose client does not answer the ping for so long is closed. Default: 20 s. */
  readonly keepaliveTimeoutMs?: number
  /** Whether to count how long calls take. Default: false. */
  readonly timesCalls?: boolean
  /** Makes what answers requests that are no gRPC calls. Default: they are refused, and HTTP/1.1 is not spoken. */
  readonly web?: ((calls: CallStarter) => WebHandler) | undefined
  /** Decides whether a connection to one of the host's listeners is served or closed. Default: all are served. */
  readonly admit?: ((socket: Socket) => boolean) | undefined
  /** Receives unexpected errors that closed a connection. Must not throw. */
  readonly onInternalError?: (error: unknown) => void
}

/** Answers the requests on a host's connections that are no gRPC calls. */
export interface WebHandler {
  /** Takes over a connection that speaks HTTP/1.1. The socket is paused, and nothing of it was read yet. */
  accept(socket: Socket): void
  /** Answers a request of an HTTP/2 connection. Sets the stream's listener before it returns. */
  serve(stream: Http2Stream, headers: RequestHeaders, peer: SocketPeer): void
  /** The host closes: connections are closed as soon as their requests are answered. */
  drain(): void
}

/** Runs the handlers of a host for calls that do not come over gRPC. */
export interface CallStarter {
  /** Adds a call, which its transport then starts. Undefined: there is no such method. */
  add(path: string, transport: CallTransport): ServerCall | undefined
  /** The methods of the host, with what it has counted of their calls. */
  methods(): Iterable<CountedMethod>
}

export interface CountedMethod {
  readonly method: MethodDescriptor<unknown, unknown>
  readonly counts: CallCounts
}

export interface CloseOptions {
  /** How long unary calls may go on. */
  readonly graceMs: number
}

/** A gRPC server: it carries the calls of clients to the handlers of its routes. Its sockets keep no process alive. */
export interface Host {
  /** How many calls there are whose handlers run. */
  readonly runningCalls: number
  /**
   * Listens on one more address, and answers the port. `port` 0: any free one. With `tls`, clients must speak TLS there.
   * @throws MetastoreError `address-unusable`, `server-stopped` after {@link close}
   */
  bind(host: string, port: number, tls?: TlsServerOptions): Promise<number>
  /**
   * Listens on a Unix socket too. {@link close} removes its file.
   * @throws MetastoreError `address-unusable`, `server-stopped` after {@link close}
   */
  bindSocket(path: string): Promise<void>
  /**
   * Serves a connection that the program has accepted itself, and read nothing from. A TLS connection must have
   * negotiated `h2` in its handshake, or it is closed.
   */
  accept(socket: Socket): void
  /**
   * Stops listening and aborts streaming calls, which would never end by themselves. Unary calls may go on for
   * `graceMs`, and are aborted then. Connections that are still open after that are destroyed. Idempotent.
   */
  close(options: CloseOptions): Promise<void>
  /** Stops listening and destroys all connections, as the end of the process would. Idempotent. */
  destroy(): Promise<void>
}

/** How long aborted calls may take to send their status, before connections are destroyed. */
const statusGraceMs = 100

/** What all hosts have in common: listeners, routes, running calls, and the order in which they close. */
export abstract class BaseHost implements Host {
  protected readonly routes: RouteTable
  protected readonly calls: RunningCalls
  /** Answers what is no gRPC call; undefined: nobody does. */
  protected readonly web: WebHandler | undefined
  protected readonly onInternalError: (error: unknown) => void
  readonly #listeners: Listeners
  readonly #tlsServers: TlsServer[] = []
  readonly #sockets = new Set<Socket>()
  #closing: Promise<void> | undefined
  #idleListener: (() => void) | undefined

  constructor(options: HostOptions) {
    this.onInternalError = options.onInternalError ?? (() => {})
    this.#listeners = new Listeners({
      accept: (socket) => this.accept(socket),
      admit: options.admit,
      onError: this.onInternalError,
    })
    this.routes = new RouteTable(options)
    this.calls = new RunningCalls(options.errorToStatus, () => this.#checkIdle())
    this.web = options.web?.({
      add: (path, transport) => {
        const route = this.routes.get(path)
        return route && this.calls.add(route, transport)
      },
      methods: () => this.routes.all(),
    })
  }

  get runningCalls(): number {
    return this.calls.size
  }

  bind(host: string, port: number, tls?: TlsServerOptions): Promise<number> {
    if (this.#closing !== undefined) return Promise.reject(new MetastoreError('server-stopped'))
    if (tls === undefined) return this.#listeners.listen(host, port)
    const options = { ...tls, alsoHttp1: this.web !== undefined }
    const server = new TlsServer(options, (socket) => this.accept(socket))
    this.#tlsServers.push(server)
    return this.#listeners.listen(host, port, (socket) => server.accept(socket))
  }

  bindSocket(path: string): Promise<void> {
    if (this.#closing !== undefined) return Promise.reject(new MetastoreError('server-stopped'))
    return this.#listeners.listenOnSocket(path)
  }

  accept(socket: Socket): void {
    const { web } = this
    if (this.#closing !== undefined || (web === undefined && !mayBeHttp2(socket))) {
      socket.destroy()
      return
    }
    containErrors(socket, (thrown) => {
      socket.destroy()
      this.onInternalError(thrown)
    })
    this.#sockets.add(socket)
    socket.unref()
    socket.once('close', () => {
      this.#sockets.delete(socket)
      this.#checkIdle()
    })
    if (web === undefined) this.serve(socket)
    else if (!mayBeHttp2(socket)) web.accept(socket.pause())
    else if (socket instanceof TLSSocket) this.serve(socket)
    else detectHttp1(socket, (isHttp1) => (isHttp1 ? web.accept(socket) : this.serve(socket)))
  }

  close(options: CloseOptions): Promise<void> {
    this.#closing ??= this.#close(options.graceMs)
    return this.#closing
  }

  destroy(): Promise<void> {
    for (const socket of this.#sockets) socket.destroy()
    return this.close({ graceMs: 0 })
  }

  /** Speaks HTTP/2 with the client of a new connection, which may be paused. */
  protected abstract serve(socket: Socket): void
  /** Refuses new calls, and closes each connection when its last call has ended. */
  protected abstract drain(): void
  /** Frees what the host still holds. All connections are destroyed by now. */
  protected abstract release(): void

  async #close(graceMs: number): Promise<void> {
    const listenersClosed = this.#listeners.close()
    for (const server of this.#tlsServers) server.close()
    this.calls.abortStreams()
    this.drain()
    this.web?.drain()
    if (!(await this.#becomesIdle(graceMs))) {
      this.calls.abortAll()
      await this.#becomesIdle(statusGraceMs)
    }
    for (const socket of this.#sockets) socket.destroy()
    this.release()
    await listenersClosed
  }

  /** Whether, within the time, all calls end and all connections close. */
  #becomesIdle(timeoutMs: number): Promise<boolean> {
    return new Promise((resolve) => {
      const timeout = setTimeout(() => resolve(false), timeoutMs)
      this.#idleListener = () => {
        clearTimeout(timeout)
        resolve(true)
      }
      this.#checkIdle()
    })
  }

  #checkIdle(): void {
    if (this.calls.size === 0 && this.#sockets.size === 0) this.#idleListener?.()
  }
}

/** Over TLS, the handshake settles whether a connection speaks HTTP/2 (RFC 9113, section 3.2). */
function mayBeHttp2(socket: Socket): boolean {
  return !(socket instanceof TLSSocket) || socket.alpnProtocol === 'h2'
}

/** The routes of a host by their paths. */
export class RouteTable {
  readonly #routes = new Map<string, InterceptedRoute>()
  readonly #services = new Set<string>()

  constructor({
    routes,
    interceptors = [],
    timesCalls = false,
  }: Pick<HostOptions, 'routes' | 'interceptors' | 'timesCalls'>) {
    for (const route of routes) {
      const { path } = route.method
      invariant(!this.#routes.has(path), `duplicate route for ${path}`)
      this.#routes.set(path, {
        ...route,
        interceptors: interceptors.flatMap((interceptor) => interceptor(route.method) ?? []),
        counts: new CallCounts(timesCalls),
      })
      this.#services.add(path.slice(1, path.lastIndexOf('/')))
    }
  }

  get(path: string): InterceptedRoute | undefined {
    return this.#routes.get(path)
  }

  all(): Iterable<InterceptedRoute> {
    return this.#routes.values()
  }

  /** The status for a path without a route. The texts are those of Go's gRPC server, because clients compare them. */
  statusOfUnknown(path: string): CallStatus {
    const slash = path.lastIndexOf('/')
    if (slash < 1 || !path.startsWith('/')) {
      return unimplemented(`malformed method name: ${quote(path)}`)
    }
    const service = path.slice(1, slash)
    const method = path.slice(slash + 1)
    return this.#services.has(service)
      ? unimplemented(`unknown method ${excerpt(method)} for service ${service}`)
      : unimplemented(`unknown service ${excerpt(service)}`)
  }
}

function unimplemented(message: string): CallStatus {
  return { code: statusCodes.unimplemented, message }
}

/** The calls of a host whose handlers run. */
export class RunningCalls implements CallRegistry {
  readonly errorToStatus: ErrorToStatus
  readonly #calls = new LinkedSet<ServerCall>()
  readonly #onRemove: () => void

  constructor(errorToStatus: ErrorToStatus, onRemove: () => void) {
    this.errorToStatus = errorToStatus
    this.#onRemove = onRemove
  }

  get size(): number {
    return this.#calls.size
  }

  /** Adds a call for the handler of `route`. Its host then starts it. */
  add(route: InterceptedRoute, transport: CallTransport): ServerCall {
    const call =
      'unary' in route
        ? new UnaryCall(transport, this, route)
        : new StreamCall(transport, this, route)
    this.#calls.add(call)
    return call
  }

  isRunning(call: ServerCall): boolean {
    return this.#calls.has(call)
  }

  remove(call: ServerCall): void {
    if (this.#calls.delete(call)) this.#onRemove()
  }

  abortStreams(): void {
    for (const call of this.#calls) if (call instanceof StreamCall) abort(call)
  }

  abortAll(): void {
    for (const call of this.#calls) abort(call)
  }
}

function abort(call: ServerCall): void {
  call.abort(new MetastoreError('server-stopped'))
}
