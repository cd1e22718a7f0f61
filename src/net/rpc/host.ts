import type { Server, Socket } from 'node:net'
import type { ResponseMemory } from '../../base/budgets/response-memory.js'
import { LinkedSet } from '../../base/collections/collections.js'
import { MetastoreError } from '../../base/errors/errors.js'
import { clearTimeout, setTimeout } from '../../base/time/timers.js'
import type { ErrorToStatus } from './call-context.js'
import { CallCounts } from './call-counts.js'
import type { CallSink, CallTransport } from './call-transport.js'
import { Connections, type ListenerTls, type WebHandler } from './connections.js'
import type { InterceptedRoute, Interceptor } from './interceptor.js'
import { type ListenerSource, Listeners, type Suspendable } from './listeners.js'
import type { MethodDescriptor, Route } from './method.js'
import { RouteTable } from './route-table.js'
import type { CallRegistry, ServerCall } from './server-call.js'
import { StreamCall } from './stream-call.js'
import { UnaryCall } from './unary-call.js'

export interface HostOptions {
  readonly routes: readonly Route[]
  /** Run around every call, in this order. Default: none. */
  readonly interceptors?: readonly Interceptor[]
  readonly errorToStatus: ErrorToStatus
  /** Larger messages are rejected with RESOURCE_EXHAUSTED before they are read. */
  readonly maxReceiveBytes: number
  /** Counts responses until the socket has taken them. Default: they are not counted. */
  readonly responseMemory?: ResponseMemory | undefined
  /** Per connection. */
  readonly maxConcurrentStreams: number
  /** Idle time after which the host pings a client. Default: two hours. */
  readonly keepaliveIntervalMs?: number | undefined
  /** Time to wait for a ping reply before closing the connection. Default: 20 s. */
  readonly keepaliveTimeoutMs?: number | undefined
  /** Whether to set SO_REUSEPORT where it is available. Default: false. */
  readonly reusesPorts?: boolean
  /** Whether to record call latency. Default: false. */
  readonly timesCalls?: boolean
  /**
   * Creates the handler for non-gRPC requests. If unset, they are rejected and HTTP/1.1 is
   * disabled.
   */
  readonly web?: ((calls: CallStarter) => WebHandler) | undefined
  readonly offload?: ConnectionOffload | undefined
  /** Its listening sockets are used instead of new ones at the same addresses. */
  readonly predecessor?: ListenerSource | undefined
  /** Whether this host may become another's {@link predecessor}. Default: false. */
  readonly handsOverPorts?: boolean
  /** Decides whether to serve or close a new connection. By default, all are served. */
  readonly admit?: ((socket: Socket) => boolean) | undefined
  /** Receives unexpected errors that closed a connection. Must not throw. */
  readonly onInternalError?: (error: unknown) => void
}

/** Runs a host's handlers for calls from other transports. */
export interface CallStarter extends CallSink {
  /** Registers a call for its transport to start. Returns undefined for an unknown method. */
  add(path: string, transport: CallTransport): ServerCall | undefined
  /** Returns the host's methods and their counters. */
  methods(): Iterable<CountedMethod>
}

export interface CountedMethod {
  readonly method: MethodDescriptor<unknown, unknown>
  readonly counts: CallCounts
}

/** Serves a host's connections on other threads. Their calls arrive through its {@link CallStarter}. */
export interface ConnectionOffload {
  /**
   * Returns the handler for one listener, which returns false if the host must serve the connection
   * itself. Otherwise the socket only stands for the connection: closing either closes both.
   */
  acceptor(tls: ListenerTls | undefined): (socket: Socket) => boolean
  /** Rejects new calls and closes each connection after its last call. */
  drain(): void
}

export interface CloseOptions {
  /** Grace period for unary calls. */
  readonly graceMs: number
}

/**
 * A gRPC server that dispatches calls to route handlers. Its sockets do not keep the process alive.
 * Suspending it also drops its connections.
 */
export interface Host extends ListenerSource, Suspendable {
  /** Runs this host's handlers for requests that arrive elsewhere. */
  readonly callStarter: CallStarter
  /**
   * Listens on an additional address and returns the port. Port 0 picks a free one. With `tls`,
   * clients must use TLS, unless it sets `alsoPlain`.
   * @throws MetastoreError `address-unusable`, or `server-stopped` after {@link close}
   */
  bind(host: string, port: number, tls?: ListenerTls): Promise<number>
  /**
   * Listens on a Unix socket too. {@link close} removes its file.
   * @throws MetastoreError `address-unusable`, `server-stopped` after {@link close}
   */
  bindSocket(path: string, tls?: ListenerTls): Promise<void>
  /**
   * Serves a connection that was accepted elsewhere and has not been read from. A TLS connection
   * that did not negotiate `h2` is closed, unless the host has a web handler.
   */
  accept(socket: Socket): void
  /**
   * Stops listening and aborts streaming calls, which would otherwise never finish. Unary calls are
   * aborted after `graceMs`, and remaining connections are then destroyed. Idempotent.
   */
  close(options: CloseOptions): Promise<void>
  /** Stops listening and destroys all connections, as a process exit would. Idempotent. */
  destroy(): Promise<void>
}

/** Time for aborted calls to send their status before connections are destroyed. */
const statusGraceMs = 100

/** Logic shared by all hosts: listeners, routes, running calls and the shutdown sequence. */
export abstract class BaseHost implements Host {
  readonly callStarter: CallStarter
  protected readonly routes: RouteTable<InterceptedRoute>
  protected readonly calls: RunningCalls
  /** Handles non-gRPC requests, if enabled. */
  protected readonly web: WebHandler | undefined
  protected readonly onInternalError: (error: unknown) => void
  readonly #listeners: Listeners
  readonly #connections: Connections
  readonly #offload: ConnectionOffload | undefined
  #closing: Promise<void> | undefined
  #idleListener: (() => void) | undefined

  constructor(options: HostOptions) {
    this.onInternalError = options.onInternalError ?? (() => {})
    this.#listeners = new Listeners({
      accept: (socket) => this.accept(socket),
      admit: options.admit,
      reusesPorts: options.reusesPorts,
      predecessor: options.predecessor,
      // A listening socket keeps this setting, and a successor may offload.
      pausesSockets: options.offload !== undefined || options.handsOverPorts === true,
      onError: this.onInternalError,
    })
    this.routes = new RouteTable(interceptedRoutes(options))
    this.calls = new RunningCalls(
      options.errorToStatus,
      () => this.#checkIdle(),
      options.responseMemory,
    )
    this.callStarter = {
      add: (path, transport) => {
        const route = this.routes.get(path)
        return route && this.calls.add(route, transport)
      },
      methods: () => this.routes.all(),
    }
    this.web = options.web?.(this.callStarter)
    this.#offload = options.offload
    this.#connections = new Connections({
      serveHttp2: (socket) => this.serve(socket),
      web: this.web,
      onClose: () => this.#checkIdle(),
      onInternalError: this.onInternalError,
    })
  }

  bind(host: string, port: number, tls?: ListenerTls): Promise<number> {
    if (this.#closing !== undefined) return Promise.reject(new MetastoreError('server-stopped'))
    return this.#listeners.listen(host, port, this.#acceptor(tls))
  }

  bindSocket(path: string, tls?: ListenerTls): Promise<void> {
    if (this.#closing !== undefined) return Promise.reject(new MetastoreError('server-stopped'))
    return this.#listeners.listenOnSocket(path, this.#acceptor(tls))
  }

  accept(socket: Socket): void {
    this.#connections.accept(socket)
  }

  takeListener(address: string): Server | undefined {
    return this.#listeners.takeListener(address)
  }

  suspend(): void {
    this.#listeners.suspend()
    this.#connections.isSuspended = true
    this.#connections.destroy()
  }

  resume(): Promise<void> {
    this.#connections.isSuspended = false
    return this.#listeners.resume()
  }

  close(options: CloseOptions): Promise<void> {
    this.#closing ??= this.#close(options.graceMs)
    return this.#closing
  }

  destroy(): Promise<void> {
    this.#connections.destroy()
    return this.close({ graceMs: 0 })
  }

  /** Serves HTTP/2 on a new connection, which may be paused. */
  protected abstract serve(socket: Socket): void
  /** Rejects new calls and closes each connection after its last call. */
  protected abstract drain(): void
  /** Releases remaining resources. Called after all connections have been destroyed. */
  protected abstract release(): void

  #acceptor(tls: ListenerTls | undefined): (socket: Socket) => void {
    const accept = this.#connections.acceptor(tls)
    const offload = this.#offload?.acceptor(tls)
    if (offload === undefined) return accept
    return (socket) => {
      if (offload(socket)) this.#connections.track(socket)
      else accept(socket)
    }
  }

  async #close(graceMs: number): Promise<void> {
    const listenersClosed = this.#listeners.close()
    this.#connections.stopAccepting()
    this.calls.abortStreams()
    this.drain()
    this.web?.drain()
    this.#offload?.drain()
    if (!(await this.#becomesIdle(graceMs))) {
      this.calls.abortAll()
      await this.#becomesIdle(statusGraceMs)
    }
    this.#connections.destroy()
    this.release()
    await listenersClosed
  }

  /** Resolves to whether all calls and connections finish within the timeout. */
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
    if (this.calls.size === 0 && this.#connections.size === 0) this.#idleListener?.()
  }
}

function interceptedRoutes({
  routes,
  interceptors = [],
  timesCalls = false,
}: HostOptions): InterceptedRoute[] {
  return routes.map((route) => ({
    ...route,
    interceptors: interceptors.flatMap((interceptor) => interceptor(route.method) ?? []),
    counts: new CallCounts(timesCalls),
  }))
}

/** Tracks the calls whose handlers are running. */
export class RunningCalls implements CallRegistry {
  readonly errorToStatus: ErrorToStatus
  readonly responseMemory: ResponseMemory | undefined
  readonly #calls = new LinkedSet<ServerCall>()
  readonly #onRemove: () => void

  constructor(errorToStatus: ErrorToStatus, onRemove: () => void, responseMemory?: ResponseMemory) {
    this.responseMemory = responseMemory
    this.errorToStatus = errorToStatus
    this.#onRemove = onRemove
  }

  get size(): number {
    return this.#calls.size
  }

  /** Registers a call for `route`. The caller must start it. */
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
    for (const call of this.#calls) if (call.isOpenEnded) abort(call)
  }

  abortAll(): void {
    for (const call of this.#calls) abort(call)
  }
}

function abort(call: ServerCall): void {
  call.abort(new MetastoreError('server-stopped'))
}
