import type { FrameListener } from './frame-parser.js'
import { type FrameWriter, isBdpPing } from './frame-writer.js'
import { findHeaderError, HeaderDecoder, type RequestHeaders } from './headers.js'
import {
  ConnectionError,
  errorCodes,
  type PeerSettings,
  protocolError,
  StreamError,
} from './protocol.js'
import type { ReceiveWindow } from './receive-windows.js'
import { ServerStream } from './stream.js'
import type { Streams } from './streams.js'

export interface FrameHandlerOptions {
  readonly streams: Streams
  readonly window: ReceiveWindow
  readonly writer: FrameWriter
  readonly peerSettings: PeerSettings
  readonly maxHeaderListBytes: number
  readonly onStream: (stream: ServerStream, headers: RequestHeaders) => void
  /** Called after a ping's acknowledgement has been queued. May throw a ConnectionError. */
  readonly onPing: () => void
  /** The client will open no more streams. */
  readonly onGoAway: () => void
  /** Whether we have sent GOAWAY. */
  readonly isDraining: () => boolean
}

/** Applies or rejects a client's frames (RFC 9113, sections 5 and 6). */
export class FrameHandler implements FrameListener {
  readonly #options: FrameHandlerOptions
  readonly #streams: Streams
  readonly #headerDecoder: HeaderDecoder

  constructor(options: FrameHandlerOptions) {
    this.#options = options
    this.#streams = options.streams
    this.#headerDecoder = new HeaderDecoder(options.maxHeaderListBytes)
  }

  headers(streamId: number, endStream: boolean, bytes: Buffer, start: number, end: number): void {
    const { table } = this.#streams
    const openStream = table.get(streamId)
    if (openStream !== undefined) {
      this.#trailers(openStream, endStream, bytes.subarray(start, end))
      return
    }
    // Decode the block even if the request is rejected, because later blocks depend on the dynamic
    // table.
    const request = this.#headerDecoder.decodeRequest(bytes, start, end)
    if (streamId % 2 === 0) throw protocolError(`invalid client stream ID ${streamId}`)
    if (streamId <= table.lastId) {
      if (table.wasReset(streamId)) return
      throw new ConnectionError(errorCodes.streamClosed, `HEADERS on closed stream ${streamId}`)
    }
    if (this.#options.isDraining()) return
    table.lastId = streamId
    if (typeof request === 'string') {
      throw new StreamError(streamId, errorCodes.protocolError, request)
    }
    if (this.#streams.isFull) {
      throw new StreamError(streamId, errorCodes.refusedStream, 'too many open streams')
    }
    this.#beginStream(streamId, request, endStream)
  }

  data(
    streamId: number,
    endStream: boolean,
    bytes: Buffer,
    start: number,
    end: number,
    flowBytes: number,
  ): void {
    this.#options.window.onData(flowBytes)
    const stream = this.#streams.table.get(streamId)
    if (stream === undefined) {
      this.#checkNotIdle(streamId, 'DATA')
      if (this.#streams.table.wasReset(streamId) || this.#options.isDraining()) return
      throw new StreamError(streamId, errorCodes.streamClosed, 'DATA on a closed stream')
    }
    if (stream.remoteEnded) {
      throw new StreamError(streamId, errorCodes.streamClosed, 'DATA after END_STREAM')
    }
    if (stream.closed) {
      // The response is complete, so the rest of the request is not needed.
      if (endStream) this.#streams.onRemoteEnd(stream)
      else this.#streams.reset(stream, errorCodes.noError)
      return
    }
    this.#streams.countReceived(stream, flowBytes)
    const paddingBytes = flowBytes - (end - start)
    stream.consumed(paddingBytes)
    stream.checkLength(end - start, endStream)
    if (endStream) this.#streams.onLastData(stream, bytes, start, end)
    else if (start < end) stream.listener.onData(bytes, start, end)
  }

  resetStream(streamId: number): void {
    this.#checkNotIdle(streamId, 'RST_STREAM')
    const stream = this.#streams.table.get(streamId)
    if (stream !== undefined) this.#streams.onRemoteReset(stream)
  }

  settings(bytes: Buffer, start: number, end: number): void {
    const { peerSettings, writer } = this.#options
    const windowBytesBefore = peerSettings.initialWindowBytes
    peerSettings.apply(bytes, start, end)
    writer.acknowledgeSettings()
    this.#streams.onPeerSettings(peerSettings.initialWindowBytes - windowBytesBefore)
  }

  ping(payload: Buffer): void {
    const { writer } = this.#options
    // A client whose window limits a transfer needs the acknowledgement to enlarge that window.
    if (isBdpPing(payload) && !this.#streams.hasPendingBodies) writer.acknowledgeBdpPingLater()
    else writer.ping(payload, true)
    this.#options.onPing()
  }

  goAway(): void {
    this.#options.onGoAway()
  }

  windowUpdate(streamId: number, bytes: number): void {
    if (streamId !== 0) this.#checkNotIdle(streamId, 'WINDOW_UPDATE')
    this.#streams.increaseSendWindow(streamId, bytes)
  }

  /** RST_STREAM is not allowed on an idle stream, so an error on one closes the connection. */
  streamError(error: StreamError): void {
    if (!this.#isIdle(error.streamId)) this.#streams.resetForError(error)
    else if (!this.#options.isDraining()) throw new ConnectionError(error.code, error.message)
  }

  #beginStream(streamId: number, request: RequestHeaders, endStream: boolean): void {
    const windowBytes = this.#options.peerSettings.initialWindowBytes
    const stream = new ServerStream(streamId, this.#streams, windowBytes, request.contentLength)
    this.#streams.table.add(stream)
    if (endStream) stream.checkLength(0, true)
    this.#options.onStream(stream, request)
    if (endStream) this.#streams.onRemoteEnd(stream)
  }

  #trailers(stream: ServerStream, endStream: boolean, block: Buffer): void {
    const { fields, tooLarge } = this.#headerDecoder.decode(block)
    if (stream.remoteEnded) {
      throw new StreamError(stream.id, errorCodes.streamClosed, 'HEADERS after END_STREAM')
    }
    if (tooLarge || !endStream || findHeaderError(fields) !== undefined) {
      throw new StreamError(stream.id, errorCodes.protocolError, 'malformed trailers')
    }
    stream.checkLength(0, true)
    this.#streams.onRemoteEnd(stream)
  }

  #checkNotIdle(streamId: number, frame: string): void {
    if (!this.#isIdle(streamId)) return
    // While draining, the client may have opened streams that we ignored.
    const isOfClient = streamId % 2 === 1
    if (isOfClient && this.#options.isDraining()) return
    throw protocolError(`${frame} on idle stream ${streamId}`)
  }

  /**
   * Whether the stream has not been opened. Even IDs belong to the server, which never opens
   * streams.
   */
  #isIdle(streamId: number): boolean {
    return streamId > this.#streams.table.lastId || streamId % 2 === 0
  }
}
