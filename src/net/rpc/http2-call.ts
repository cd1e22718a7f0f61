import { emptyBuffer } from '../../base/encoding/bytes.js'
import { quote } from '../../base/encoding/quoting.js'
import type { Clock, Timer } from '../../base/time/clock.js'
import {
  errorCodes,
  type Http2Stream,
  narrowWindowBytes,
  type OutgoingField,
  PreparedHeaders,
  type RequestHeaders,
  type StreamListener,
} from '../http2/index.js'
import { type CallStatus, errorTrailers, type Peer, statusCodes } from './call-context.js'
import type { CallTransport, TransportCall } from './call-transport.js'
import type { ServedMethod } from './method.js'
import { parseTimeoutMs } from './requests/grpc-timeout.js'
import {
  isSingleMessage,
  MessageError,
  MessageReader,
  messagePrefixBytes,
  supportedEncodings,
} from './requests/message-reader.js'
import type { BodyAccount } from './requests/request-body.js'
import { type RequestLimits, smallRequestBytes } from './requests/request-limits.js'
import { SenderLookup } from './requests/sender-lookup.js'
import type { RouteTable } from './route-table.js'

/** Settings shared by all calls of a host. */
export interface Http2CallSettings {
  readonly maxReceiveBytes: number
  readonly clock: Clock
  readonly onInternalError: (error: unknown) => void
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
  #body: BodyAccount | undefined
  /** The size of the message that is being received, once the client may send all of it. */
  #admittedBytes = 0
  #call: TransportCall | undefined
  /** Messages requested by the call but not yet delivered. */
  #pendingReads = 0
  /** Received bytes not yet reported to the stream as consumed. Negative if reported in advance. */
  #unconsumedBytes = 0
  #senderLookup: SenderLookup | undefined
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

  get prefixBytes(): number {
    return messagePrefixBytes
  }

  get maxCopiedBytes(): number {
    return 0
  }

  get hasSmallMessage(): boolean {
    return this.#reader?.hasPlainMessage(smallRequestBytes) === true
  }

  /** Starts `call` and forwards stream events to it. */
  start(call: TransportCall): void {
    this.#call = call
    this.#stream.listener = this
    const { timeoutMs } = this.#headers
    if (timeoutMs !== undefined) {
      this.#deadlineTimer = this.#settings.clock.schedule(timeoutMs, () => call.onDeadline())
    }
    call.start()
  }

  metadata(key: string): string | undefined {
    const value = this.#headers.request.get(key)
    if (value === undefined || !key.endsWith('-bin')) return value
    return Buffer.from(value.split(',', 1)[0] ?? '', 'base64').toString('base64')
  }

  /** Leaves out the timeout, which has its own property and differs for every call. */
  metadataKeys(): readonly string[] {
    const keys: string[] = []
    for (const { name } of this.#headers.request.fields)
      if (name !== 'grpc-timeout') keys.push(name)
    return keys
  }

  startRead(): void {
    this.#body?.finish()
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

  sendChunk(chunk: Buffer, messageBytes: number): number {
    const prefix = this.#headersSent ? emptyBuffer : this.#messagePrefix(messageBytes)
    this.#stream.send(prefix, chunk)
    return prefix.length + chunk.length
  }

  /** Also sends the response headers before the first message. */
  #messagePrefix(length: number): Buffer {
    if (!this.#headersSent) {
      this.#headersSent = true
      // The handler of a server stream still uses its request after the first response.
      if (this.#headers.route.method.kind !== 'server-stream') this.#body?.finish()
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
    // etcd's client resumes a watch after INTERNAL, but not after RESOURCE_EXHAUSTED.
    const resumes = this.#headers.route.method.kind === 'bidi-stream'
    this.#stream.reset(resumes ? errorCodes.internalError : errorCodes.enhanceYourCalm)
  }

  onData(bytes: Buffer, start: number, end: number): void {
    if (this.#ended) {
      this.#stream.consumed(end - start)
      return
    }
    if (this.#pendingReads > 0 && this.#bufferedBytes === 0 && end - start <= smallRequestBytes) {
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
    this.#deliverUnchecked(reader)
    while (this.#pendingReads > 0 && !this.#ended) {
      const message = this.#nextMessage(reader)
      if (message === undefined) break
      this.#pendingReads--
      this.#call?.onMessage(message)
    }
    reader.isWaiting = this.#admittedBytes === 0
    reader.releaseChunk()
    this.#reportConsumed()
    this.#chargeBudget()
  }

  /** A message that fits any window waits for memory on the main thread, which keeps its order. */
  #deliverUnchecked(reader: MessageReader): void {
    const call = this.#call
    if (call?.onUncheckedMessage === undefined || this.#pendingReads === 0) return
    if (this.#headers.route.method.kind !== 'unary') return
    if (!reader.hasPlainMessage(narrowWindowBytes)) return
    const message = reader.next()
    if (message === undefined) return
    this.#pendingReads--
    this.#admittedBytes = 0
    this.#body?.close()
    this.#body = undefined
    call.onUncheckedMessage(message)
  }

  #nextMessage(reader: MessageReader): Buffer | undefined {
    if (this.#waitsForSender(reader)) return undefined
    try {
      const bytes = reader.nextBytes()
      if (bytes === 0 || !this.#admit(reader, bytes)) return undefined
      this.#admittedBytes = bytes
      const message = reader.next()
      if (message === undefined) return undefined
      this.#admittedBytes = 0
      this.#senderLookup = undefined
      this.#body?.run(message.length)
      return message
    } catch (thrown) {
      if (!(thrown instanceof MessageError)) throw thrown
      this.#reject(thrown)
      return undefined
    }
  }

  /** Whether the next message is so large that the sender must be identified first. */
  #waitsForSender(reader: MessageReader): boolean {
    if (this.#senderLookup !== undefined) return this.#senderLookup.isPending
    const { limits } = this.#headers.route.method
    if (limits?.identify === undefined || reader.bufferedBytes < messagePrefixBytes) return false
    if (reader.maxNextBytes - messagePrefixBytes <= limits.anonymousBytes) return false
    this.#senderLookup = new SenderLookup(limits.identify(this), () => this.#resume())
    return true
  }

  /** Whether there is memory for the next message. A bare prefix claims none. */
  #admit(reader: MessageReader, bytes: number): boolean {
    const { limits } = this.#headers.route.method
    const { bufferedBytes, maxNextBytes } = reader
    if (limits === undefined || maxNextBytes <= smallRequestBytes) return true
    const isComplete = bufferedBytes >= bytes
    if (!isComplete && bufferedBytes <= smallRequestBytes) return false
    return this.#openBody(limits).admit(maxNextBytes, isComplete)
  }

  #deliverEnd(): void {
    if (this.#bufferedBytes === 0) {
      this.#halfClosed = false
      this.#call?.onHalfClose()
    } else if (this.#pendingReads > 0 && !this.#senderLookup?.isPending) {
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
    this.#body?.close()
  }

  #openBody(limits: RequestLimits): BodyAccount {
    this.#body ??= limits.openBody(this, {
      onAdmitted: () => this.#resume(),
      onDropped: (status) => {
        // These bytes follow a unary request whose write may be in progress, so leave its status alone.
        if (this.#headers.route.method.kind === 'unary' && this.#pendingReads === 0)
          this.#endReading()
        else this.#reject({ status })
      },
    })
    return this.#body
  }

  #resume(): void {
    try {
      this.#deliver()
    } catch (thrown) {
      this.#settings.onInternalError(thrown)
      this.#stream.reset(errorCodes.internalError)
      this.onReset()
    }
  }

  #chargeBudget(): void {
    const { limits } = this.#headers.route.method
    if (limits === undefined) return
    if (this.#bufferedBytes > smallRequestBytes) this.#openBody(limits)
    this.#body?.setBuffered(this.#bufferedBytes)
  }

  /**
   * Returns delivered bytes to the flow-control window, and an admitted message in advance. Other
   * buffered bytes count against it, which applies backpressure.
   */
  #reportConsumed(): void {
    const consumedBytes = this.#unconsumedBytes - this.#bufferedBytes + this.#admittedBytes
    this.#unconsumedBytes -= consumedBytes
    this.#stream.consumed(consumedBytes)
  }
}

/** The parsed headers of a gRPC request. */
export interface CallHeaders {
  readonly request: RequestHeaders
  readonly route: ServedMethod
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

/** The same two as etcd's, because Erlang's eetcd recognizes no others. */
const successTrailers = new PreparedHeaders([
  { name: 'grpc-status', value: '0' },
  { name: 'grpc-message', value: '' },
])

function failureTrailers(status: CallStatus): OutgoingField[] {
  const fields: OutgoingField[] = [
    { name: 'grpc-status', value: String(status.code), indexing: 'none' },
    { name: 'grpc-message', value: percentEncode(status.message), indexing: 'none' },
  ]
  for (const [name, value] of Object.entries(errorTrailers(status))) {
    fields.push({ name, value, indexing: 'none' })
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
