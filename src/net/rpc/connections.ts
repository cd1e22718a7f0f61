import type { Socket } from 'node:net'
import { TLSSocket } from 'node:tls'
import { containErrors } from '../../base/errors/contain-errors.js'
import type { Http2Stream, RequestHeaders } from '../http2/index.js'
import { TlsServer, type TlsServerOptions } from '../tls/index.js'
import type { SocketPeer } from './call-context.js'
import { detectHttp1, detectTls } from './first-bytes.js'

/** Handles a host's non-gRPC requests. */
export interface WebHandler {
  /** Takes over an HTTP/1.1 connection. The socket is paused, with no data consumed. */
  accept(socket: Socket): void
  /** Handles an HTTP/2 request. Must set the stream's listener before returning. */
  serve(stream: Http2Stream, headers: RequestHeaders, peer: SocketPeer): void
  /** Closes each connection once its requests have completed. */
  drain(): void
}

export interface ListenerTls extends TlsServerOptions {
  /** Whether the listener also serves clients that do not use TLS. Default: false. */
  readonly alsoPlain?: boolean
}

export interface ConnectionsOptions {
  /** Takes over an HTTP/2 connection, which may be paused. */
  readonly serveHttp2: (socket: Socket) => void
  /** If undefined, HTTP/1.1 is disabled. */
  readonly web: WebHandler | undefined
  readonly onClose?: () => void
  readonly onInternalError: (error: unknown) => void
}

/** Takes a thread's accepted connections through TLS to the server of their protocol. */
export class Connections {
  /** While set, a connection that completes its handshake is closed. */
  isSuspended = false
  readonly #options: ConnectionsOptions
  readonly #tlsServers: TlsServer[] = []
  readonly #sockets = new Set<Socket>()
  /** Connections that have not yet shown whether they use TLS. */
  readonly #undecided = new Set<Socket>()
  #isStopped = false

  constructor(options: ConnectionsOptions) {
    this.#options = options
  }

  get size(): number {
    return this.#sockets.size
  }

  /** Returns the connection handler for one listener. */
  acceptor(tls: ListenerTls | undefined): (socket: Socket) => void {
    if (tls === undefined) return (socket) => this.accept(socket)
    const options = { ...tls, alsoHttp1: this.#options.web !== undefined }
    const server = new TlsServer(options, (socket) => this.accept(socket))
    this.#tlsServers.push(server)
    if (tls.alsoPlain !== true) return (socket) => server.accept(socket)
    return (socket) => {
      this.#undecided.add(socket)
      socket.unref().once('close', () => this.#undecided.delete(socket))
      detectTls(socket, (isTls) => {
        this.#undecided.delete(socket)
        try {
          if (isTls) server.accept(socket)
          else this.accept(socket)
        } catch (error) {
          socket.destroy()
          this.#options.onInternalError(error)
        }
      })
    }
  }

  /** Serves a connection that has not been read from, apart from its TLS handshake. */
  accept(socket: Socket): void {
    const { web, serveHttp2, onInternalError } = this.#options
    if (this.#isStopped || this.isSuspended || (web === undefined && !mayBeHttp2(socket))) {
      socket.destroy()
      return
    }
    containErrors(socket, (thrown) => {
      socket.destroy()
      onInternalError(thrown)
    })
    socket.unref()
    this.track(socket)
    if (web === undefined) serveHttp2(socket)
    else if (!mayBeHttp2(socket)) web.accept(socket.pause())
    else if (socket instanceof TLSSocket) serveHttp2(socket)
    else detectHttp1(socket, (isHttp1) => (isHttp1 ? web.accept(socket) : serveHttp2(socket)))
  }

  /** Includes a connection in {@link size} and {@link destroy} until it closes. */
  track(socket: Socket): void {
    this.#sockets.add(socket)
    socket.once('close', () => {
      this.#sockets.delete(socket)
      this.#options.onClose?.()
    })
  }

  /** Closes new connections, and those that have not completed their handshake. */
  stopAccepting(): void {
    this.#isStopped = true
    for (const socket of this.#undecided) socket.destroy()
    for (const server of this.#tlsServers) server.close()
  }

  destroy(): void {
    for (const socket of this.#sockets) socket.destroy()
  }
}

/** Over TLS, ALPN determines whether a connection uses HTTP/2 (RFC 9113, section 3.2). */
function mayBeHttp2(socket: Socket): boolean {
  return !(socket instanceof TLSSocket) || socket.alpnProtocol === 'h2'
}
