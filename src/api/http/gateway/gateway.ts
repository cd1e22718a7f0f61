import type { DescMessage, DescMethod } from '@bufbuild/protobuf'
import { abridge, excerpt, maxQuotedBytes } from '../../../base/encoding/quoting.js'
import { messageOf } from '../../../base/errors/errors.js'
import { systemClock } from '../../../base/time/clock.js'
import type { CallStatus, Peer } from '../../../net/rpc/call-context.js'
import type { CallSink, CallTransport, TransportCall } from '../../../net/rpc/call-transport.js'
import { parseTimeoutMs } from '../../../net/rpc/requests/grpc-timeout.js'
import type { RequestLimits, Sender } from '../../../net/rpc/requests/request-limits.js'
import { methodRows } from '../../../wire/methods.js'
import { methodDescriptor } from '../../../wire/registry.js'
import { statusNumbers } from '../../grpc/error-mapping.js'
import { errorBody, httpStatusOf, streamErrorBody } from '../json-errors.js'
import type { Exchange } from '../transport/exchange.js'
import { BodyError, JsonBody } from './json-body.js'
import { JsonEncoder } from './json-encoder.js'
import { type BytesForm, encodeRequest } from './json-messages.js'
import { highWaterMarkBytes, JsonResponse } from './json-response.js'

export interface GatewayOptions {
  readonly calls: CallSink
  /** Maximum size of an encoded message. */
  readonly maxReceiveBytes: number
}

/** Timeout for reading the body of a non-streaming request. */
const bodyTimeoutMs = 30_000

/** etcd's gateway reads `Grpc-Timeout` as a 64-bit integer, where gRPC allows 8 digits. */
const maxTimeoutDigits = 19

interface GatewayMethod {
  readonly method: DescMethod
  readonly limits: RequestLimits
}

/** Translates JSON requests into calls to the gRPC handlers. */
export class Gateway {
  readonly #options: GatewayOptions
  readonly #methods = new Map<string, GatewayMethod>()
  /** Resolves once all of a connection's requests so far have started or failed. */
  readonly #started = new WeakMap<Peer, Promise<void>>()

  constructor(options: GatewayOptions) {
    this.#options = options
    for (const served of options.calls.methods()) {
      const { path, limits } = served.method
      for (const route of methodRows.get(path)?.routes ?? []) {
        const method = methodDescriptor(path)
        if (method !== undefined && limits !== undefined)
          this.#methods.set(route, { method, limits })
      }
    }
  }

  /** `path` is the part after `/v3/`. */
  async serve(exchange: Exchange, path: string, query: URLSearchParams): Promise<void> {
    const found = this.#methods.get(path)
    if (found === undefined) {
      respondStatus(exchange, { code: statusNumbers.NotFound, message: 'Not Found' })
      return
    }
    if (exchange.method !== 'POST' && exchange.handshake === undefined) {
      respondStatus(exchange, { code: statusNumbers.Unimplemented, message: 'Method Not Allowed' })
      return
    }
    const form = query.get('utf8') === '1' ? 'text' : 'base64'
    if (exchange.handshake === undefined) return this.#callInOrder(exchange, found, form)
    const { acceptWebSocket } = await import('./websocket.js')
    const options = {
      maxBytes: maxJsonBytes(this.#options.maxReceiveBytes),
      limits: found.limits,
      senderOf,
    }
    acceptWebSocket(exchange, exchange.handshake, options, (upgraded) => {
      this.#call(upgraded, found, form).catch((thrown: unknown) => upgraded.fail(thrown))
    })
  }

  /** A pipelined request must not overtake a larger one that waits for memory or the main thread. */
  #callInOrder(exchange: Exchange, found: GatewayMethod, form: BytesForm): Promise<void> {
    const earlier = this.#started.get(exchange.peer)
    const started = this.#call(exchange, found, form, earlier)
    if (exchange.isOrdered) {
      const afterEarlier = () => earlier
      this.#started.set(exchange.peer, started.then(afterEarlier, afterEarlier))
    }
    return started
  }

  async #call(
    exchange: Exchange,
    found: GatewayMethod,
    form: BytesForm,
    earlier?: Promise<void>,
  ): Promise<void> {
    const { calls, maxReceiveBytes } = this.#options
    const { method } = found
    const timeout = exchange.header('grpc-timeout') || '0S'
    const timeoutMs = parseTimeoutMs(timeout, maxTimeoutDigits)
    if (Number.isNaN(timeoutMs)) {
      const message = `invalid grpc-timeout: ${excerpt(timeout)}`
      respondStatus(exchange, { code: statusNumbers.InvalidArgument, message })
      return
    }
    const requests = new Requests(exchange, found, form, maxReceiveBytes)
    const problem = await requests.prepare()
    if (problem !== undefined) {
      respondStatus(exchange, problem)
      return
    }
    await earlier
    if (exchange.isLost) {
      requests.close()
      return
    }
    const transport = new GatewayCall(exchange, method, requests, form)
    const call = calls.add(`/${method.parent.typeName}/${method.name}`, transport)
    if (call === undefined) {
      requests.close()
      respondStatus(exchange, { code: statusNumbers.NotFound, message: 'Not Found' })
      return
    }
    call.onEnd(() => requests.close())
    transport.start(call, timeoutMs)
  }
}

/** Converts the JSON request body into the messages of one call. */
class Requests {
  readonly #method: DescMethod
  readonly #limits: RequestLimits
  readonly #form: BytesForm
  readonly #maxReceiveBytes: number
  readonly #body: JsonBody
  #only: Buffer | undefined

  constructor(
    exchange: Exchange,
    { method, limits }: GatewayMethod,
    form: BytesForm,
    maxReceiveBytes: number,
  ) {
    this.#method = method
    this.#limits = limits
    this.#form = form
    this.#maxReceiveBytes = maxReceiveBytes
    const options = {
      maxBytes: maxJsonBytes(maxReceiveBytes),
      limits,
      sender: senderOf(exchange),
      contentLength: exchange.contentLength,
      onAdmitted: (bytes: number) => exchange.allowBody(bytes),
    }
    this.#body = new JsonBody(
      exchange.body,
      this.#isStream ? options : { ...options, timeoutMs: bodyTimeoutMs },
    )
  }

  /** Reads the single request of a non-streaming call. Returns an error status if it is invalid. */
  async prepare(): Promise<CallStatus | undefined> {
    if (this.#isStream) return undefined
    try {
      this.#only = this.#encode((await this.#body.next()) ?? '{}')
      this.#body.discardRest()
      return undefined
    } catch (error) {
      this.close()
      return statusOf(error)
    }
  }

  /** Frees the memory of the last message. */
  close(): void {
    this.#body.close()
  }

  /** Returns the next message, or undefined at the end. */
  async next(): Promise<Buffer | undefined> {
    if (this.#isStream) {
      const json = await this.#body.next()
      return json === undefined ? undefined : this.#encode(json)
    }
    const only = this.#only
    this.#only = undefined
    return only
  }

  get #isStream(): boolean {
    return this.#method.methodKind === 'bidi_streaming'
  }

  #encode(json: string): Buffer {
    const encoded = encodeRequest(this.#method.input, json, this.#form, this.#limits)
    if (encoded.length > this.#maxReceiveBytes) {
      // Matches the grpc-go error that etcd's gateway passes on.
      const sizes = `${encoded.length} vs. ${this.#maxReceiveBytes}`
      const message = `grpc: received message larger than max (${sizes})`
      throw new BodyError('ResourceExhausted', message, 'request-too-large')
    }
    return Buffer.from(encoded.buffer, encoded.byteOffset, encoded.length)
  }
}

/** Base64 adds a third, and other fields are also larger in JSON than in protobuf. */
function maxJsonBytes(maxReceiveBytes: number): number {
  return 2 * maxReceiveBytes
}

function senderOf(exchange: Exchange): Sender {
  return {
    peer: exchange.peer,
    metadata: (key) => metadataOf(exchange, key),
    metadataKeys: () => metadataKeysOf(exchange),
  }
}

const metadataPrefix = 'grpc-metadata-'
/** Metadata that HTTP clients send without the prefix. */
const plainHeaders = new Set(['authorization', 'traceparent', 'tracestate'])

function metadataOf(exchange: Exchange, key: string): string | undefined {
  const value = exchange.header(metadataPrefix + key)
  return value ?? (plainHeaders.has(key) ? exchange.header(key) : undefined)
}

function metadataKeysOf(exchange: Exchange): readonly string[] {
  const prefixed = exchange.headerNames().filter((name) => name.startsWith(metadataPrefix))
  return [...plainHeaders, ...prefixed.map((name) => name.slice(metadataPrefix.length))]
}

/** JSON transport for one call. Streamed responses are newline-delimited. */
class GatewayCall implements CallTransport {
  readonly maxCopiedBytes = highWaterMarkBytes
  timeoutMs: number | undefined
  readonly #exchange: Exchange
  readonly #isStream: boolean
  readonly #requests: Requests
  readonly #output: DescMessage
  readonly #form: BytesForm
  readonly #response: JsonResponse
  #call: TransportCall | undefined

  constructor(exchange: Exchange, method: DescMethod, requests: Requests, form: BytesForm) {
    this.#exchange = exchange
    this.#isStream = method.methodKind !== 'unary'
    this.#requests = requests
    this.#output = method.output
    this.#form = form
    this.#response = new JsonResponse(exchange, {
      onSent: (bytes) => this.#call?.onSent(bytes),
      onLost: () => this.#call?.onCancel(),
    })
  }

  get peer() {
    return this.#exchange.peer
  }

  /** As in etcd, a timeout of 0 means none. */
  start(call: TransportCall, timeoutMs: number): void {
    this.#call = call
    if (timeoutMs > 0) {
      this.timeoutMs = timeoutMs
      const timer = systemClock.schedule(timeoutMs, () => call.onDeadline())
      call.onEnd(() => timer.cancel())
    }
    call.start()
  }

  metadata(key: string): string | undefined {
    return metadataOf(this.#exchange, key)
  }

  metadataKeys(): readonly string[] {
    return metadataKeysOf(this.#exchange)
  }

  startRead(): void {
    this.#requests
      .next()
      .then(
        (message) => {
          if (message === undefined) this.#call?.onHalfClose()
          else this.#call?.onMessage(message)
        },
        (error) => this.#call?.onRejected(statusOf(error)),
      )
      .catch((thrown: unknown) => this.#exchange.fail(thrown))
  }

  sendMessage(bytes: Buffer): number {
    return this.sendMessageParts([bytes])
  }

  sendMessageParts(parts: readonly Buffer[]): number {
    const sizeBytes = parts.reduce((sum, { length }) => sum + length, 0)
    const createEncoder = () => new JsonEncoder(this.#output, parts, this.#form)
    if (this.#isStream) this.#response.sendResult(createEncoder, sizeBytes)
    else this.#response.sendOnly(createEncoder, sizeBytes)
    return sizeBytes
  }

  sendChunk(chunk: Buffer, messageBytes: number): number {
    const createEncoder = () => new JsonEncoder(this.#output, [], this.#form, messageBytes)
    this.#response.sendPart(chunk, createEncoder, messageBytes)
    return chunk.length
  }

  sendStatus(status: CallStatus): void {
    const response = this.#response
    if (status.code === 0) response.end()
    else if (response.hasBegun) {
      if (this.#isStream) response.sendError(streamErrorBody(status))
      response.end()
    } else if (this.#isStream)
      this.#exchange.respondJson(httpStatusOf(status), streamErrorBody(status))
    else respondStatus(this.#exchange, status)
  }

  reset(): void {
    this.#response.abort()
  }
}

function respondStatus(exchange: Exchange, status: CallStatus): void {
  const { code, message } = status
  const fields =
    code === statusNumbers.Unauthenticated ? { 'www-authenticate': message } : undefined
  exchange.respondJson(httpStatusOf(status), errorBody(status), fields)
}

function statusOf(error: unknown): CallStatus {
  return {
    code: error instanceof BodyError ? error.code : statusNumbers.InvalidArgument,
    errorCode: error instanceof BodyError ? error.errorCode : undefined,
    // The JSON and protobuf libraries quote names and values in full.
    message: abridge(messageOf(error), maxQuotedBytes),
  }
}
