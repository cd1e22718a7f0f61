import type { Socket } from 'node:net'
import type { Clock } from '../../base/clock.js'
import {
  FlushScheduler,
  Http2Connection,
  type Http2Stream,
  type RequestHeaders,
} from '../http2/index.js'
import { SocketPeer } from './call-context.js'
import {
  BaseHost,
  type HostOptions,
  type RouteTable,
  type RunningCalls,
  type WebHandler,
} from './host.js'
import {
  type CallHeaders,
  Http2Call,
  type Http2CallSettings,
  messagePrefixBytes,
  type RejectedRequest,
  readCallHeaders,
} from './http2-call.js'

export interface Http2HostOptions extends HostOptions {
  readonly clock: Clock
  /** Called when a client is disconnected for not using HTTP/2. */
  readonly onWrongProtocol?: ((client: string, reason: string) => void) | undefined
  /** Receives internal errors that close a connection. */
  readonly onInternalError: (error: unknown) => void
}

/** Maximum header size per request. grpc-go allows 16 MiB by default. */
const maxHeaderListBytes = 64 * 1024

const minWindowBytes = 64 * 1024

/** A host built on the built-in HTTP/2 server. */
export class Http2Host extends BaseHost {
  readonly #options: Http2HostOptions
  readonly #connections = new Set<Http2Connection>()
  readonly #flushScheduler = new FlushScheduler()
  readonly #callSettings: Http2CallSettings
  /** The tick length in which connections measure idle time. */
  readonly #keepaliveTickMs: number
  readonly #keepaliveTicks: number
  #stopTicking: () => void

  constructor(options: Http2HostOptions) {
    super(options)
    this.#options = options
    this.#callSettings = { ...options, prefixBuffer: Buffer.alloc(messagePrefixBytes) }
    const { keepaliveIntervalMs = 7_200_000, keepaliveTimeoutMs = 20_000 } = options
    this.#keepaliveTickMs = keepaliveTimeoutMs
    this.#keepaliveTicks = Math.ceil(keepaliveIntervalMs / keepaliveTimeoutMs)
    this.#stopTicking = this.#scheduleTick()
  }

  protected override serve(socket: Socket): void {
    const { maxReceiveBytes, maxConcurrentStreams, clock, onInternalError, onWrongProtocol } =
      this.#options
    const calls = new ConnectionCalls(
      socket,
      { routes: this.routes, calls: this.calls, web: this.web },
      this.#callSettings,
    )
    const connection = new Http2Connection(socket, {
      settings: {
        maxConcurrentStreams,
        // Fits two maximum-size messages, so that one can arrive while the other is being read.
        initialWindowBytes: Math.max(minWindowBytes, 2 * (maxReceiveBytes + messagePrefixBytes)),
        maxHeaderListBytes,
      },
      flushScheduler: this.#flushScheduler,
      nowMs: () => clock.nowMs(),
      onStream: (stream, headers) => calls.start(stream, headers),
      onClose: (closed) => this.#connections.delete(closed),
      onInternalError,
      onWrongProtocol: (reason) => onWrongProtocol?.(calls.clientAddress, reason),
    })
    this.#connections.add(connection)
    socket.resume()
  }

  protected override drain(): void {
    for (const connection of this.#connections) connection.drain()
  }

  protected override release(): void {
    this.#stopTicking()
  }

  #scheduleTick(): () => void {
    const timer = this.#options.clock.schedule(this.#keepaliveTickMs, () => {
      for (const connection of this.#connections) connection.tick(this.#keepaliveTicks)
      this.#stopTicking = this.#scheduleTick()
    })
    return () => timer.cancel()
  }
}

/** Request handlers shared by all connections. */
interface RequestHandlers {
  readonly routes: RouteTable
  readonly calls: RunningCalls
  readonly web: WebHandler | undefined
}

/** Starts a call for each request on a connection. */
class ConnectionCalls {
  readonly #peer: SocketPeer
  readonly #routes: RouteTable
  readonly #calls: RunningCalls
  readonly #web: WebHandler | undefined
  readonly #settings: Http2CallSettings
  /**
   * Caches the last parsed headers. Most clients repeat the same call, in which case the connection
   * supplies the same headers object.
   */
  #lastRequest: RequestHeaders | undefined
  #lastResult: CallHeaders | RejectedRequest | undefined

  constructor(
    socket: Socket,
    { routes, calls, web }: RequestHandlers,
    settings: Http2CallSettings,
  ) {
    this.#peer = new SocketPeer(socket)
    this.#routes = routes
    this.#calls = calls
    this.#web = web
    this.#settings = settings
  }

  get clientAddress(): string {
    return this.#peer.address
  }

  start(stream: Http2Stream, request: RequestHeaders): void {
    const headers = this.#readHeaders(request)
    if (headers.route === undefined) {
      if (headers.isGrpc || this.#web === undefined) stream.respond(headers.response, true)
      else this.#web.serve(stream, request, this.#peer)
      return
    }
    const call = new Http2Call(stream, headers, this.#peer, this.#settings)
    call.start(this.#calls.add(headers.route, call))
  }

  #readHeaders(request: RequestHeaders): CallHeaders | RejectedRequest {
    if (request === this.#lastRequest && this.#lastResult !== undefined) return this.#lastResult
    const result = readCallHeaders(request, this.#routes)
    this.#lastRequest = request
    this.#lastResult = result
    return result
  }
}
