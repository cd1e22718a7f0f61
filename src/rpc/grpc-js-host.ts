import type { Http2Server } from 'node:http2'
import type { Socket } from 'node:net'
import {
  type ConnectionInjector,
  type Metadata,
  type Responder,
  Server,
  ServerCredentials,
  ServerInterceptingCall,
  type ServerInterceptingCallInterface,
  type ServerInterceptor,
  status,
} from '@grpc/grpc-js'
import { containErrors } from '../base/contain-errors.js'
import { abridge, maxQuotedBytes } from '../base/quoting.js'
import { setImmediate } from '../base/timers.js'
import type { CallStatus, Peer } from './call-context.js'
import { BaseHost, type HostOptions } from './host.js'
import type { CallTransport, ServerCall } from './server-call.js'

/** What grpc-js is left with in place of each call: a call that never starts. */
const neverStarts: Responder = { start: ignore }

/**
 * The host on grpc-js. It takes every call away from grpc-js with an interceptor, before grpc-js makes its own call
 * objects: these are event emitters and streams, which cost more than most handlers.
 */
export class GrpcJsHost extends BaseHost {
  readonly #server: Server
  readonly #injector: ConnectionInjector

  constructor(options: HostOptions) {
    super(options)
    this.#server = new Server({
      'grpc.max_receive_message_length': options.maxReceiveBytes,
      'grpc.max_concurrent_streams': options.maxConcurrentStreams,
      'grpc.keepalive_time_ms': options.keepaliveIntervalMs ?? 7_200_000,
      'grpc.keepalive_timeout_ms': options.keepaliveTimeoutMs ?? 20_000,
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
    this.#injector.injectConnection(socket)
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
 * Makes an exception in a listener of a session or stream close that connection only. grpc-js has no public way to reach
 * its HTTP/2 servers.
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
 * Makes the server call its interceptors for paths without a route too. grpc-js has no public way to do so. Without
 * this private method it answers such calls itself, in words that clients do not know from etcd.
 */
function interceptUnknownPaths(server: Server): void {
  const lookup = server as unknown as HandlerLookup
  const retrieveHandler = lookup._retrieveHandler
  if (retrieveHandler === undefined) return
  lookup._retrieveHandler = (path) =>
    retrieveHandler.call(server, path) ?? {
      ...{ path, type: 'unary', func: ignore, serialize: sameBytes, deserialize: sameBytes },
    }
}

/** Leaves messages as bytes in grpc-js, because calls encode and decode them. */
function sameBytes(bytes: Buffer): Buffer {
  return bytes
}

function ignore(): void {}

type GrpcJsListener = Parameters<ServerInterceptingCallInterface['start']>[0]

/** Carries one call over grpc-js. */
class GrpcJsCall implements CallTransport, GrpcJsListener {
  readonly #inner: ServerInterceptingCallInterface
  readonly #sendStatus: ServerInterceptingCallInterface['sendStatus']
  readonly #createCall: (transport: CallTransport) => ServerCall
  readonly #onInternalError: (error: unknown) => void
  #call: ServerCall | undefined
  #metadata: Metadata | undefined
  #deadlineMs = Number.POSITIVE_INFINITY
  #startedMs = 0

  /** `createCall` runs when the metadata has come in. */
  constructor(
    inner: ServerInterceptingCallInterface,
    createCall: (transport: CallTransport) => ServerCall,
    onInternalError: (error: unknown) => void,
  ) {
    this.#onInternalError = onInternalError
    this.#inner = inner
    this.#createCall = createCall
    this.#sendStatus = inner.sendStatus
    // grpc-js calls its own `sendStatus` when it refuses a message, and when the deadline has passed.
    inner.sendStatus = (sent) => this.#onTransportStatus(sent.code ?? status.UNKNOWN, sent.details)
  }

  /** Listens from now on. Nothing happens if the client has gone already. */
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

  sendStatus({ code, message }: CallStatus): void {
    // grpc-js percent-encodes the text, which fails on half a surrogate pair. The detour replaces it.
    const details = Buffer.from(message).toString()
    this.#sendStatus.call(this.#inner, { code, details, metadata: null })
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

  /** Waits a turn, because grpc-js reports a stream that breaks as half-closed first, and as cancelled after that. */
  onReceiveHalfClose(): void {
    setImmediate(() => {
      try {
        this.#call?.onHalfClose()
      } catch (thrown) {
        this.#abandon(thrown)
      }
    })
  }

  /** grpc-js calls this at the end of each call, also when all went well. */
  onCancel(): void {
    this.#call?.onCancel()
  }

  /** For exceptions in callbacks that run from promises and timers, outside the events of the stream. */
  #abandon(thrown: unknown): void {
    this.#onInternalError(thrown)
    this.sendStatus({ code: status.INTERNAL, message: 'internal error' })
  }

  #onTransportStatus(code: number, details = ''): void {
    if (code === status.DEADLINE_EXCEEDED) this.#call?.onDeadline()
    else this.#call?.onRefused(statusOfRefusal(code, details))
  }
}

/** Gives a message that is too large the text of Go's gRPC server, because clients compare it. */
function statusOfRefusal(code: number, details: string): CallStatus {
  const sizes = /^Received message larger than max \((\d+) vs\.? (\d+)\)$/.exec(details)
  if (sizes === null) return { code, message: abridge(details, maxQuotedBytes) }
  return {
    code: status.RESOURCE_EXHAUSTED,
    message: `grpc: received message larger than max (${sizes[1]} vs. ${sizes[2]})`,
  }
}
