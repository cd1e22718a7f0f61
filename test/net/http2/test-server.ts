import { once } from 'node:events'
import { createServer, type Server, type Socket } from 'node:net'
import { createServer as createTlsServer } from 'node:tls'
import {
  FlushScheduler,
  Http2Connection,
  type Http2Stream,
  PreparedHeaders,
  type RequestHeaders,
  type StreamListener,
} from '../../../src/net/http2/index.js'
import type { Identity } from '../../../src/net/tls/certificates.js'
import { selfSigned } from '../../support/certificates.js'
import { FrameClient } from '../../support/frame-client.js'

const nothing = Buffer.alloc(0)
const responseHead = new PreparedHeaders([{ name: ':status', value: '200' }])
const trailers = [{ name: 'done', value: 'yes' }]

export interface TestServerOptions {
  readonly maxConcurrentStreams?: number
  readonly initialWindowBytes?: number
  readonly maxHeaderListBytes?: number
  readonly minPingIntervalMs?: number
  readonly overTls?: boolean
  /** Called for each request. By default, the server echoes the complete request body. */
  readonly onRequest?: (request: Request) => void
}

/** A request that the server has received. */
export class Request implements StreamListener {
  readonly stream: Http2Stream
  readonly head: RequestHeaders
  readonly parts: Buffer[] = []
  ended = false
  wasReset = false
  sentBytes = 0
  /** If false, the body is not reported as consumed. */
  consumes = true
  onComplete: () => void = () => this.echo()

  constructor(stream: Http2Stream, head: RequestHeaders) {
    this.stream = stream
    this.head = head
  }

  get body(): Buffer {
    return Buffer.concat(this.parts)
  }

  echo(): void {
    this.answer(this.body)
  }

  answer(body: Buffer): void {
    this.stream.respond(responseHead, false)
    if (body.length > 0) this.stream.send(nothing, body)
    this.stream.end(trailers)
  }

  onData(bytes: Buffer, start: number, end: number): void {
    this.parts.push(Buffer.from(bytes.subarray(start, end)))
    if (this.consumes) this.stream.consumed(end - start)
  }

  onEnd(): void {
    this.ended = true
    this.onComplete()
  }

  onReset(): void {
    this.wasReset = true
  }

  onSent(bytes: number): void {
    this.sentBytes += bytes
  }
}

/** A loopback HTTP/2 server that records what it receives. */
export class TestServer implements AsyncDisposable {
  readonly port: number
  readonly requests: Request[] = []
  readonly connections: Http2Connection[] = []
  readonly sockets: Socket[] = []
  readonly internalErrors: unknown[] = []
  closedConnections = 0
  /** The fake clock used by connections. */
  nowMs = 0
  readonly #server: Server
  readonly #identity: Identity | undefined
  readonly #clients: FrameClient[] = []

  private constructor(server: Server, identity: Identity | undefined, options: TestServerOptions) {
    this.#server = server
    this.#identity = identity
    const address = server.address()
    this.port = typeof address === 'object' ? (address?.port ?? 0) : 0
    const flushScheduler = new FlushScheduler()
    const event = identity === undefined ? 'connection' : 'secureConnection'
    server.on(event, (socket: Socket) => this.#serve(socket, flushScheduler, options))
  }

  static async start(options: TestServerOptions = {}): Promise<TestServer> {
    const identity = options.overTls ? await selfSigned() : undefined
    const server =
      identity === undefined
        ? createServer({ noDelay: true })
        : createTlsServer({ ...identity, noDelay: true, ALPNProtocols: ['h2'] })
    await once(server.listen(0, '127.0.0.1'), 'listening')
    return new TestServer(server, identity, options)
  }

  async client(): Promise<FrameClient> {
    const client =
      this.#identity === undefined
        ? await FrameClient.open(this.port)
        : await FrameClient.openOverTls(this.port, this.#identity.cert)
    this.#clients.push(client)
    return client
  }

  /** Connects a client without sending the preface. */
  async silentClient(): Promise<FrameClient> {
    const client = await FrameClient.connect(this.port)
    this.#clients.push(client)
    return client
  }

  /** Advances all connections by `count` keepalive ticks. */
  tick(count: number, keepaliveTicks = 1000): void {
    for (let round = 0; round < count; round++) {
      this.nowMs += 20_000
      for (const connection of this.connections) {
        connection.checkProgress()
        connection.checkKeepalive({ idleTicks: keepaliveTicks, replyTicks: 1 })
      }
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const client of this.#clients) client.close()
    for (const socket of this.sockets) socket.destroy()
    await new Promise((resolve) => this.#server.close(resolve))
    if (this.internalErrors.length > 0) throw this.internalErrors[0]
  }

  #serve(socket: Socket, flushScheduler: FlushScheduler, options: TestServerOptions): void {
    const { maxConcurrentStreams = 100, initialWindowBytes = 65_535 } = options
    const { maxHeaderListBytes = 64 * 1024, onRequest = () => {} } = options
    this.sockets.push(socket)
    const connection = new Http2Connection(socket, {
      settings: { maxConcurrentStreams, initialWindowBytes, maxHeaderListBytes },
      flushScheduler,
      minPingIntervalMs: options.minPingIntervalMs,
      nowMs: () => this.nowMs,
      onStream: (stream, head) => {
        const request = new Request(stream, head)
        this.requests.push(request)
        stream.listener = request
        onRequest(request)
      },
      onClose: () => {
        this.closedConnections++
      },
      onInternalError: (error) => this.internalErrors.push(error),
    })
    this.connections.push(connection)
  }
}
