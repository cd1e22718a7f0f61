import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http'
import type { Socket } from 'node:net'
import type { Readable } from 'node:stream'
import { containErrors } from '../../../base/errors/contain-errors.js'
import { systemClock } from '../../../base/time/clock.js'
import { SocketPeer } from '../../../net/rpc/call-context.js'
import { ChunkedBody } from './chunked-body.js'
import { Exchange, type Fields, type Handshake } from './exchange.js'
import { respondAfterHalfClose } from './half-close.js'
import { reportIdleConnections } from './idle-reports.js'
import { decliningResponse, opensWebSocket } from './upgrades.js'

/** Clients that take longer to send their request headers are disconnected. */
const headersTimeoutMs = 10_000
/** How often the header timeout is checked. */
const checkIntervalMs = 2_000
const maxHeaderBytes = 32 * 1024

/** Serves HTTP/1.1 on connections accepted elsewhere. */
export class Http1Server {
  readonly #server: Server
  readonly #peers = new WeakMap<Socket, SocketPeer>()
  #isDraining = false

  /**
   * `onInternalError` receives exceptions from request handling. The affected connection is closed.
   */
  constructor(
    onExchange: (exchange: Exchange) => unknown,
    onInternalError: (error: unknown) => void,
  ) {
    const respond = (request: IncomingMessage, response: ServerResponse, handshake?: Handshake) => {
      if (this.#isDraining) response.shouldKeepAlive = false
      const { socket } = request
      const onThrown = (thrown: unknown) => {
        socket.destroy()
        onInternalError(thrown)
      }
      containErrors(request, onThrown)
      containErrors(response, onThrown)
      const serve = async () => {
        const exchange = new Http1Exchange(request, response, this.#peerOf(socket))
        exchange.onInternalError = onInternalError
        exchange.handshake = handshake
        await onExchange(exchange)
      }
      serve().catch(onThrown)
    }
    this.#server = createServer(
      {
        headersTimeout: headersTimeoutMs,
        // Body timeouts are set per call, because streaming requests stay open.
        requestTimeout: 0,
        connectionsCheckingInterval: checkIntervalMs,
        keepAliveTimeout: 0,
        maxHeaderSize: maxHeaderBytes,
        shouldUpgradeCallback: opensWebSocket,
      },
      respond,
    )
    this.#server.on('upgrade', (request: IncomingMessage, socket: Socket, head: Buffer) => {
      const response = decliningResponse(request, socket)
      if (response === undefined) socket.destroy()
      else respond(request, response, { request, socket, head })
    })
    respondAfterHalfClose(this.#server, systemClock)
    reportIdleConnections(this.#server)
    // Node starts checking timeouts on `listening`, which this server would otherwise never emit.
    this.#server.emit('listening')
  }

  /** The socket must be paused, with no data consumed. */
  accept(socket: Socket): void {
    if (socket.destroyed) return
    this.#server.emit('connection', socket)
    socket.resume()
  }

  drain(): void {
    this.#isDraining = true
    this.#server.close()
    this.#server.closeIdleConnections()
  }

  #peerOf(socket: Socket): SocketPeer {
    return this.#peers.getOrInsertComputed(socket, () => new SocketPeer(socket))
  }
}

class Http1Exchange extends Exchange {
  override readonly isOrdered = true
  readonly peer: SocketPeer
  readonly #request: IncomingMessage
  readonly #response: ServerResponse
  #chunkedBody: ChunkedBody | undefined
  #unsentBytes = 0

  constructor(request: IncomingMessage, response: ServerResponse, peer: SocketPeer) {
    super()
    this.#request = request
    this.#response = response
    this.peer = peer
    const onClose = () => {
      // Node drops a write to a destroyed socket without calling back.
      if (!response.writableFinished || this.#unsentBytes > 0) this.lose()
    }
    response.once('close', onClose)
    if (response.socket === null) watchWhileQueued(request.socket, response, onClose)
  }

  get method(): string {
    return this.#request.method ?? ''
  }

  get target(): string {
    return this.#request.url ?? ''
  }

  get body(): Readable {
    return this.#request
  }

  header(name: string): string | undefined {
    const value = this.#request.headers[name]
    return Array.isArray(value) ? value.join(', ') : value
  }

  headerNames(): readonly string[] {
    return Object.keys(this.#request.headers)
  }

  begin(status: number, fields: Fields): void {
    // Close the connection, because the unread rest of the body would block the next request.
    const { complete, headers } = this.#request
    const hasBody = headers['content-length'] ?? headers['transfer-encoding']
    if (hasBody !== undefined && !complete && fields['content-length'] !== undefined) {
      this.#response.shouldKeepAlive = false
    }
    this.#response.writeHead(status, { ...this.extraFields, ...fields })
  }

  /** Sends the headers and body in one write. */
  override respond(status: number, fields: Fields, text: string): number {
    const bytes = Buffer.byteLength(text)
    this.begin(status, { ...fields, 'content-length': String(bytes) })
    this.#response.end(text, this.#trackSending(bytes))
    return bytes
  }

  /** As in etcd, a message is one chunk: etcd3gw parses each on its own. HTTP/1.0 has no chunks. */
  override get needsMessageSizes(): boolean {
    return this.#request.httpVersion === '1.1'
  }

  override startMessage(bytes: number): void {
    this.#chunkedBody ??= new ChunkedBody(this.#response)
    this.#chunkedBody.startChunk(bytes)
  }

  write(bytes: Buffer): void {
    const body = this.#chunkedBody ?? this.#response
    body.write(bytes, this.#trackSending(bytes.length))
  }

  end(): void {
    const body = this.#chunkedBody ?? this.#response
    body.end()
  }

  abort(): void {
    this.#response.destroy()
  }

  /** Returns the callback for a write. */
  #trackSending(bytes: number): () => void {
    this.#unsentBytes += bytes
    return () => {
      this.#unsentBytes -= bytes
      this.listener.onSent(bytes)
    }
  }
}

const queuedResponses = new WeakMap<Socket, Set<() => void>>()

/** A pipelined response emits no `close` if its connection closes before its turn. */
function watchWhileQueued(socket: Socket, response: ServerResponse, onClose: () => void): void {
  const queued = queuedResponses.get(socket) ?? new Set()
  if (!queuedResponses.has(socket)) {
    queuedResponses.set(socket, queued)
    socket.once('close', () => {
      for (const listener of queued) listener()
    })
  }
  queued.add(onClose)
  response.once('socket', () => queued.delete(onClose))
}
