import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http'
import type { Socket } from 'node:net'
import type { Readable } from 'node:stream'
import { containErrors } from '../base/contain-errors.js'
import { SocketPeer } from '../rpc/call-context.js'
import { Exchange, type Fields } from './exchange.js'

/** A client whose request headers are not complete by then is disconnected. */
const headersTimeoutMs = 10_000
/** How often that is looked at. */
const checkIntervalMs = 2_000
const keepAliveTimeoutMs = 60_000
const maxHeaderBytes = 32 * 1024

/** Speaks HTTP/1.1 on connections that somebody else accepts. */
export class Http1Server {
  readonly #server: Server
  readonly #peers = new WeakMap<Socket, SocketPeer>()
  #isDraining = false

  /** `onInternalError` receives what is thrown while a request is handled; its connection is closed. */
  constructor(
    onExchange: (exchange: Exchange) => unknown,
    onInternalError: (error: unknown) => void,
  ) {
    this.#server = createServer(
      {
        headersTimeout: headersTimeoutMs,
        // How long a body may take depends on the call: those of streams may stay open.
        requestTimeout: 0,
        connectionsCheckingInterval: checkIntervalMs,
        keepAliveTimeout: keepAliveTimeoutMs,
        maxHeaderSize: maxHeaderBytes,
      },
      (request, response) => {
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
          await onExchange(exchange)
        }
        serve().catch(onThrown)
      },
    )
    // Node begins to look for slow clients when a server listens. This one never does.
    this.#server.emit('listening')
  }

  /** Takes a paused socket, of which nothing was read. */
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
    const peer = this.#peers.get(socket) ?? new SocketPeer(socket)
    this.#peers.set(socket, peer)
    return peer
  }
}

class Http1Exchange extends Exchange {
  readonly peer: SocketPeer
  readonly #request: IncomingMessage
  readonly #response: ServerResponse

  constructor(request: IncomingMessage, response: ServerResponse, peer: SocketPeer) {
    super()
    this.#request = request
    this.#response = response
    this.peer = peer
    response.once('close', () => {
      if (!response.writableFinished) this.listener.onLost()
    })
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

  begin(status: number, fields: Fields): void {
    // The rest of a body that nobody waits for would come before the next request.
    const { complete, headers } = this.#request
    const hasBody = headers['content-length'] ?? headers['transfer-encoding']
    if (hasBody !== undefined && !complete && fields['content-length'] !== undefined) {
      this.#response.shouldKeepAlive = false
    }
    this.#response.writeHead(status, { ...this.extraFields, ...fields })
  }

  /** Headers and body in one write. */
  override respond(status: number, fields: Fields, text: string): void {
    this.begin(status, { ...fields, 'content-length': String(Buffer.byteLength(text)) })
    this.#response.end(text)
  }

  write(bytes: Buffer): void {
    this.#response.write(bytes, () => this.listener.onSent(bytes.length))
  }

  end(): void {
    this.#response.end()
  }

  abort(): void {
    this.#response.destroy()
  }
}
