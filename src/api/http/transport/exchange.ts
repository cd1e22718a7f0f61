import type { IncomingMessage } from 'node:http'
import type { Socket } from 'node:net'
import { Readable } from 'node:stream'
import { emptyBuffer } from '../../../base/encoding/bytes.js'
import { containErrors } from '../../../base/errors/contain-errors.js'
import {
  errorCodes,
  type Http2Stream,
  type OutgoingField,
  type RequestHeaders,
  type StreamListener,
} from '../../../net/http2/index.js'
import type { SocketPeer } from '../../../net/rpc/call-context.js'

export type Fields = Readonly<Record<string, string>>

/** Observes the progress of a response. */
export interface ExchangeListener {
  /** Called when response body bytes have been written. */
  onSent(bytes: number): void
  /** The client disconnected before the response was complete. */
  onLost(): void
}

/** A request to switch its connection to WebSocket. */
export interface Handshake {
  readonly request: IncomingMessage
  readonly socket: Socket
  /** Bytes that were read past the request. */
  readonly head: Buffer
}

const noListener: ExchangeListener = { onSent() {}, onLost() {} }

/** A request whose response is sent whole. */
export abstract class Responder {
  abstract readonly method: string
  /** Path and query, such as `/health?serializable=true`. */
  abstract readonly target: string

  /** Sends a complete response. Returns the size of its body. */
  abstract respond(status: number, fields: Fields, text: string): number

  respondJson(status: number, value: unknown, fields: Fields = {}): number {
    const text = `${JSON.stringify(value)}\n`
    return this.respond(status, { 'content-type': 'application/json', ...fields }, text)
  }

  /** Sends plain text with MIME sniffing disabled. */
  respondText(status: number, text: string, fields: Fields = {}): void {
    const type = {
      'content-type': 'text/plain; charset=utf-8',
      'x-content-type-options': 'nosniff',
    }
    this.respond(status, { ...fields, ...type }, text)
  }

  /** Responds with 405 and returns false unless the method is GET. */
  requireGet(): boolean {
    if (this.method === 'GET') return true
    this.respondText(405, 'Method Not Allowed\n', { allow: 'GET' })
    return false
  }
}

/** A request and its response, independent of the HTTP version. */
export abstract class Exchange extends Responder {
  listener: ExchangeListener = noListener
  /** Whether the client has gone, which a listener that is set later is not told. */
  isLost = false
  /** Receives the errors passed to {@link fail}. */
  onInternalError: (error: unknown) => void = () => {}
  /** Headers added to every response on this exchange. */
  readonly extraFields: Record<string, string> = {}
  /** Whether the connection's requests must start in the order in which they were sent. */
  readonly isOrdered: boolean = false
  /** Set if the client asks for a WebSocket. Sending a response declines it. */
  handshake: Handshake | undefined
  abstract readonly peer: SocketPeer
  abstract readonly body: Readable

  /** Returns a request header. `name` must be lowercase. */
  abstract header(name: string): string | undefined
  abstract headerNames(): readonly string[]
  /** Sends the response headers. */
  abstract begin(status: number, fields: Fields): void
  /** Sends a chunk of the body. */
  abstract write(bytes: Buffer): void
  abstract end(): void
  /** Aborts the exchange without completing the response. */
  abstract abort(): void

  /** The declared size of the request body, if any. */
  get contentLength(): number | undefined {
    const length = Number(this.header('content-length'))
    return length > 0 ? length : undefined
  }

  /** Lets the client send this much of the body without waiting for it to be read. */
  allowBody(_bytes: number): void {}

  /** Whether the client sees message boundaries only if {@link startMessage} declares them. */
  get needsMessageSizes(): boolean {
    return false
  }

  /** Declares that the next `bytes` of the body are one message. Call it for all messages or none. */
  startMessage(_bytes: number): void {}

  protected lose(): void {
    this.isLost = true
    this.listener.onLost()
  }

  /** For unexpected exceptions in callbacks: reports the error and aborts this exchange only. */
  fail(thrown: unknown): void {
    this.onInternalError(thrown)
    this.abort()
  }

  respond(status: number, fields: Fields, text: string): number {
    const bytes = Buffer.from(text)
    this.begin(status, { ...fields, 'content-length': String(bytes.length) })
    if (bytes.length > 0 && this.method !== 'HEAD') this.write(bytes)
    this.end()
    return bytes.length
  }
}

/** An exchange on a stream of the built-in HTTP/2 server. */
export class Http2Exchange extends Exchange implements StreamListener {
  readonly peer: SocketPeer
  readonly body = new Readable({ read: () => this.#takeMore() })
  readonly #stream: Http2Stream
  readonly #request: RequestHeaders
  /** Body bytes not yet returned to the flow-control window. Negative if returned in advance. */
  #unconsumedBytes = 0

  constructor(stream: Http2Stream, request: RequestHeaders, peer: SocketPeer) {
    super()
    this.#stream = stream
    this.#request = request
    this.peer = peer
    stream.listener = this
    // `onLost` notifies readers of a truncated body.
    containErrors(this.body, (thrown) => this.fail(thrown))
  }

  get method(): string {
    return this.#request.method
  }

  get target(): string {
    return this.#request.path
  }

  header(name: string): string | undefined {
    return (name === 'host' ? this.#request.authority : undefined) ?? this.#request.get(name)
  }

  headerNames(): readonly string[] {
    return this.#request.fields.map(({ name }) => name)
  }

  begin(status: number, fields: Fields): void {
    const sent: OutgoingField[] = [{ name: ':status', value: String(status), indexing: 'none' }]
    for (const [name, value] of Object.entries({ ...this.extraFields, ...fields })) {
      sent.push({ name, value, indexing: 'none' })
    }
    this.#stream.respond(sent, false)
  }

  write(bytes: Buffer): void {
    this.#stream.send(emptyBuffer, bytes)
  }

  end(): void {
    this.#stream.end()
  }

  abort(): void {
    this.#stream.reset(errorCodes.internalError)
  }

  onData(bytes: Buffer, start: number, end: number): void {
    this.#unconsumedBytes += end - start
    this.body.push(Buffer.from(bytes.subarray(start, end)))
  }

  onEnd(): void {
    this.body.push(null)
  }

  onReset(): void {
    this.body.destroy()
    this.lose()
  }

  onSent(bytes: number): void {
    this.listener.onSent(bytes)
  }

  override allowBody(bytes: number): void {
    this.#takeMore(bytes)
  }

  #takeMore(advanceBytes = 0): void {
    const bytes = this.#unconsumedBytes + advanceBytes
    if (bytes <= 0) return
    this.#unconsumedBytes -= bytes
    this.#stream.consumed(bytes)
  }
}
