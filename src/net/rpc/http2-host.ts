import type { Socket } from 'node:net'
import type { Clock } from '../../base/clock.js'
import {
  FlushScheduler,
  Http2Connection,
  type Http2Stream,
  type RequestHeaders,
} from '../http2/index.js'
import { SocketPeer } from './call-context.js'
import { BaseHost, type HostOptions } from './host.js'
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
    const peer = new SocketPeer(socket)
    const connection = new Http2Connection(socket, {
      settings: {
        maxConcurrentStreams,
        // Fits two maximum-size messages, so that one can arrive while the other is being read.
        initialWindowBytes: Math.max(minWindowBytes, 2 * (maxReceiveBytes + messagePrefixBytes)),
        maxHeaderListBytes,
      },
      flushScheduler: this.#flushScheduler,
      nowMs: () => clock.nowMs(),
      onStream: this.#callStarter(peer),
      onClose: (closed) => this.#connections.delete(closed),
      onInternalError,
      onWrongProtocol: (reason) => onWrongProtocol?.(peer.address, reason),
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

  /** Returns the function that starts a call for each request on one connection. */
  #callStarter(peer: SocketPeer): (stream: Http2Stream, request: RequestHeaders) => void {
    // Caches the last parsed headers. Most clients repeat the same call, in which case the
    // connection supplies the same headers object.
    let lastRequest: RequestHeaders | undefined
    let headers: CallHeaders | RejectedRequest | undefined
    return (stream, request) => {
      if (request !== lastRequest || headers === undefined) {
        headers = readCallHeaders(request, this.routes)
        lastRequest = request
      }
      if (headers.route === undefined) {
        if (headers.isGrpc || this.web === undefined) stream.respond(headers.response, true)
        else this.web.serve(stream, request, peer)
        return
      }
      const call = new Http2Call(stream, headers, peer, this.#callSettings)
      call.start(this.calls.add(headers.route, call))
    }
  }

  #scheduleTick(): () => void {
    const timer = this.#options.clock.schedule(this.#keepaliveTickMs, () => {
      for (const connection of this.#connections) connection.tick(this.#keepaliveTicks)
      this.#stopTicking = this.#scheduleTick()
    })
    return () => timer.cancel()
  }
}
