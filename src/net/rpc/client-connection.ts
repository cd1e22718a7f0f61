// Must be evaluated before node:http2, which would otherwise capture fake timers.
import { readErrorTrailers } from './call-context.js'
import '../../base/time/timers.js'
import type { EventEmitter } from 'node:events'
import {
  type ClientHttp2Session,
  type ClientHttp2Stream,
  connect as connectHttp2,
  constants,
  type IncomingHttpHeaders,
} from 'node:http2'
import { connect as connectSocket, type LookupFunction, type Socket } from 'node:net'
import type { ConnectionOptions } from 'node:tls'
import { containErrors } from '../../base/errors/contain-errors.js'
import { messageOf } from '../../base/errors/errors.js'
import { type Address, endpointOf, tcpKeepaliveMs } from '../../base/network/address.js'
import { isClosedListener } from '../../base/network/closed-listener.js'
import type { Clock, Timer } from '../../base/time/clock.js'
import { setImmediate } from '../../base/time/timers.js'
import { closedReason, connectTls, describeTlsFailure, tlsFailureOf } from '../tls/index.js'
import { type CallStatus, statusCodes } from './call-context.js'
import { MessageError, MessageReader, messagePrefixBytes } from './requests/message-reader.js'

/** How to reach a host name, where Node's defaults do not fit. */
export interface DialOptions {
  readonly lookup: LookupFunction
  /** How long each of several addresses has to accept the connection. Node allows 250 ms. */
  readonly autoSelectFamilyAttemptTimeout: number
}

/** A sign that a connection may be unable to open streams, although its open ones still work. */
export type Wear = 'stream IDs low' | 'stream refused' | 'stream failed' | 'stream limit reached'

export interface ClientConnectionOptions extends Address {
  /** A Unix socket to connect to. If set, `host` is only the TLS server name. */
  readonly path?: string
  /** TLS options, or undefined for plaintext. */
  readonly tls?: ConnectionOptions | undefined
  readonly dial?: DialOptions | undefined
  /** An open socket to use instead of connecting. */
  readonly socket?: Socket
  /** How many unread response bytes the server may send. Default 64 KiB. */
  readonly windowBytes?: number
  readonly clock: Clock
  /**
   * Ping interval. The server is considered dead after two to three intervals without a reply.
   * Pings are sent only while a call is open, because servers close idle connections that ping.
   */
  readonly pingIntervalMs: number
  /** Called with the round-trip time of each ping. */
  readonly onPong?: (durationMs: number) => void
  /** A larger message fails its call. */
  readonly maxReceiveBytes: number
  /** Called when the server's HTTP/2 settings arrive. */
  readonly onConnected?: () => void
  /**
   * Called when the server starts a graceful shutdown. If unset, the connection is treated as lost.
   */
  readonly onClosing?: () => void
  /** Called at each sign of wear. The connection stays open and keeps accepting calls. */
  readonly onWear?: (wear: Wear) => void
  /**
   * Called once if the connection fails or is lost, but never after
   * {@link ClientConnection.destroy}.
   */
  readonly onLost: (reason: string) => void
  /**
   * Receives exceptions from callbacks and call listeners, after which the connection is lost. If
   * unset, they are not caught.
   */
  readonly onInternalError?: (error: unknown) => void
}

/** Tolerates one late reply, in case this process was busy. */
const maxMissedPings = 2

/** Half of HTTP/2's stream IDs, which leaves hours to open another connection. */
const wornStreamId = 2 ** 30

/**
 * The largest value, 4 PB. Node counts the unsent bytes of a canceled stream forever, and fails all
 * new streams once the count reaches this limit. Callers and flow control bound the real memory.
 */
const maxSessionMegabytes = 2 ** 32 - 1

/**
 * A multiplexed gRPC connection to a peer. It uses node:http2 directly, because grpc-js needed
 * four times the CPU time for the same messages and keeps sockets open after closing.
 */
export class ClientConnection {
  readonly #options: ClientConnectionOptions
  readonly #socket: Socket
  readonly #session: ClientHttp2Session
  #pingTimer: Timer
  #openCalls = 0
  #hasFinishedCallSincePong = false
  #missedPings = 0
  #lastError: string
  #socketError: Error | undefined
  #isEstablished = false
  #destroyed = false

  /** Starts connecting. Calls can be made immediately. */
  constructor(options: ClientConnectionOptions) {
    const { host, port, path, tls, dial, socket, windowBytes } = options
    const route = path === undefined ? dial : { path }
    this.#options = options
    this.#socket =
      socket ??
      (tls === undefined
        ? connectSocket({ host, port, noDelay: true, ...route })
        : connectTls(options, { ...tls, ...route }))
    this.#socket.once('connect', () => this.#socket.setKeepAlive(true, tcpKeepaliveMs))
    // The session handles socket errors, but creating it may throw.
    this.#socket.on('error', (error) => {
      this.#socketError ??= error
    })
    this.#lastError = closedReason(tls !== undefined)
    this.#session = connectHttp2(
      `${tls === undefined ? 'http' : 'https'}://${endpointOf(options)}`,
      {
        createConnection: () => this.#socket,
        maxSessionMemory: maxSessionMegabytes,
        settings: { enablePush: false, ...(windowBytes && { initialWindowSize: windowBytes }) },
      },
    )
    this.#contain(this.#session)
    this.#session.on('error', (error) => {
      this.#lastError = reasonOf(error)
    })
    this.#session.once('remoteSettings', () => {
      this.#isEstablished = true
      this.#lastError = closedReason(false)
      if (this.#destroyed) return
      if (windowBytes && !this.#session.destroyed) this.#session.setLocalWindowSize(windowBytes)
      options.onConnected?.()
    })
    this.#session.on('goaway', (code) => this.#onGoAway(code))
    this.#session.on('close', () => this.#lose(this.#lastError))
    this.#pingTimer = this.#schedulePing()
  }

  /**
   * Once the connection is lost, whether it was refused, or reset or closed before the server's
   * first frame, as a proxy does for a server that is down. False after a DNS, routing or
   * certificate error.
   */
  get wasRefused(): boolean {
    if (this.#isEstablished) return false
    return this.#socketError === undefined ? !this.#socket.connecting : isRefusal(this.#socketError)
  }

  /** Whether TLS has failed. That is known before the first call ends, and so before `onLost`. */
  get hasTlsFailed(): boolean {
    return tlsFailureOf(this.#socketError) !== undefined
  }

  /** Starts a call. Returns undefined if the connection cannot open a stream. */
  call(
    path: string,
    metadata: Readonly<Record<string, string>>,
    listener: ClientCallListener,
  ): ClientCall | undefined {
    if (this.#destroyed) return undefined
    try {
      const stream = this.#request(path, metadata)
      if ((stream.id ?? 0) > wornStreamId) this.#reportWear('stream IDs low')
      return new ClientCall(stream, this.#options.maxReceiveBytes, listener, this.#afterCall)
    } catch (error) {
      this.#lastError = messageOf(error)
      this.#reportWear('stream failed')
      return undefined
    }
  }

  /** Stops the connection from keeping the process alive while no call is open. */
  unref(): void {
    this.#socket.unref()
  }

  /** Stops accepting calls and closes the connection once open calls finish. Idempotent. */
  close(): void {
    if (!this.#destroyed && !this.#session.closed) this.#session.close()
  }

  /** Closes the connection in the next event loop turn, failing open calls. Idempotent. */
  destroy(): void {
    if (this.#destroyed) return
    this.#destroyed = true
    this.#pingTimer.cancel()
    afterEvents(() => {
      this.#session.destroy()
      this.#socket.destroy()
    })
  }

  #request(path: string, metadata: Readonly<Record<string, string>>): ClientHttp2Stream {
    const stream = this.#session.request({
      ...metadata,
      [constants.HTTP2_HEADER_METHOD]: 'POST',
      [constants.HTTP2_HEADER_PATH]: path,
      [constants.HTTP2_HEADER_CONTENT_TYPE]: 'application/grpc',
      [constants.HTTP2_HEADER_TE]: 'trailers',
    })
    this.#contain(stream)
    this.#openCalls++
    stream.once('close', () => this.#openCalls--)
    return stream
  }

  readonly #afterCall = (wear: Wear | undefined): void => {
    if (wear === undefined) this.#hasFinishedCallSincePong = true
    else this.#reportWear(wear)
  }

  /** At the server's limit, new streams do not fail. They wait, possibly forever. */
  #checkStreamLimit(): void {
    const { maxConcurrentStreams = Number.POSITIVE_INFINITY } = this.#session.remoteSettings
    const isStuck = this.#openCalls >= maxConcurrentStreams && !this.#hasFinishedCallSincePong
    this.#hasFinishedCallSincePong = false
    if (isStuck) this.#reportWear('stream limit reached')
  }

  #reportWear(wear: Wear): void {
    if (!this.#destroyed && !this.#session.destroyed) this.#options.onWear?.(wear)
  }

  #contain(emitter: EventEmitter): void {
    const { onInternalError } = this.#options
    if (onInternalError === undefined) return
    containErrors(emitter, (thrown) => {
      onInternalError(thrown)
      try {
        this.#lose(`internal error: ${messageOf(thrown)}`)
      } catch (thrownAgain) {
        onInternalError(thrownAgain)
      }
    })
  }

  /** Node is already closing the session: gracefully for NO_ERROR, otherwise immediately. */
  #onGoAway(code: number): void {
    const { onClosing } = this.#options
    if (onClosing === undefined || code !== constants.NGHTTP2_NO_ERROR) {
      this.#lose('the peer is closing the connection')
    } else {
      onClosing()
    }
  }

  #lose(reason: string): void {
    if (this.#destroyed) return
    this.destroy()
    this.#options.onLost(reason)
  }

  #schedulePing(): Timer {
    return this.#options.clock.schedule(this.#options.pingIntervalMs, () => {
      if (this.#missedPings >= maxMissedPings) {
        this.#lose('the peer is not responding to pings')
        return
      }
      if (!this.#session.connecting && this.#openCalls > 0) this.#ping()
      this.#pingTimer = this.#schedulePing()
    })
  }

  /** At most one ping is outstanding. */
  #ping(): void {
    // A destroyed session throws on ping, and emits `close` only after its socket has closed.
    if (this.#missedPings++ > 0 || this.#session.destroyed) return
    this.#session.ping((error, durationMs) => {
      if (error !== null) return
      this.#missedPings = 0
      this.#checkStreamLimit()
      this.#options.onPong?.(durationMs)
    })
  }
}

/** The outcome of an outgoing call. */
export interface CallEnd extends CallStatus {
  /** The server did not process the call (REFUSED_STREAM), so it is safe to retry. */
  readonly refused: boolean
}

/** Receives the events of an outgoing call. */
export interface ClientCallListener {
  onMessage(bytes: Buffer): void
  /** Sending can resume after {@link ClientCall.send} returned false. */
  onDrain(): void
  /** Called once, as the final event. */
  onEnd(end: CallEnd): void
}

/** Smaller messages are copied next to their prefix, because one write is cheaper than two. */
const maxCopiedBytes = 4096

/** An outgoing call. */
export class ClientCall {
  readonly #stream: ClientHttp2Stream
  readonly #listener: ClientCallListener
  readonly #reader: MessageReader
  readonly #afterEnd: (wear: Wear | undefined) => void
  #status: CallStatus | undefined
  #streamError: string | undefined
  #ended = false

  /** `afterEnd` is not called for a canceled call. Ending without a status counts as wear. */
  constructor(
    stream: ClientHttp2Stream,
    maxReceiveBytes: number,
    listener: ClientCallListener,
    afterEnd: (wear: Wear | undefined) => void,
  ) {
    this.#afterEnd = afterEnd
    this.#stream = stream
    this.#listener = listener
    this.#reader = new MessageReader(maxReceiveBytes, undefined)
    stream.on('response', (headers) => this.#onHeaders(headers))
    stream.on('trailers', (headers) => this.#readStatus(headers))
    stream.on('data', (bytes: Buffer) => this.#onData(bytes))
    stream.on('drain', () => {
      if (!this.#ended) listener.onDrain()
    })
    stream.on('end', () => this.#end())
    stream.on('close', () => this.#end())
    stream.on('error', (error) => {
      this.#streamError ??= reasonOf(error)
    })
  }

  /**
   * Sends a message. If it returns false, wait for {@link ClientCallListener.onDrain} before
   * sending more. Does nothing once the call has ended.
   */
  send(message: Buffer): boolean {
    if (this.#ended || !this.#stream.writable) return true
    const { length } = message
    if (length < maxCopiedBytes) {
      const bytes = bufferWithPrefix(length, length)
      bytes.set(message, messagePrefixBytes)
      return this.#stream.write(bytes)
    }
    this.#stream.cork()
    this.#stream.write(bufferWithPrefix(length, 0))
    const canTakeMore = this.#stream.write(message)
    this.#stream.uncork()
    return canTakeMore
  }

  /** Signals the end of the requests. Responses can still arrive. */
  halfClose(): void {
    if (!this.#ended) this.#stream.end()
  }

  /** Stops reading until {@link resume}. Messages already received are still delivered. */
  pause(): void {
    this.#stream.pause()
  }

  resume(): void {
    this.#stream.resume()
  }

  /** Cancels the call. The listener receives no further events. Idempotent. */
  cancel(): void {
    if (this.#ended) return
    this.#ended = true
    this.#reset()
  }

  #reset(): void {
    afterEvents(() => {
      if (!this.#stream.closed) this.#stream.close(constants.NGHTTP2_CANCEL)
    })
  }

  #onHeaders(headers: IncomingHttpHeaders): void {
    const httpStatus = headers[':status']
    if (Number(httpStatus) === constants.HTTP_STATUS_OK) {
      this.#readStatus(headers)
    } else {
      this.#status = { code: statusCodes.unavailable, message: `HTTP status ${httpStatus}` }
      this.#end()
    }
  }

  /** The status is in the trailers, or in the headers of a trailers-only response. */
  #readStatus(headers: IncomingHttpHeaders): void {
    const text = headers['grpc-status']
    if (text === undefined) return
    const code = /^\d{1,2}$/.test(String(text)) ? Number(text) : statusCodes.unknown
    const message = percentDecode(String(headers['grpc-message'] ?? ''))
    this.#status = { code, message, ...readErrorTrailers((name) => headers[name]?.toString()) }
  }

  #onData(bytes: Buffer): void {
    if (this.#ended) return
    this.#reader.push(bytes, 0, bytes.length)
    try {
      for (let message = this.#reader.next(); message !== undefined;) {
        this.#listener.onMessage(message)
        if (this.#ended) return
        message = this.#reader.next()
      }
    } catch (thrown) {
      if (!(thrown instanceof MessageError)) throw thrown
      this.#status = thrown.status
      this.#end()
      return
    }
    this.#reader.releaseChunk()
  }

  #end(): void {
    if (this.#ended) return
    this.#ended = true
    if (!this.#stream.closed) this.#reset()
    const message = this.#streamError ?? 'the connection was lost'
    const status = this.#status ?? { code: statusCodes.unavailable, message }
    const refused = this.#stream.rstCode === constants.NGHTTP2_REFUSED_STREAM
    this.#listener.onEnd({ ...status, refused })
    if (this.#status !== undefined) this.#afterEnd(undefined)
    else this.#afterEnd(refused ? 'stream refused' : 'stream failed')
  }
}

/**
 * Defers closing a stream or session until its events have been handled. Node emits events while
 * parsing frames, and closing a stream at that point causes a use-after-free that can crash the
 * process.
 */
function afterEvents(close: () => void): void {
  setImmediate(close)
}

/** When all addresses of a name fail, Node reports an AggregateError without a message. */
function reasonOf(error: Error): string {
  const tlsFailure = describeTlsFailure(error.cause ?? error)
  if (tlsFailure !== undefined) return tlsFailure
  const { errors } = (error.cause ?? error) as Partial<AggregateError>
  return Array.isArray(errors) ? errors.map(messageOf).join('; ') : messageOf(error)
}

/** Of a name's addresses, some may be unroutable, but one that timed out may be the server's. */
function isRefusal(error: NodeJS.ErrnoException & Partial<AggregateError>): boolean {
  const { errors, code } = error
  if (Array.isArray(errors)) {
    return errors.some(isRefusal) && errors.every((each) => each.code !== 'ETIMEDOUT')
  }
  return code === 'ECONNRESET' || code === 'EPIPE' || isClosedListener(error)
}

/** Allocates the prefix for a message of `length` bytes, followed by `extraBytes` of space. */
function bufferWithPrefix(length: number, extraBytes: number): Buffer {
  const buffer = Buffer.allocUnsafe(messagePrefixBytes + extraBytes)
  buffer[0] = 0
  buffer.writeUInt32BE(length, 1)
  return buffer
}

/** Returns malformed input unchanged. */
function percentDecode(text: string): string {
  try {
    return decodeURIComponent(text)
  } catch {
    return text
  }
}
