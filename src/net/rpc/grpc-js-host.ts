import { constants, type Http2Server, type Http2Stream } from 'node:http2'
import type { Socket } from 'node:net'
import {
  type ConnectionInjector,
  Metadata,
  type Responder,
  Server,
  ServerCredentials,
  ServerInterceptingCall,
  type ServerInterceptingCallInterface,
  type ServerInterceptor,
  status,
} from '@grpc/grpc-js'
import { abridge, maxQuotedBytes } from '../../base/encoding/quoting.js'
import { containErrors } from '../../base/errors/contain-errors.js'
import { maxTimerMs, setImmediate } from '../../base/time/timers.js'
import { lacksCertificate } from '../tls/missing-certificate.js'
import { type CallStatus, errorTrailers, type Peer, statusCodes } from './call-context.js'
import type { CallTransport } from './call-transport.js'
import { BaseHost, type HostOptions } from './host.js'
import type { ServerCall } from './server-call.js'

/** The placeholder returned to grpc-js for each call. It never starts. */
const neverStarts: Responder = { start: ignore }

/**
 * A host built on grpc-js. An interceptor takes over each call before grpc-js creates its own call
 * objects, which are event emitters and streams that cost more than most handlers.
 */
export class GrpcJsHost extends BaseHost {
  readonly #server: Server
  readonly #injector: ConnectionInjector

  constructor(options: HostOptions) {
    super(options)
    this.#server = new Server({
      'grpc.max_receive_message_length': options.maxReceiveBytes,
      'grpc.max_concurrent_streams': options.maxConcurrentStreams,
      'grpc.keepalive_time_ms': Math.min(options.keepaliveIntervalMs ?? 7_200_000, maxTimerMs),
      'grpc.keepalive_timeout_ms': Math.min(options.keepaliveTimeoutMs ?? 20_000, maxTimerMs),
      'grpc.enable_channelz': 0,
      interceptors: [this.#intercept],
    })
    for (const { method } of options.routes) {
      this.#server.register(method.path, ignore, sameBytes, sameBytes, 'unary')
    }
    interceptUnknownPaths(this.#server)
    this.#injector = this.#server.createConnectionInjector(ServerCredentials.createInsecure())
    containSessionErrors(this.#server, this.onInternalError)
  }

  protected override serve(socket: Socket): void {
    // Its calls could not be told from others, because grpc-js does not expose their socket.
    if (lacksCertificate(socket)) {
      socket.destroy()
      return
    }
    this.#injector.injectConnection(socket)
    // node:http2 does not start reading from a socket that was accepted paused.
    socket.read(0)
  }

  protected override drain(): void {
    this.#server.tryShutdown(ignore)
  }

  protected override release(): void {
    this.#server.forceShutdown()
  }

  readonly #intercept: ServerInterceptor = (definition, call) => {
    const route = this.routes.get(definition.path)
    if (route === undefined) {
      const { code, message } = this.routes.statusOfUnknown(definition.path)
      call.sendStatus({ code, details: message })
    } else {
      const createCall = (transport: CallTransport) => this.calls.add(route, transport)
      new GrpcJsCall(call, createCall, this.onInternalError).start()
    }
    return new ServerInterceptingCall(call, neverStarts)
  }
}

/**
 * Confines exceptions in session and stream listeners to their connection. grpc-js has no public
 * API for accessing its HTTP/2 servers.
 */
function containSessionErrors(server: Server, onInternalError: (error: unknown) => void): void {
  const { http2Servers } = server as unknown as { http2Servers?: Map<Http2Server, unknown> }
  for (const http2Server of http2Servers?.keys() ?? []) {
    http2Server.prependListener('session', (session) => {
      const onThrown = (thrown: unknown) => {
        // Node may use freed memory if a session is destroyed during one of its events.
        setImmediate(() => session.destroy())
        onInternalError(thrown)
      }
      containErrors(session, onThrown)
      session.prependListener('stream', (stream) => containErrors(stream, onThrown))
    })
  }
}

interface HandlerLookup {
  _retrieveHandler?: (path: string) => unknown
}

/**
 * Makes the server run its interceptors for unknown paths too. grpc-js has no public API for this,
 * and its own error message differs from the one that clients expect from etcd.
 */
function interceptUnknownPaths(server: Server): void {
  const lookup = server as unknown as HandlerLookup
  const retrieveHandler = lookup._retrieveHandler
  if (retrieveHandler === undefined) return
  lookup._retrieveHandler = (path) =>
    retrieveHandler.call(server, path) ?? {
      path,
      type: 'unary',
      func: ignore,
      serialize: sameBytes,
      deserialize: sameBytes,
    }
}

/** Identity codec, because ServerCall encodes and decodes messages itself. */
function sameBytes(bytes: Buffer): Buffer {
  return bytes
}

function ignore(): void {}

type GrpcJsListener = Parameters<ServerInterceptingCallInterface['start']>[0]

/** grpc-js transport for one call. */
class GrpcJsCall implements CallTransport, GrpcJsListener {
  readonly #inner: ServerInterceptingCallInterface
  readonly #sendStatus: ServerInterceptingCallInterface['sendStatus']
  readonly #createCall: (transport: CallTransport) => ServerCall
  readonly #onInternalError: (error: unknown) => void
  #call: ServerCall | undefined
  #metadata: Metadata | undefined
  #deadlineMs = Number.POSITIVE_INFINITY
  #startedMs = 0

  /** `createCall` runs when the metadata arrives. */
  constructor(
    inner: ServerInterceptingCallInterface,
    createCall: (transport: CallTransport) => ServerCall,
    onInternalError: (error: unknown) => void,
  ) {
    this.#onInternalError = onInternalError
    this.#inner = inner
    this.#createCall = createCall
    this.#sendStatus = inner.sendStatus
    // grpc-js calls `sendStatus` itself when it rejects a message or the deadline passes.
    inner.sendStatus = (sent) => this.#onTransportStatus(sent.code ?? status.UNKNOWN, sent.details)
  }

  /** Starts listening. Does nothing if the client has already disconnected. */
  start(): void {
    this.#inner.start(this)
  }

  get timeoutMs(): number | undefined {
    return this.#deadlineMs === Number.POSITIVE_INFINITY
      ? undefined
      : this.#deadlineMs - this.#startedMs
  }

  get peer(): Peer {
    const inner = this.#inner
    return {
      address: inner.getPeer(),
      get certificate() {
        return inner.getAuthContext().sslPeerCertificate
      },
    }
  }

  metadata(key: string): string | undefined {
    const values = this.#metadata?.get(key) ?? []
    const [first] = values
    return Buffer.isBuffer(first) ? first.toString('base64') : first && values.join(', ')
  }

  startRead(): void {
    this.#inner.startRead()
  }

  sendMessageParts(parts: readonly Buffer[]): number {
    return this.sendMessage(Buffer.concat(parts))
  }

  sendMessage(bytes: Buffer): number {
    this.#inner.sendMessage(bytes, () => this.#call?.onSent(bytes.length))
    return bytes.length
  }

  sendStatus(status: CallStatus): void {
    const { code, message } = status
    // grpc-js percent-encodes the message, which throws on lone surrogates. The UTF-8 round trip
    // replaces them.
    const details = Buffer.from(message).toString()
    const metadata =
      code === statusCodes.ok ? null : Metadata.fromHttp2Headers(errorTrailers(status))
    this.#sendStatus.call(this.#inner, { code, details, metadata })
  }

  /** grpc-js has no public API for resetting a stream, and its status would wait for the messages. */
  reset(): void {
    const { stream } = this.#inner as unknown as { stream?: Http2Stream }
    stream?.close(constants.NGHTTP2_ENHANCE_YOUR_CALM)
  }

  onReceiveMetadata(metadata: Metadata): void {
    this.#metadata = metadata
    const deadline = this.#inner.getDeadline()
    if (deadline !== Number.POSITIVE_INFINITY) {
      this.#deadlineMs = Number(deadline)
      this.#startedMs = Date.now()
    }
    this.#call = this.#createCall(this)
    this.#call.start()
  }

  onReceiveMessage(bytes: Buffer): void {
    try {
      this.#call?.onMessage(bytes)
    } catch (thrown) {
      this.#abandon(thrown)
    }
  }

  /**
   * Deferred, because grpc-js reports a broken stream as half-closed before reporting it as
   * cancelled.
   */
  onReceiveHalfClose(): void {
    setImmediate(() => {
      try {
        this.#call?.onHalfClose()
      } catch (thrown) {
        this.#abandon(thrown)
      }
    })
  }

  /** grpc-js calls this at the end of every call, including successful ones. */
  onCancel(): void {
    this.#call?.onCancel()
  }

  /**
   * Handles exceptions in promise and timer callbacks, which run outside the stream's event
   * handlers.
   */
  #abandon(thrown: unknown): void {
    this.#onInternalError(thrown)
    this.sendStatus({ code: status.INTERNAL, message: 'internal error' })
  }

  #onTransportStatus(code: number, details = ''): void {
    if (code === status.DEADLINE_EXCEEDED) this.#call?.onDeadline()
    else this.#call?.onRejected(rejectionStatus(code, details))
  }
}

/** Rewrites the oversized-message error to match grpc-go, because clients compare the text. */
function rejectionStatus(code: number, details: string): CallStatus {
  const sizes = /^Received message larger than max \((\d+) vs\.? (\d+)\)$/.exec(details)
  if (sizes === null) return { code, message: abridge(details, maxQuotedBytes) }
  return {
    code: status.RESOURCE_EXHAUSTED,
    message: `grpc: received message larger than max (${sizes[1]} vs. ${sizes[2]})`,
  }
}
