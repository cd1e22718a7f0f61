import { gunzipSync, inflateSync } from 'node:zlib'
import { emptyBuffer } from '../../base/bytes.js'
import type { Clock, Timer } from '../../base/clock.js'
import { messageOf } from '../../base/errors.js'
import { quote } from '../../base/quoting.js'
import { isError } from '../../base/realm.js'
import { maxTimerMs } from '../../base/timers.js'
import {
  errorCodes,
  type Http2Stream,
  type OutgoingField,
  PreparedHeaders,
  type RequestHeaders,
  type StreamListener,
} from '../http2/index.js'
import { type BodyHolder, evictedStatus } from './body-budget.js'
import { type CallStatus, errorCodeTrailer, type Peer, statusCodes } from './call-context.js'
import { parseTimeoutMs } from './grpc-timeout.js'
import type { RouteTable } from './host.js'
import type { InterceptedRoute } from './interceptor.js'
import { smallRequestBytes } from './request-limits.js'
import type { CallTransport, ServerCall } from './server-call.js'

/** Settings shared by all calls of a host. */
export interface Http2CallSettings {
  readonly maxReceiveBytes: number
  readonly clock: Clock
  /** Scratch space for message prefixes. It can be shared because streams copy it immediately. */
  readonly prefixBuffer: Buffer
}

/** Transport for one gRPC call on an HTTP/2 stream. */
export class Http2Call implements CallTransport, StreamListener {
  readonly peer: Peer
  readonly #stream: Http2Stream
  readonly #headers: CallHeaders
  readonly #settings: Http2CallSettings
  /** Created only if a message is not a single DATA frame or arrives before it is requested. */
  #reader: MessageReader | undefined
  /** Created when the reader first buffers more than a small request. */
  #holder: BodyHolder | undefined
  #call: ServerCall | undefined
  /** Messages requested by the call but not yet delivered. */
  #pendingReads = 0
  /** Received bytes not yet reported to the stream as consumed. */
  #unconsumedBytes = 0
  #halfClosed = false
  #ended = false
  #headersSent = false
  #deadlineTimer: Timer | undefined

  constructor(stream: Http2Stream, headers: CallHeaders, peer: Peer, settings: Http2CallSettings) {
    this.#stream = stream
    this.#headers = headers
    this.#settings = settings
    this.peer = peer
  }

  get timeoutMs(): number | undefined {
    return this.#headers.timeoutMs
  }

  /** Starts `call` and forwards stream events to it. */
  start(call: ServerCall): void {
    this.#call = call
    this.#stream.listener = this
    const { timeoutMs } = this.#headers
    if (timeoutMs !== undefined && timeoutMs <= maxTimerMs) {
      this.#deadlineTimer = this.#settings.clock.schedule(timeoutMs, () => call.onDeadline())
    }
    call.start()
  }

  metadata(key: string): string | undefined {
    const value = this.#headers.request.get(key)
    if (value === undefined || !key.endsWith('-bin')) return value
    return Buffer.from(value.split(',', 1)[0] ?? '', 'base64').toString('base64')
  }

  startRead(): void {
    this.#pendingReads++
    this.#deliver()
  }

  sendMessage(bytes: Buffer): number {
    this.#stream.send(this.#messagePrefix(bytes.length), bytes)
    return messagePrefixBytes + bytes.length
  }

  sendMessageParts(parts: readonly Buffer[]): number {
    let length = 0
    for (const part of parts) length += part.length
    this.#stream.sendParts(this.#messagePrefix(length), parts)
    return messagePrefixBytes + length
  }

  /** Also sends the response headers before the first message. */
  #messagePrefix(length: number): Buffer {
    if (!this.#headersSent) {
      this.#headersSent = true
      this.#stream.respond(responseHeaders, false)
    }
    const { prefixBuffer } = this.#settings
    prefixBuffer.writeUInt32BE(length, 1)
    return prefixBuffer
  }

  sendStatus(status: CallStatus): void {
    this.#deadlineTimer?.cancel()
    this.#endReading()
    if (this.#headersSent) {
      const isSuccess = status.code === statusCodes.ok
      this.#stream.end(isSuccess ? successTrailers : failureTrailers(status))
    } else {
      this.#stream.respond(trailersOnly(status), true)
    }
  }

  reset(): void {
    this.#stream.reset(errorCodes.enhanceYourCalm)
  }

  onData(bytes: Buffer, start: number, end: number): void {
    if (this.#ended) {
      this.#stream.consumed(end - start)
      return
    }
    if (this.#pendingReads > 0 && this.#bufferedBytes === 0) {
      const { maxReceiveBytes } = this.#settings
      if (isSingleMessage(bytes, start, end, maxReceiveBytes)) {
        this.#pendingReads--
        this.#stream.consumed(end - start)
        this.#call?.onMessage(bytes.subarray(start + messagePrefixBytes, end))
        return
      }
    }
    this.#unconsumedBytes += end - start
    this.#openReader().push(bytes, start, end)
    this.#deliver()
  }

  onEnd(): void {
    this.#halfClosed = true
    this.#deliver()
  }

  onReset(): void {
    this.#deadlineTimer?.cancel()
    this.#endReading()
    this.#call?.onCancel()
  }

  onSent(bytes: number): void {
    this.#call?.onSent(bytes)
  }

  get #bufferedBytes(): number {
    return this.#reader === undefined ? 0 : this.#reader.bufferedBytes
  }

  #openReader(): MessageReader {
    if (this.#reader !== undefined) return this.#reader
    const { route, encoding } = this.#headers
    const { limits } = route.method
    const gate = limits && {
      freeBytes: limits.anonymousBytes,
      rejection: () => this.#call?.senderRejection(limits),
    }
    this.#reader = new MessageReader(this.#settings.maxReceiveBytes, encoding, gate)
    return this.#reader
  }

  /** Delivers requested messages that are available, followed by the half-close. */
  #deliver(): void {
    const reader = this.#reader
    if (reader !== undefined) this.#deliverFrom(reader)
    if (this.#halfClosed && !this.#ended && reader?.hasMessage !== true) this.#deliverEnd()
  }

  #deliverFrom(reader: MessageReader): void {
    while (this.#pendingReads > 0 && !this.#ended) {
      const message = this.#nextMessage(reader)
      if (message === undefined) break
      this.#pendingReads--
      this.#call?.onMessage(message)
    }
    reader.releaseChunk()
    this.#reportConsumed()
    this.#chargeBudget()
  }

  #nextMessage(reader: MessageReader): Buffer | undefined {
    try {
      return reader.next()
    } catch (thrown) {
      if (!(thrown instanceof MessageError)) throw thrown
      this.#reject(thrown)
      return undefined
    }
  }

  #deliverEnd(): void {
    if (this.#bufferedBytes === 0) {
      this.#halfClosed = false
      this.#call?.onHalfClose()
    } else if (this.#pendingReads > 0) {
      // The client ended the stream in the middle of a message.
      this.#reject(new MessageError('internal', 'unexpected EOF'))
    }
  }

  #reject({ status }: { readonly status: CallStatus }): void {
    this.#endReading()
    this.#call?.onRejected(status)
  }

  #endReading(): void {
    this.#ended = true
    this.#reader = undefined
    if (this.#holder !== undefined) this.#headers.route.method.limits?.budget.release(this.#holder)
  }

  #evict(): void {
    // These bytes follow a unary request whose write may be in progress, so leave its status alone.
    if ('unary' in this.#headers.route && this.#pendingReads === 0) this.#endReading()
    else this.#reject({ status: evictedStatus })
  }

  /** Charges the reader's buffered bytes to the shared budget. */
  #chargeBudget(): void {
    const { limits } = this.#headers.route.method
    if (limits === undefined) return
    if (this.#bufferedBytes > smallRequestBytes) {
      this.#holder ??= {
        isAuthenticated: limits.isAuthenticated(this),
        evict: () => this.#evict(),
      }
      limits.budget.hold(this.#holder, this.#bufferedBytes)
    } else if (this.#holder !== undefined) limits.budget.release(this.#holder)
  }

  /**
   * Returns delivered bytes to the flow-control window. Buffered bytes still count against it,
   * which applies backpressure when messages are not being read.
   */
  #reportConsumed(): void {
    const consumedBytes = this.#unconsumedBytes - this.#bufferedBytes
    this.#unconsumedBytes -= consumedBytes
    this.#stream.consumed(consumedBytes)
  }
}

/** The parsed headers of a gRPC request. */
export interface CallHeaders {
  readonly request: RequestHeaders
  readonly route: InterceptedRoute
  /** Undefined if the call has no deadline. */
  readonly timeoutMs: number | undefined
  /** The compression algorithm for messages that are flagged as compressed. */
  readonly encoding: string | undefined
}

/** A request rejected because of its headers. */
export interface RejectedRequest {
  readonly route: undefined
  readonly isGrpc: boolean
  /** The headers-only response. */
  readonly response: readonly OutgoingField[]
}

/** Parses request headers according to the gRPC protocol. */
export function readCallHeaders(
  request: RequestHeaders,
  routes: RouteTable,
): CallHeaders | RejectedRequest {
  const isPost = request.method === 'POST'
  if (!isGrpc(request.get('content-type'))) return notGrpc(httpStatusOnly(isPost ? 415 : 405))
  if (!isPost) return rejected(httpStatusOnly(405))
  const encoding = request.get('grpc-encoding')
  if (encoding !== undefined && !supportedEncodings.includes(encoding)) {
    return rejected(unsupportedEncoding(encoding))
  }
  const timeout = request.get('grpc-timeout')
  const timeoutMs = timeout === undefined ? undefined : parseTimeoutMs(timeout)
  if (Number.isNaN(timeoutMs)) {
    const message = `malformed grpc-timeout: ${quote(timeout ?? '')}`
    return rejected(trailersOnly({ code: statusCodes.internal, message }))
  }
  const route = routes.get(request.path)
  if (route === undefined) return rejected(trailersOnly(routes.statusOfUnknown(request.path)))
  return { request, route, timeoutMs, encoding }
}

function rejected(response: readonly OutgoingField[]): RejectedRequest {
  return { route: undefined, isGrpc: true, response }
}

function notGrpc(response: readonly OutgoingField[]): RejectedRequest {
  return { route: undefined, isGrpc: false, response }
}

function isGrpc(contentType: string | undefined): boolean {
  return contentType === 'application/grpc' || /^application\/grpc[+;]/.test(contentType ?? '')
}

const httpOk: OutgoingField = { name: ':status', value: '200' }
const contentType: OutgoingField = { name: 'content-type', value: 'application/grpc' }

const responseHeaders = new PreparedHeaders([httpOk, contentType])

const successTrailers = new PreparedHeaders([{ name: 'grpc-status', value: '0' }])

function failureTrailers(status: CallStatus): OutgoingField[] {
  const fields: OutgoingField[] = [
    { name: 'grpc-status', value: String(status.code), indexing: 'none' },
    { name: 'grpc-message', value: percentEncode(status.message), indexing: 'none' },
  ]
  if (status.errorCode !== undefined) {
    fields.push({ name: errorCodeTrailer, value: status.errorCode, indexing: 'none' })
  }
  return fields
}

/** The response for a call that ends before its first message. */
function trailersOnly(status: CallStatus): OutgoingField[] {
  return [httpOk, contentType, ...failureTrailers(status)]
}

function unsupportedEncoding(encoding: string): OutgoingField[] {
  const message = `grpc: Decompressor is not installed for grpc-encoding ${quote(encoding)}`
  return [
    ...trailersOnly({ code: statusCodes.unimplemented, message }),
    { name: 'grpc-accept-encoding', value: supportedEncodings.join(',') },
  ]
}

/** The response to a non-gRPC request. */
function httpStatusOnly(status: number): OutgoingField[] {
  return [{ name: ':status', value: String(status), indexing: 'none' }]
}

/**
 * gRPC requires encoding percent signs and all bytes outside printable ASCII. Leading and trailing
 * spaces are also encoded, because HTTP/2 forbids them.
 */
function percentEncode(text: string): string {
  if (/^(?! )[ -$&-~]*(?<! )$/.test(text)) return text
  const bytes = Buffer.from(text)
  let encoded = ''
  for (const [index, byte] of bytes.entries()) {
    const isInside = index > 0 && index < bytes.length - 1
    const isPlain = (byte > 0x20 || (byte === 0x20 && isInside)) && byte <= 0x7e && byte !== 0x25
    encoded += isPlain
      ? String.fromCharCode(byte)
      : `%${byte.toString(16).toUpperCase().padStart(2, '0')}`
  }
  return encoded
}

/** Each message is prefixed with a one-byte compression flag and a four-byte length. */
export const messagePrefixBytes = 5

/** A rejected message and the resulting call status. */
export class MessageError extends Error {
  override readonly name = 'MessageError'
  readonly status: CallStatus

  constructor(code: keyof typeof statusCodes | number, message: string) {
    super(message)
    this.status = { code: typeof code === 'number' ? code : statusCodes[code], message }
  }
}

/** Limits message size, compressed or not, depending on the sender. */
interface SenderGate {
  /** Maximum message size that requires no authentication. */
  readonly freeBytes: number
  /** Returns an error status if the sender is not allowed to exceed `freeBytes`. */
  rejection(): CallStatus | undefined
}

const minBufferBytes = 64

/**
 * Splits a call's body into messages on demand. Unread data stays in one buffer, so many small
 * messages use no more memory than their bytes.
 */
export class MessageReader {
  readonly #maxBytes: number
  readonly #encoding: string | undefined
  /** Cleared once the sender has passed the check. */
  #gate: SenderGate | undefined
  #buffer: Buffer = emptyBuffer
  #start = 0
  #end = 0
  /** False if the buffer is the last pushed chunk, which may pin a much larger allocation. */
  #ownsBuffer = false

  /** `maxBytes` applies per message. `encoding` is the call's `grpc-encoding`. */
  constructor(maxBytes: number, encoding: string | undefined, gate?: SenderGate) {
    this.#gate = gate
    this.#maxBytes = maxBytes
    this.#encoding = encoding
  }

  /** Bytes pushed but not yet read as messages. */
  get bufferedBytes(): number {
    return this.#end - this.#start
  }

  /** Whether {@link next} would return a message or throw. */
  get hasMessage(): boolean {
    if (this.bufferedBytes < messagePrefixBytes) return false
    const length = this.#messageLength()
    return length > this.#maxBytes || this.bufferedBytes >= messagePrefixBytes + length
  }

  /** Appends `chunk` from `start` to `end`. Call {@link releaseChunk} afterwards. */
  push(chunk: Buffer, start: number, end: number): void {
    if (this.bufferedBytes > 0) {
      this.#reserve(end - start)
      this.#end += chunk.copy(this.#buffer, this.#end, start, end)
      return
    }
    this.#buffer = chunk
    this.#start = start
    this.#end = end
    this.#ownsBuffer = false
  }

  /**
   * Returns the next complete message, if any. It may be a view of a pushed chunk.
   * @throws MessageError if the declared length is too large or decompression fails
   */
  next(): Buffer | undefined {
    if (this.bufferedBytes < messagePrefixBytes) return undefined
    const length = this.#messageLength()
    if (length > this.#maxBytes) {
      // Matches grpc-go, because clients compare the text.
      const text = `grpc: received message larger than max (${length} vs. ${this.#maxBytes})`
      throw new MessageError('resourceExhausted', text)
    }
    if (this.#gate !== undefined && length > this.#gate.freeBytes) this.#passGate()
    const start = this.#start + messagePrefixBytes
    const end = start + length
    if (end > this.#end) return undefined
    const compressed = this.#buffer[this.#start] ?? 0
    this.#start = end
    const message = this.#buffer.subarray(start, end)
    if (compressed === 0) return message
    if (compressed === 1) return this.#decompress(message)
    throw new MessageError('internal', `grpc: received unexpected payload format ${compressed}`)
  }

  /** Copies the unread bytes out of the last pushed chunk so that it can be freed. */
  releaseChunk(): void {
    if (this.bufferedBytes > 0) {
      if (!this.#ownsBuffer) this.#reserve(0)
      return
    }
    this.#buffer = emptyBuffer
    this.#start = 0
    this.#end = 0
  }

  /** @throws MessageError if the sender is rejected */
  #passGate(): void {
    const rejection = this.#gate?.rejection()
    if (rejection !== undefined) throw new MessageError(rejection.code, rejection.message)
    this.#gate = undefined
  }

  /** Inflates no more than the sender could have sent uncompressed. */
  #decompress(message: Buffer): Buffer {
    const gate = this.#gate
    const rejection = gate?.rejection()
    if (gate === undefined || rejection === undefined) {
      return decompress(message, this.#encoding, this.#maxBytes)
    }
    try {
      return decompress(message, this.#encoding, Math.min(gate.freeBytes, this.#maxBytes))
    } catch (thrown) {
      const isTooLarge =
        thrown instanceof MessageError && thrown.status.code === statusCodes.resourceExhausted
      throw isTooLarge ? new MessageError(rejection.code, rejection.message) : thrown
    }
  }

  #messageLength(): number {
    return this.#buffer.readUInt32BE(this.#start + 1)
  }

  /**
   * Ensures an owned buffer with space for `extraBytes`. It grows 2× to amortize copying, or 8× for
   * a single large message, since untouched memory is cheap. It never grows straight to the
   * declared length, because a client could declare 4 GiB with five bytes.
   */
  #reserve(extraBytes: number): void {
    if (this.#ownsBuffer && this.#end + extraBytes <= this.#buffer.length) return
    const { bufferedBytes } = this
    const neededBytes = bufferedBytes + extraBytes
    const knowsLength = bufferedBytes >= messagePrefixBytes
    const messageBytes = knowsLength ? messagePrefixBytes + this.#messageLength() : 0
    const doubledBytes = Math.max(minBufferBytes, 2 * neededBytes)
    const isOneMessage = neededBytes <= messageBytes
    const capacity = isOneMessage ? Math.min(4 * doubledBytes, messageBytes) : doubledBytes
    const buffer = Buffer.allocUnsafeSlow(capacity)
    this.#buffer.copy(buffer, 0, this.#start, this.#end)
    this.#buffer = buffer
    this.#start = 0
    this.#end = bufferedBytes
    this.#ownsBuffer = true
  }
}

/**
 * Whether the bytes are exactly one uncompressed message within the limit, which is the common
 * case.
 */
function isSingleMessage(bytes: Buffer, start: number, end: number, maxBytes: number): boolean {
  const length = end - start - messagePrefixBytes
  if (length < 0 || length > maxBytes || bytes[start] !== 0) return false
  return bytes.readUInt32BE(start + 1) === length
}

const supportedEncodings: readonly string[] = ['identity', 'gzip', 'deflate']

function decompress(message: Buffer, encoding: string | undefined, maxBytes: number): Buffer {
  const options = { maxOutputLength: Math.max(1, maxBytes) }
  try {
    switch (encoding) {
      case 'gzip':
        return gunzipSync(message, options)
      case 'deflate':
        return inflateSync(message, options)
    }
  } catch (thrown) {
    if (isError(thrown) && 'code' in thrown && thrown.code === 'ERR_BUFFER_TOO_LARGE') {
      const text = `grpc: received message after decompression larger than max ${maxBytes}`
      throw new MessageError('resourceExhausted', text)
    }
    const text = `grpc: failed to decompress the message: ${messageOf(thrown)}`
    throw new MessageError('internal', text)
  }
  throw new MessageError('internal', 'grpc: compressed flag set with identity or empty encoding')
}
