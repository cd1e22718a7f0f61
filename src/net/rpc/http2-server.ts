import type { Socket } from 'node:net'
import { invariant } from '../../base/errors/errors.js'
import type { Clock, Timer } from '../../base/time/clock.js'
import {
  FlushScheduler,
  Http2Connection,
  type Http2Stream,
  keepaliveSchedule,
  type RequestHeaders,
  WindowGrants,
} from '../http2/index.js'
import { SocketPeer } from './call-context.js'
import type { CallSink } from './call-transport.js'
import type { WebHandler } from './connections.js'
import type { HostOptions } from './host.js'
import {
  type CallHeaders,
  Http2Call,
  type Http2CallSettings,
  type RejectedRequest,
  readCallHeaders,
} from './http2-call.js'
import { messagePrefixBytes } from './requests/message-reader.js'
import { RouteTable } from './route-table.js'

export interface Http2Settings
  extends Pick<
    HostOptions,
    'maxReceiveBytes' | 'maxConcurrentStreams' | 'keepaliveIntervalMs' | 'keepaliveTimeoutMs'
  > {
  /** Whether the calls count their unsent responses against a budget. */
  readonly hasMemoryBudget: boolean
  /** Clients that keep pinging at shorter intervals are disconnected. Default: 0, for no limit. */
  readonly minPingIntervalMs?: number
  /** The capacity of {@link WindowGrants}. By default, windows never narrow. */
  readonly wideWindowBytes?: number
}

export interface Http2ServerOptions extends Http2Settings {
  readonly clock: Clock
  /** Called when a client is disconnected for not using HTTP/2. */
  readonly onWrongProtocol?: ((client: string, reason: string) => void) | undefined
  /** Receives internal errors that close a connection. */
  readonly onInternalError: (error: unknown) => void
}

/** Maximum header size per request. grpc-go allows 16 MiB by default. */
const maxHeaderListBytes = 64 * 1024

/** How often connections are checked for stalled clients. */
const progressTickMs = 20_000

const minWindowBytes = 64 * 1024

/** Serves gRPC, and passes on other requests, on the HTTP/2 connections of one thread. */
export class Http2Server {
  readonly #calls: CallSink
  readonly #routes: RouteTable
  readonly #web: WebHandler | undefined
  readonly #options: Http2ServerOptions
  readonly #connections = new Set<Http2Connection>()
  readonly #flushScheduler = new FlushScheduler()
  readonly #grants: WindowGrants
  readonly #callSettings: Http2CallSettings
  readonly #stopTicking: readonly (() => void)[]

  constructor(options: Http2ServerOptions, calls: CallSink, web: WebHandler | undefined) {
    this.#calls = calls
    this.#routes = new RouteTable(calls.methods())
    this.#web = web
    this.#options = options
    const { maxReceiveBytes, clock, onInternalError } = options
    this.#grants = new WindowGrants(options.wideWindowBytes)
    const prefixBuffer = Buffer.alloc(messagePrefixBytes)
    this.#callSettings = { maxReceiveBytes, clock, onInternalError, prefixBuffer }
    const { keepaliveIntervalMs = 7_200_000, keepaliveTimeoutMs = 20_000 } = options
    const keepalive = keepaliveSchedule(keepaliveIntervalMs, keepaliveTimeoutMs)
    this.#stopTicking = [
      this.#repeat(progressTickMs, (connection) => connection.checkProgress()),
      this.#repeat(keepalive.tickMs, (connection) => connection.checkKeepalive(keepalive)),
    ]
  }

  serve(socket: Socket): void {
    const { maxReceiveBytes, maxConcurrentStreams, clock, onInternalError, onWrongProtocol } =
      this.#options
    const peer = new SocketPeer(socket)
    // Fits two maximum-size messages, so that one can arrive while the other is being read.
    const initialWindowBytes = Math.max(minWindowBytes, 2 * (maxReceiveBytes + messagePrefixBytes))
    const connection = new Http2Connection(socket, {
      settings: {
        maxConcurrentStreams,
        initialWindowBytes,
        maxHeaderListBytes,
      },
      hasMemoryBudget: this.#options.hasMemoryBudget,
      grants: this.#grants,
      flushScheduler: this.#flushScheduler,
      minPingIntervalMs: this.#options.minPingIntervalMs,
      nowMs: () => clock.nowMs(),
      onStream: this.#callStarter(peer),
      onClose: (closed) => this.#connections.delete(closed),
      onInternalError,
      onWrongProtocol: (reason) => onWrongProtocol?.(peer.address, reason),
    })
    this.#connections.add(connection)
    socket.resume()
  }

  drain(): void {
    for (const connection of this.#connections) connection.drain()
  }

  release(): void {
    for (const stop of this.#stopTicking) stop()
  }

  /** Returns the function that starts a call for each request on one connection. */
  #callStarter(peer: SocketPeer): (stream: Http2Stream, request: RequestHeaders) => void {
    // Caches the last parsed headers. Most clients repeat the same call, in which case the
    // connection supplies the same headers object.
    let lastRequest: RequestHeaders | undefined
    let headers: CallHeaders | RejectedRequest | undefined
    return (stream, request) => {
      if (request !== lastRequest || headers === undefined) {
        headers = readCallHeaders(request, this.#routes)
        lastRequest = request
      }
      if (headers.route === undefined) {
        if (headers.isGrpc || this.#web === undefined) stream.respond(headers.response, true)
        else this.#web.serve(stream, request, peer)
        return
      }
      const transport = new Http2Call(stream, headers, peer, this.#callSettings)
      const call = this.#calls.add(headers.route.method.path, transport)
      invariant(call !== undefined, 'a listed method has a route')
      transport.start(call)
    }
  }

  /** Checks every connection periodically. Returns the function that stops it. */
  #repeat(intervalMs: number, check: (connection: Http2Connection) => void): () => void {
    const schedule = (): Timer =>
      this.#options.clock.schedule(intervalMs, () => {
        for (const connection of this.#connections) check(connection)
        timer = schedule()
      })
    let timer = schedule()
    return () => timer.cancel()
  }
}
