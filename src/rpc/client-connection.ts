// Must be evaluated before node:http2, which would otherwise capture fake timers.
import '../base/timers.js'
import type { EventEmitter } from 'node:events'
import {
  type ClientHttp2Session,
  type ClientHttp2Stream,
  connect as connectHttp2,
  constants,
  type IncomingHttpHeaders,
} from 'node:http2'
import { connect as connectSocket, type Socket } from 'node:net'
import type { ConnectionOptions } from 'node:tls'
import { type Address, endpointOf } from '../base/address.js'
import type { Clock, Timer } from '../base/clock.js'
import { containErrors } from '../base/contain-errors.js'
import { messageOf } from '../base/errors.js'
import { setImmediate } from '../base/timers.js'
import { connectTls, describeTlsFailure } from '../tls/index.js'
import { type CallStatus, statusCodes } from './call-context.js'
import { MessageError, MessageReader, messagePrefixBytes } from './http2-call.js'

export interface ClientConnectionOptions extends Address {
  /** Certificates and the like, for a server that speaks TLS; undefined: it speaks plain text. */
  readonly tls?: ConnectionOptions | undefined
  readonly clock: Clock
  /**
   * How often a ping is sent. A server that has answered none for two to three intervals counts as gone. Pings are
   * sent only while a call is open, because servers close connections that ping without one.
   */
  readonly pingIntervalMs: number
  /** Called with the time that the server took to answer a ping. */
  readonly onPong?: (durationMs: number) => void
  /** A longer message ends its call. */
  readonly maxReceiveBytes: number
  /** The server's HTTP/2 settings have come in. */
  readonly onConnected?: () => void
  /** The server takes no further calls, and finishes those that are open. Default: the connection counts as lost. */
  readonly onClosing?: () => void
  /** The connection is lost or could not be made. Called once, and not after {@link ClientConnection.destroy}. */
  readonly onLost: (reason: string) => void
  /** Receives what a callback or a call's listener throws; the connection is then lost. Default: it is not caught. */
  readonly onInternalError?: (error: unknown) => void
}

const wasClosed = 'the connection was closed'
/** A server that refuses the certificate of its client closes the connection without a word. */
const wasClosedAfterHandshake =
  'the remote side closed the connection; if it rejected the local certificate, see its log for the reason'

/** How many pings may be missed. One may be late because this process was busy. */
const maxMissedPings = 2

/**
 * One connection to a gRPC server, with any number of calls. It uses node:http2, because grpc-js took four times the
 * processor time for the same messages, and keeps sockets open after a close.
 */
export class ClientConnection {
  readonly #options: ClientConnectionOptions
  readonly #socket: Socket
  readonly #session: ClientHttp2Session
  #pingTimer: Timer
  #openCalls = 0
  #missedPings = 0
  #lastError: string
  #destroyed = false

  /** Starts to connect. Calls can be made at once. */
  constructor(options: ClientConnectionOptions) {
    const { host, port, tls } = options
    this.#options = options
    this.#socket =
      tls === undefined ? connectSocket({ host, port, noDelay: true }) : connectTls(options, tls)
    // The session handles socket errors, but creating it may throw.
    this.#socket.on('error', () => {})
    this.#lastError = tls === undefined ? wasClosed : wasClosedAfterHandshake
    this.#session = connectHttp2(
      `${tls === undefined ? 'http' : 'https'}://${endpointOf(options)}`,
      {
        createConnection: () => this.#socket,
        settings: { enablePush: false },
      },
    )
    this.#contain(this.#session)
    this.#session.on('error', (error) => {
      this.#lastError = describeTlsFailure(error) ?? messageOf(error)
    })
    this.#session.once('remoteSettings', () => {
      this.#lastError = wasClosed
      if (!this.#destroyed) options.onConnected?.()
    })
    this.#session.on('goaway', (code) => this.#onGoAway(code))
    this.#session.on('close', () => this.#lose(this.#lastError))
    this.#pingTimer = this.#schedulePing()
  }

  /** Starts a call; undefined: the connection is lost. */
  call(
    path: string,
    metadata: Readonly<Record<string, string>>,
    listener: ClientCallListener,
  ): ClientCall | undefined {
    if (this.#destroyed) return undefined
    try {
      return new ClientCall(this.#request(path, metadata), this.#options.maxReceiveBytes, listener)
    } catch (error) {
      this.#lastError = messageOf(error)
      return undefined
    }
  }

  /** From now on the connection does not keep the process alive, unless a call is open. */
  unref(): void {
    this.#socket.unref()
  }

  /** Takes no further calls, and closes the connection after those that are open. Idempotent. */
  close(): void {
    if (!this.#destroyed && !this.#session.closed) this.#session.close()
  }

  /** Closes the connection in the next turn. Open calls end, and their listeners hear of it. Idempotent. */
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

  /** Node has already closed the session: after its open calls for NO_ERROR, else at once. */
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

  /** While one ping is unanswered, no other is sent. */
  #ping(): void {
    // A destroyed session throws on ping, and emits `close` only after its socket has closed.
    if (this.#missedPings++ > 0 || this.#session.destroyed) return
    this.#session.ping((error, durationMs) => {
      if (error !== null) return
      this.#missedPings = 0
      this.#options.onPong?.(durationMs)
    })
  }
}

/** How a call of this program ended. */
export interface CallEnd extends CallStatus {
  /** The server has not processed the call at all (REFUSED_STREAM), so that it is safe to make it again. */
  readonly refused: boolean
}

/** Hears what happens to a call that this program makes. */
export interface ClientCallListener {
  onMessage(bytes: Buffer): void
  /** {@link ClientCall.send} has answered false, and may be used again. */
  onDrain(): void
  /** The call has ended. Called once, last. */
  onEnd(end: CallEnd): void
}

/** A shorter message is copied behind its prefix: one write of both costs less than two. */
const maxCopiedBytes = 4096

/** One call that this program makes. */
export class ClientCall {
  readonly #stream: ClientHttp2Stream
  readonly #listener: ClientCallListener
  readonly #reader: MessageReader
  #status: CallStatus | undefined
  #streamError: string | undefined
  #ended = false

  constructor(stream: ClientHttp2Stream, maxReceiveBytes: number, listener: ClientCallListener) {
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
      this.#streamError ??= messageOf(error)
    })
  }

  /**
   * Sends one message. False: wait for {@link ClientCallListener.onDrain} before the next one. After the end of the
   * call nothing is sent.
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

  /** Tells the server that no more messages are sent. It still answers. */
  halfClose(): void {
    if (!this.#ended) this.#stream.end()
  }

  /** Stops reading until {@link resume}. Messages that have come in already are still handed over. */
  pause(): void {
    this.#stream.pause()
  }

  resume(): void {
    this.#stream.resume()
  }

  /** Cancels the call. Its listener hears nothing more. Idempotent. */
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

  /** The status stands in the trailers, or in the headers of a response without messages. */
  #readStatus(headers: IncomingHttpHeaders): void {
    const text = headers['grpc-status']
    if (text === undefined) return
    const code = /^\d{1,2}$/.test(String(text)) ? Number(text) : statusCodes.unknown
    this.#status = { code, message: percentDecode(String(headers['grpc-message'] ?? '')) }
  }

  #onData(bytes: Buffer): void {
    if (this.#ended) return
    this.#reader.push(bytes, 0, bytes.length)
    try {
      for (let message = this.#reader.next(); message !== undefined; ) {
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
  }
}

/**
 * Closes a stream or a session when no event of it is being handled. Node emits events while it reads frames. A stream
 * that is closed then is freed, and Node goes on to use its memory: the process crashes, then or later.
 */
function afterEvents(close: () => void): void {
  setImmediate(close)
}

/** The prefix of a message of `length` bytes, with room for `extraBytes` behind it. */
function bufferWithPrefix(length: number, extraBytes: number): Buffer {
  const buffer = Buffer.allocUnsafe(messagePrefixBytes + extraBytes)
  buffer[0] = 0
  buffer.writeUInt32BE(length, 1)
  return buffer
}

/** A text that is not percent-encoded as it should be stays as it is. */
function percentDecode(text: string): string {
  try {
    return decodeURIComponent(text)
  } catch {
    return text
  }
}
