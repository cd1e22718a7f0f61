import { emptyBuffer } from '../base/bytes.js'
import type { PreparedHeaders } from './headers.js'
import type { OutgoingField } from './hpack/encoder.js'
import { errorCodes, maxWindowBytes, StreamError } from './protocol.js'

/**
 * Hears what comes in on a stream, and how the response goes out. An error that it throws is a mistake of this program,
 * and ends the connection.
 */
export interface StreamListener {
  /**
   * A part of the request's body: `bytes` from `start` to `end`. `bytes` is never written to again, but may be much
   * longer than the part, so copy what is kept for long. The part counts against the client's window until
   * {@link Http2Stream.consumed} is called for it.
   */
  onData(bytes: Buffer, start: number, end: number): void
  /** The request is complete. Not called after the end of the response. */
  onEnd(): void
  /** The client has reset the stream, or the connection is lost. Nothing can be sent any more. */
  onReset(): void
  /** So many bytes of the response's body have gone into the connection's write buffer. */
  onSent(bytes: number): void
}

/** One request and its response. After its end or a reset, what is sent on it is dropped without an error. */
export interface Http2Stream {
  /** Odd, and higher than those of earlier streams of the connection. */
  readonly id: number
  /** To be set when the stream begins, before the event loop goes on. */
  listener: StreamListener
  /** Whether nothing can be sent any more: the response has ended, or the stream was reset. */
  readonly closed: boolean
  /** Bytes of the response's body that wait for flow control or for the socket. */
  readonly pendingBytes: number
  /** Sends the headers of the response. `end`: they are the whole response. */
  respond(headers: PreparedHeaders | readonly OutgoingField[], end: boolean): void
  /**
   * Sends `prefix` and `body` as a part of the response's body, in one DATA frame if possible. `prefix` is copied,
   * `body` must not be changed any more. What cannot be sent yet is kept without a limit of the stream's own, so who
   * sends much should wait for {@link StreamListener.onSent}.
   */
  send(prefix: Buffer, body: Buffer): void
  /** The same for a body in parts. They are joined into as few frames as possible. */
  sendParts(prefix: Buffer, parts: readonly Buffer[]): void
  /** Ends the response with trailers, after all of its body. */
  end(trailers: PreparedHeaders | readonly OutgoingField[]): void
  /** Resets the stream with one of {@link errorCodes}. */
  reset(code: number): void
  /** Reports that `bytes` of the request's body have been processed. The client may send as many more. */
  consumed(bytes: number): void
}

/** What a stream needs of its connection. */
export interface StreamConnection {
  /** How many bytes the client takes on all streams together. */
  sendWindowBytes: number
  /** The longest frame that the client accepts. */
  readonly maxFrameBytes: number
  /** Whether DATA frames should wait, because the client reads more slowly than we send. */
  readonly isCongested: boolean
  writeHeaders(
    stream: ServerStream,
    fields: PreparedHeaders | readonly OutgoingField[],
    endStream: boolean,
  ): void
  writeData(stream: ServerStream, prefix: Buffer, body: Buffer): void
  /** `bytes` were added to the stream's `pendingBytes`. This resets the stream if too much is pending. */
  onPending(stream: ServerStream, bytes: number): void
  /** `bytes` were taken off the stream's `pendingBytes`. */
  onPendingSent(stream: ServerStream, bytes: number): void
  onConsumed(stream: ServerStream, bytes: number): void
  /** The response is complete. */
  onLocalEnd(stream: ServerStream): void
  reset(stream: ServerStream, code: number): void
}

const noListener: StreamListener = { onData() {}, onEnd() {}, onReset() {}, onSent() {} }

/** The server's side of a stream. */
export class ServerStream implements Http2Stream {
  readonly id: number
  listener: StreamListener = noListener
  /** How many bytes the client takes on this stream. A change of its settings can make it negative. */
  sendWindowBytes: number
  /** Bytes of the request's body that the listener has not reported as consumed. */
  unconsumedBytes = 0
  /** Consumed bytes that the next WINDOW_UPDATE will give back to the client. */
  creditBytes = 0
  /** Whether the request is complete. */
  remoteEnded = false
  #localEnded = false
  #closed = false
  readonly #connection: StreamConnection
  /** What the request's `content-length` says. */
  readonly #contentLength: number | undefined
  #receivedBytes = 0
  #pending: PendingBody | undefined
  /** They wait for the end of the pending body. */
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

  end(trailers: PreparedHeaders | readonly OutgoingField[]): void {
    if (this.closed || this.#trailers !== undefined) return
    if (this.pendingBytes > 0) this.#trailers = trailers
    else this.#writeTrailers(trailers)
  }

  /**
   * Compares the length of the request's body with its `content-length`. To be called for each part.
   * @throws StreamError when they differ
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

  /** Whether some of the pending body fits into the window of this stream. */
  get canSend(): boolean {
    return this.pendingBytes > 0 && this.sendWindowBytes > 0
  }

  /** Sends one frame of the pending body. Only if the stream {@link canSend}, and the connection's window is open. */
  sendPendingFrame(): void {
    const connection = this.#connection
    const pending = this.#pending
    if (pending === undefined) return
    const { sendWindowBytes, maxFrameBytes } = connection
    const bytes = pending.take(Math.min(this.sendWindowBytes, sendWindowBytes, maxFrameBytes))
    connection.onPendingSent(this, bytes.length)
    this.#write(emptyBuffer, bytes)
    if (this.closed || this.pendingBytes > 0) return
    if (this.#trailers !== undefined) this.#writeTrailers(this.#trailers)
  }

  /** @throws StreamError when the window becomes larger than the protocol allows */
  increaseSendWindow(bytes: number): void {
    if (this.sendWindowBytes + bytes > maxWindowBytes) {
      throw new StreamError(this.id, errorCodes.flowControlError, 'flow-control window overflow')
    }
    this.sendWindowBytes += bytes
  }

  /** The stream is over. `isReset`: the listener has to hear that it did not end by itself. */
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
    this.#connection.writeData(this, prefix, body)
    this.listener.onSent(length)
  }

  #writeTrailers(trailers: PreparedHeaders | readonly OutgoingField[]): void {
    this.#connection.writeHeaders(this, trailers, true)
    this.#endLocally()
  }

  #endLocally(): void {
    this.#localEnded = true
    this.#connection.onLocalEnd(this)
  }
}

/** The part of a response's body that waits for flow control or for the socket. */
class PendingBody {
  #parts: Buffer[] = []
  /** How many bytes of the first part have been taken. */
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

  /** Takes the next bytes, at most `maxBytes`. They are copied only if they are of several parts. */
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
