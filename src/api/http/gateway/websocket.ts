import { Readable } from 'node:stream'
import { type WebSocket, WebSocketServer } from 'ws'
import { containErrors } from '../../../base/errors/contain-errors.js'
import { nextTick } from '../../../base/time/timers.js'
import type { CallStatus, SocketPeer } from '../../../net/rpc/call-context.js'
import type { BodyAccount } from '../../../net/rpc/requests/request-body.js'
import {
  type RequestLimits,
  type Sender,
  smallRequestBytes,
} from '../../../net/rpc/requests/request-limits.js'
import { SenderLookup } from '../../../net/rpc/requests/sender-lookup.js'
import { statusNumbers } from '../../grpc/error-mapping.js'
import { streamErrorBody } from '../json-errors.js'
import { Exchange, type Handshake } from '../transport/exchange.js'
import { FrameSocket } from '../transport/frame-socket.js'
import { partOverheadBytes } from './json-body.js'

export interface WebSocketOptions {
  /** Maximum size of one message. */
  readonly maxBytes: number
  readonly limits: RequestLimits
  readonly senderOf: (exchange: Exchange) => Sender
}

/** Time for the client to acknowledge a close frame before it is disconnected. */
const closeTimeoutMs = 1000
/** From RFC 6455, section 7.4.1. */
const closeCodes = { normal: 1000, policyViolation: 1008 } as const
/** The header and mask of a client's ping or pong. */
const controlHeaderBytes = 6
type PauseReason = 'unread' | 'memory'
const newline = Buffer.from('\n')

/**
 * Completes the handshake of `request`, which must have passed the origin and host checks. A
 * malformed handshake gets an HTTP error, and `onOpen` is not called.
 */
export function acceptWebSocket(
  request: Exchange,
  handshake: Handshake,
  options: WebSocketOptions,
  onOpen: (exchange: Exchange) => void,
): void {
  const settings = {
    noServer: true,
    clientTracking: false,
    maxPayload: options.maxBytes,
    closeTimeout: closeTimeoutMs,
    // Never select the other "protocol", which is the token.
    handleProtocols: (offered: Set<string>) => offered.has('Bearer') && 'Bearer',
  }
  const { head } = handshake
  const socket = new FrameSocket(handshake.socket)
  containErrors(socket, (thrown) => request.fail(thrown))
  new WebSocketServer(settings).handleUpgrade(handshake.request, socket, head, (webSocket) => {
    const exchange = new WebSocketExchange(request, webSocket, socket)
    const partial = new PartialMessage(options, exchange)
    // These two run before and after the library has parsed the chunk.
    socket.prependListener('data', (chunk: Buffer) => partial.add(chunk.length))
    socket.on('data', () => partial.check())
    webSocket.on('ping', (data) => partial.addControlFrame(data.length))
    webSocket.on('pong', (data) => partial.addControlFrame(data.length))
    webSocket.on('message', () => partial.clear())
    webSocket.on('close', () => partial.clear())
    onOpen(exchange)
  })
}

/**
 * Presents a WebSocket as a POST request, as etcd's gateway does: incoming messages are the lines of
 * the body, and each line of the response is sent as one text frame.
 */
class WebSocketExchange extends Exchange {
  readonly method = 'POST'
  readonly target: string
  readonly peer: SocketPeer
  readonly body = new Readable({ read: () => this.#setPaused('unread', false) })
  readonly #request: Exchange
  readonly #webSocket: WebSocket
  readonly #socket: FrameSocket
  #unsentWrites = 0
  /** The declared size of the current line, with its newline. */
  #lineBytes: number | undefined
  #hasEnded = false
  readonly #pauseReasons = new Set<PauseReason>()

  constructor(request: Exchange, webSocket: WebSocket, socket: FrameSocket) {
    super()
    this.target = request.target
    this.peer = request.peer
    this.onInternalError = request.onInternalError
    this.#request = request
    this.#webSocket = webSocket
    this.#socket = socket
    containErrors(this.body, (thrown) => this.fail(thrown))
    containErrors(webSocket, (thrown) => this.fail(thrown))
    webSocket.on('message', (message: Buffer) => {
      if (this.#hasEnded) return
      if (!this.body.push(Buffer.concat([message, newline]))) this.#setPaused('unread', true)
    })
    // After a protocol error, the library sends the close frame.
    webSocket.on('error', () => this.#lose())
    webSocket.on('close', () => this.#lose())
  }

  header(name: string): string | undefined {
    const value = this.#request.header(name)
    return value ?? (name === 'authorization' ? browserToken(this.#request) : undefined)
  }

  headerNames(): readonly string[] {
    return this.#request.headerNames()
  }

  /** A WebSocket has no place for a status or headers. Errors are in the body too. */
  begin(): void {}

  /** As in etcd, a message is never fragmented: Vitastor's client parses each frame on its own. */
  override get needsMessageSizes(): boolean {
    return true
  }

  override startMessage(bytes: number): void {
    this.#lineBytes = bytes
  }

  /** Takes a whole line, or a piece of a declared one. The newline is not sent. */
  write(chunk: Buffer): void {
    this.#unsentWrites++
    const onSent = () => {
      this.#unsentWrites--
      try {
        this.listener.onSent(chunk.length)
        this.#closeIfSent()
      } catch (thrown) {
        this.fail(thrown)
      }
    }
    // No frame may start after the close frame.
    if (this.#socket.isInFrame || this.#webSocket.readyState === this.#webSocket.OPEN) {
      const piece = chunk.at(-1) === newline[0] ? chunk.subarray(0, -1) : chunk
      this.#socket.writeText(piece, (this.#lineBytes ?? chunk.length) - newline.length, onSent)
    } else nextTick(onSent)
  }

  end(): void {
    this.#hasEnded = true
    this.#closeIfSent()
  }

  abort(): void {
    this.#webSocket.terminate()
  }

  waitForMemory(isWaiting: boolean): void {
    this.#setPaused('memory', isWaiting)
  }

  #setPaused(reason: PauseReason, isPaused: boolean): void {
    if (isPaused) {
      this.#pauseReasons.add(reason)
      this.#webSocket.pause()
    } else if (this.#pauseReasons.delete(reason) && this.#pauseReasons.size === 0) {
      this.#webSocket.resume()
    }
  }

  /** Fails the call without reading the rest of the current message. */
  reject(status: CallStatus): void {
    this.#webSocket.send(JSON.stringify(streamErrorBody(status)))
    this.#webSocket.close(closeCodes.policyViolation)
    this.#lose()
    this.#webSocket.pause()
  }

  /** Closing starts a timeout, which must not cut off a slow reader. */
  #closeIfSent(): void {
    const webSocket = this.#webSocket
    if (!this.#hasEnded || this.#unsentWrites > 0 || webSocket.readyState !== webSocket.OPEN) return
    webSocket.close(closeCodes.normal)
    webSocket.resume()
  }

  #lose(): void {
    if (this.body.destroyed) return
    this.body.destroy()
    // The frame will never be completed, so no close frame can follow it.
    if (this.#socket.isInFrame) this.abort()
    if (!this.#hasEnded || this.#unsentWrites > 0) this.lose()
  }
}

/**
 * Browsers cannot set headers on a WebSocket, so etcd takes the token from the subprotocols
 * `Bearer, <token>` or from the cookie `token`.
 */
function browserToken(request: Exchange): string | undefined {
  const offered = /^Bearer\s*,\s*(\S+)$/.exec(request.header('sec-websocket-protocol') ?? '')?.[1]
  if (offered !== undefined) return offered
  // Browsers attach cookies for any site, and a CORS wildcard does not extend to credentials.
  const origin = request.header('origin')
  const isForeign = origin !== undefined && !origin.endsWith(`://${request.header('host')}`)
  if (isForeign && request.extraFields['access-control-allow-origin'] !== origin) return undefined
  return /(?:^|; ?)token="?([^;"]+)/.exec(request.header('cookie') ?? '')?.[1]
}

/**
 * Applies the limits on incomplete requests to the message that the library is buffering. The count
 * may miss the part that arrived in one chunk with the previous message.
 */
class PartialMessage {
  readonly #limits: RequestLimits
  readonly #sender: Sender
  readonly #maxBytes: number
  readonly #exchange: WebSocketExchange
  #bytes = 0
  #controlBytes = 0
  #chunks = 0
  #isPermitted = false
  #senderLookup: SenderLookup | undefined
  #body: BodyAccount | undefined

  constructor({ limits, senderOf, maxBytes }: WebSocketOptions, exchange: WebSocketExchange) {
    this.#limits = limits
    this.#sender = senderOf(exchange)
    this.#maxBytes = maxBytes
    this.#exchange = exchange
  }

  add(chunkBytes: number): void {
    this.#bytes += chunkBytes
    this.#chunks++
  }

  addControlFrame(payloadBytes: number): void {
    this.#controlBytes += controlHeaderBytes + payloadBytes
  }

  check(): void {
    if (this.#bytes <= this.#controlBytes) {
      this.clear()
      return
    }
    const limits = this.#limits
    if (!this.#isPermitted && this.#bytes > limits.anonymousBytes) {
      if (this.#waitsForSender()) return
      const rejection = limits.rejection(this.#sender)
      if (rejection !== undefined) {
        this.#exchange.reject({ code: statusNumbers[rejection.status], message: rejection.message })
        return
      }
      this.#isPermitted = true
    }
    const heldBytes = this.#bytes + this.#chunks * partOverheadBytes
    if (heldBytes <= smallRequestBytes) return
    this.#body ??= limits.openBody(this.#sender, {
      onAdmitted: () => this.#exchange.waitForMemory(false),
      onDropped: (status) => this.#exchange.reject(status),
    })
    const body = this.#body
    body.setBuffered(heldBytes)
    // The library does not reveal the message's length.
    if (this.#isPermitted && !body.admit(this.#maxBytes, false)) this.#exchange.waitForMemory(true)
  }

  clear(): void {
    this.#body?.close()
    this.#body = undefined
    this.#exchange.waitForMemory(false)
    this.#bytes = 0
    this.#controlBytes = 0
    this.#chunks = 0
    this.#isPermitted = false
    this.#senderLookup?.cancel()
    this.#senderLookup = undefined
  }

  #waitsForSender(): boolean {
    const { identify } = this.#limits
    if (identify === undefined) return false
    this.#senderLookup ??= new SenderLookup(identify(this.#sender), () => this.#resume())
    this.#exchange.waitForMemory(this.#senderLookup.isPending)
    return this.#senderLookup.isPending
  }

  #resume(): void {
    try {
      this.check()
    } catch (thrown) {
      this.#exchange.fail(thrown)
    }
  }
}
