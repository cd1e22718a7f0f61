import { emptyBuffer } from '../../base/encoding/bytes.js'
import type { PreparedHeaders } from './headers.js'
import type { OutgoingField } from './hpack/encoder.js'
import { errorCodes, maxWindowBytes, StreamError } from './protocol.js'

/**
 * Receives a stream's events. An exception from a listener is treated as a bug and closes the
 * connection.
 */
export interface StreamListener {
  /**
   * A chunk of the request body: `bytes` from `start` to `end`. `bytes` is never reused, but may be
   * much larger than the chunk, so copy long-lived data. The chunk counts against the flow-control
   * window until it is reported to {@link Http2Stream.consumed}.
   */
  onData(bytes: Buffer, start: number, end: number): void
  /** The request is complete. Not called once the response has ended. */
  onEnd(): void
  /** The client reset the stream or the connection was lost. Nothing more can be sent. */
  onReset(): void
  /** Called when response body bytes have moved to the connection's write buffer. */
  onSent(bytes: number): void
}

/** A request and its response. Writes after the end or a reset are silently dropped. */
export interface Http2Stream {
  /** Odd, and increasing within a connection. */
  readonly id: number
  /** Must be set synchronously when the stream opens. */
  listener: StreamListener
  /** Whether the response has ended or the stream was reset. */
  readonly closed: boolean
  /** Response body bytes blocked by flow control or the socket. */
  readonly pendingBytes: number
  /** Sends the response headers. If `end` is true, they complete the response. */
  respond(headers: PreparedHeaders | readonly OutgoingField[], end: boolean): void
  /**
   * Sends `prefix` and `body` as response data, in one DATA frame if possible. `prefix` is copied;
   * `body` must not be modified afterwards. Unsent data is buffered without a per-stream limit, so
   * bulk senders should wait for {@link StreamListener.onSent}.
   */
  send(prefix: Buffer, body: Buffer): void
  /** Like {@link send} for a body in several parts, using as few frames as possible. */
  sendParts(prefix: Buffer, parts: readonly Buffer[]): void
  /** Ends the response once the body has been sent: with trailers, or else with a DATA frame. */
  end(trailers?: PreparedHeaders | readonly OutgoingField[]): void
  /** Resets the stream with one of {@link errorCodes}. */
  reset(code: number): void
  /**
   * Reports `bytes` of the request body as processed, returning them to the flow-control window.
   */
  consumed(bytes: number): void
}

/** The connection as seen by a stream. */
export interface StreamConnection {
  /** The connection-level send window. */
  sendWindowBytes: number
  /** The largest frame that the client accepts. */
  readonly maxFrameBytes: number
  /** Whether DATA frames should wait, because the client reads more slowly than we send. */
  readonly isCongested: boolean
  writeHeaders(
    stream: ServerStream,
    fields: PreparedHeaders | readonly OutgoingField[],
    endStream: boolean,
  ): void
  writeData(stream: ServerStream, prefix: Buffer, body: Buffer, end: boolean): void
  /**
   * `bytes` were added to the stream's `pendingBytes`. Resets the stream if too much is pending.
   */
  onPending(stream: ServerStream, bytes: number): void
  /** `bytes` were subtracted from the stream's `pendingBytes`. */
  onPendingSent(stream: ServerStream, bytes: number): void
  onConsumed(stream: ServerStream, bytes: number): void
  /** The response is complete. */
  onLocalEnd(stream: ServerStream): void
  reset(stream: ServerStream, code: number): void
}

const noListener: StreamListener = { onData() {}, onEnd() {}, onReset() {}, onSent() {} }

export class ServerStream implements Http2Stream {
  readonly id: number
  listener: StreamListener = noListener
  /** The stream-level send window. A SETTINGS change can make it negative. */
  sendWindowBytes: number
  /** Request body bytes that the listener has not reported as consumed. */
  unconsumedBytes = 0
  /** Consumed bytes to be returned by the next WINDOW_UPDATE. */
  creditBytes = 0
  /** Whether the request is complete. */
  remoteEnded = false
  #localEnded = false
  #closed = false
  readonly #connection: StreamConnection
  readonly #contentLength: number | undefined
  #receivedBytes = 0
  #pending: PendingBody | undefined
  #isEnding = false
  /** Held until the pending body has been sent. */
  #trailers: PreparedHeaders | readonly OutgoingField[] | undefined

  constructor(
    id: number,
    connection: StreamConnection,
    sendWindowBytes: number,
    contentLength: number | undefined,
  ) {
    this.id = id
    this.#connection = connection
    this.sendWindowBytes = sendWindowBytes
    this.#contentLength = contentLength
  }

  get closed(): boolean {
    return this.#closed || this.#localEnded
  }

  get pendingBytes(): number {
    return this.#pending === undefined ? 0 : this.#pending.bytes
  }

  respond(headers: PreparedHeaders | readonly OutgoingField[], end: boolean): void {
    if (this.closed) return
    this.#connection.writeHeaders(this, headers, end)
    if (end) this.#endLocally()
  }

  send(prefix: Buffer, body: Buffer): void {
    if (this.closed) return
    const length = prefix.length + body.length
    if (length === 0) return
    const connection = this.#connection
    const fits =
      length <= this.sendWindowBytes &&
      length <= connection.sendWindowBytes &&
      length <= connection.maxFrameBytes
    if (fits && this.pendingBytes === 0 && !connection.isCongested) {
      this.#write(prefix, body)
      return
    }
    this.sendParts(prefix, [body])
  }

  sendParts(prefix: Buffer, parts: readonly Buffer[]): void {
    if (this.closed) return
    this.#pending ??= new PendingBody()
    const bytesBefore = this.#pending.bytes
    this.#pending.append(Buffer.from(prefix))
    for (const part of parts) this.#pending.append(part)
    const length = this.#pending.bytes - bytesBefore
    if (length > 0) this.#connection.onPending(this, length)
  }

  end(trailers?: PreparedHeaders | readonly OutgoingField[]): void {
    if (this.closed || this.#isEnding) return
    this.#isEnding = true
    this.#trailers = trailers
    if (this.pendingBytes === 0) this.#writeEnd()
  }

  /**
   * Checks the body length against `content-length`. Call for each chunk.
   * @throws StreamError on a mismatch
   */
  checkLength(bytes: number, isLast: boolean): void {
    const expectedBytes = this.#contentLength
    if (expectedBytes === undefined) return
    this.#receivedBytes += bytes
    const differs = isLast
      ? this.#receivedBytes !== expectedBytes
      : this.#receivedBytes > expectedBytes
    if (!differs) return
    throw new StreamError(this.id, errorCodes.protocolError, 'content-length mismatch')
  }

  reset(code: number): void {
    if (!this.#closed) this.#connection.reset(this, code)
  }

  consumed(bytes: number): void {
    if (bytes > 0 && !this.closed) this.#connection.onConsumed(this, bytes)
  }

  /** Whether there is pending data and the stream's window is open. */
  get canSend(): boolean {
    return this.pendingBytes > 0 && this.sendWindowBytes > 0
  }

  /** Sends one frame of pending data. Requires {@link canSend} and an open connection window. */
  sendPendingFrame(): void {
    const connection = this.#connection
    const pending = this.#pending
    if (pending === undefined) return
    const { sendWindowBytes, maxFrameBytes } = connection
    const bytes = pending.take(Math.min(this.sendWindowBytes, sendWindowBytes, maxFrameBytes))
    connection.onPendingSent(this, bytes.length)
    this.#write(emptyBuffer, bytes)
    if (this.closed || this.pendingBytes > 0) return
    if (this.#isEnding) this.#writeEnd()
  }

  /** @throws StreamError if the window overflows */
  increaseSendWindow(bytes: number): void {
    if (this.sendWindowBytes + bytes > maxWindowBytes) {
      throw new StreamError(this.id, errorCodes.flowControlError, 'flow-control window overflow')
    }
    this.sendWindowBytes += bytes
  }

  /** Closes the stream. If `isReset` is true, notifies the listener. */
  close(isReset: boolean): void {
    if (this.#closed) return
    this.#closed = true
    this.#pending = undefined
    if (isReset) this.listener.onReset()
  }

  #write(prefix: Buffer, body: Buffer): void {
    const length = prefix.length + body.length
    this.sendWindowBytes -= length
    this.#connection.sendWindowBytes -= length
    this.#connection.writeData(this, prefix, body, false)
    this.listener.onSent(length)
  }

  #writeEnd(): void {
    const trailers = this.#trailers
    if (trailers === undefined) this.#connection.writeData(this, emptyBuffer, emptyBuffer, true)
    else this.#connection.writeHeaders(this, trailers, true)
    this.#endLocally()
  }

  #endLocally(): void {
    this.#localEnded = true
    this.#connection.onLocalEnd(this)
  }
}

/** Response data blocked by flow control or the socket. */
class PendingBody {
  #parts: Buffer[] = []
  /** Offset into the first part. */
  #takenBytes = 0
  #bytes = 0

  get bytes(): number {
    return this.#bytes
  }

  append(part: Buffer): void {
    if (part.length === 0) return
    this.#parts.push(part)
    this.#bytes += part.length
  }

  /** Removes and returns up to `maxBytes`. Copies only if the result spans several parts. */
  take(maxBytes: number): Buffer {
    const slices: Buffer[] = []
    let bytesLeft = maxBytes
    let usedParts = 0
    for (const part of this.#parts) {
      if (bytesLeft === 0) break
      const slice = part.subarray(this.#takenBytes, this.#takenBytes + bytesLeft)
      slices.push(slice)
      bytesLeft -= slice.length
      this.#takenBytes += slice.length
      if (this.#takenBytes < part.length) break
      this.#takenBytes = 0
      usedParts++
    }
    if (usedParts > 0) this.#parts.splice(0, usedParts)
    const [only] = slices
    const bytes = slices.length === 1 && only !== undefined ? only : Buffer.concat(slices)
    this.#bytes -= bytes.length
    return bytes
  }
}
