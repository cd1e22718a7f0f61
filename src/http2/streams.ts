import type { FrameWriter, WriteBuffer } from './frame-writer.js'
import { HeaderEncoder, type PreparedHeaders } from './headers.js'
import type { OutgoingField } from './hpack/encoder.js'
import {
  ConnectionError,
  defaultWindowBytes,
  errorCodes,
  maxWindowBytes,
  type OwnSettings,
  type PeerSettings,
  StreamError,
} from './protocol.js'
import type { ServerStream, StreamConnection } from './stream.js'

export interface StreamsOptions {
  readonly writeBuffer: WriteBuffer
  readonly writer: FrameWriter
  readonly peerSettings: PeerSettings
  readonly settings: OwnSettings
  /** Called each time the last open stream has closed. */
  readonly onIdle: () => void
  /** Hears of errors that listeners throw when they hear that the connection is lost. */
  readonly onInternalError: (error: unknown) => void
}

/** The limit for the bodies of a connection's requests that have come in and are not consumed. */
const maxUnconsumedBytes = 64 * 1024 * 1024

/** With more pending bodies of responses than this, the client may not begin further requests. */
const backlogBytes = 64 * 1024 * 1024

/** The limit for them. It is higher, because requests that have begun before are still answered. */
const maxPendingBytes = 256 * 1024 * 1024

/** What a stream with a pending body costs beside the body, roughly. */
const pendingStreamBytes = 2048

/** The streams of a connection: how they begin and end, and flow control for what they send and receive. */
export class Streams implements StreamConnection {
  sendWindowBytes = defaultWindowBytes
  readonly table = new StreamTable()
  readonly #options: StreamsOptions
  readonly #headerEncoder = new HeaderEncoder()
  readonly #sendQueue: SendQueue
  #unconsumedBytes = 0
  #pendingBytes = 0
  #allowsHalfClosed = true

  constructor(options: StreamsOptions) {
    this.#options = options
    this.#sendQueue = new SendQueue(this)
  }

  get maxFrameBytes(): number {
    return this.#options.peerSettings.maxFrameBytes
  }

  get isCongested(): boolean {
    return this.#options.writeBuffer.isCongested
  }

  /** Whether the client may not begin further requests for now. */
  get isFull(): boolean {
    return this.table.size >= this.#options.settings.maxConcurrentStreams || this.hasBacklog
  }

  /** Whether the client has to take responses before it may begin further requests. */
  get hasBacklog(): boolean {
    return this.#pendingBytes > backlogBytes
  }

  /** Sends pending bodies as far as flow control and the socket allow. */
  sendPending(): void {
    this.#sendQueue.run()
  }

  /**
   * The client takes more: on one stream, which may be over, or on all of them together if `streamId` is 0.
   * @throws ConnectionError, StreamError when the window becomes larger than the protocol allows
   */
  increaseSendWindow(streamId: number, bytes: number): void {
    if (streamId === 0) {
      if (this.sendWindowBytes + bytes > maxWindowBytes) {
        throw new ConnectionError(errorCodes.flowControlError, 'flow-control window overflow')
      }
      this.sendWindowBytes += bytes
    } else {
      const stream = this.table.get(streamId)
      if (stream === undefined) return
      stream.increaseSendWindow(bytes)
      this.#sendQueue.add(stream)
    }
    this.#sendQueue.run()
  }

  /** The client's settings have changed. Its INITIAL_WINDOW_SIZE applies to streams that are open, too. */
  onPeerSettings(windowChangeBytes: number): void {
    for (const stream of this.table.all()) {
      if (stream.sendWindowBytes + windowChangeBytes > maxWindowBytes) {
        throw new ConnectionError(errorCodes.flowControlError, 'flow-control window overflow')
      }
      stream.sendWindowBytes += windowChangeBytes
      this.#sendQueue.add(stream)
    }
    const { minHeaderTableBytes, headerTableBytes } = this.#options.peerSettings
    this.#headerEncoder.setPeerTableBytes(minHeaderTableBytes)
    this.#headerEncoder.setPeerTableBytes(headerTableBytes)
    this.#sendQueue.run()
  }

  /**
   * Counts a part of a request's body that has come in.
   * @throws StreamError when the client has sent more than it may
   */
  countReceived(stream: ServerStream, bytes: number): void {
    stream.unconsumedBytes += bytes
    this.#unconsumedBytes += bytes
    const usedWindowBytes = stream.unconsumedBytes + stream.creditBytes
    if (usedWindowBytes > this.#options.settings.initialWindowBytes) {
      throw new StreamError(stream.id, errorCodes.flowControlError, 'flow-control window exceeded')
    }
    if (this.#unconsumedBytes > maxUnconsumedBytes) {
      throw new StreamError(stream.id, errorCodes.enhanceYourCalm, 'too many unfinished requests')
    }
  }

  /** The request of a stream is complete. */
  onRemoteEnd(stream: ServerStream): void {
    stream.remoteEnded = true
    if (stream.closed) this.#close(stream, false)
    else stream.listener.onEnd()
  }

  /** The request of a stream is complete with this last part of its body. */
  onLastData(stream: ServerStream, bytes: Buffer, start: number, end: number): void {
    // Comes first, because the listener may answer at once, which then closes the stream.
    stream.remoteEnded = true
    if (start < end) stream.listener.onData(bytes, start, end)
    if (!stream.closed) stream.listener.onEnd()
  }

  onRemoteReset(stream: ServerStream): void {
    this.#close(stream, !stream.closed)
  }

  /** Resets the stream of an error. It may be over already. */
  resetForError({ streamId, code }: StreamError): void {
    this.#options.writer.resetStream(streamId, code)
    this.table.rememberReset(streamId)
    const stream = this.table.get(streamId)
    if (stream !== undefined) this.#close(stream, !stream.closed)
  }

  /** The connection is lost. */
  closeAll(): void {
    for (const stream of this.table.all()) {
      try {
        this.#close(stream, !stream.closed)
      } catch (thrown) {
        this.#options.onInternalError(thrown)
      }
    }
  }

  /** Resets the streams whose response is complete and whose request is not, now and from now on. */
  resetHalfClosed(): void {
    this.#allowsHalfClosed = false
    for (const stream of this.table.halfClosed()) this.reset(stream, errorCodes.noError)
  }

  writeHeaders(
    stream: ServerStream,
    fields: PreparedHeaders | readonly OutgoingField[],
    endStream: boolean,
  ): void {
    const block = this.#headerEncoder.encode(fields)
    this.#options.writer.headers(stream.id, block, endStream, this.maxFrameBytes)
  }

  writeData(stream: ServerStream, prefix: Buffer, body: Buffer): void {
    this.#options.writer.data(stream.id, prefix, body)
  }

  onPending(stream: ServerStream, bytes: number): void {
    const isFirst = stream.pendingBytes === bytes
    this.#pendingBytes += isFirst ? bytes + pendingStreamBytes : bytes
    if (this.#pendingBytes > maxPendingBytes) {
      const message = 'too many unread responses'
      this.resetForError(new StreamError(stream.id, errorCodes.enhanceYourCalm, message))
      return
    }
    this.#sendQueue.add(stream)
    this.#sendQueue.run()
  }

  onPendingSent(stream: ServerStream, bytes: number): void {
    const isLast = stream.pendingBytes === 0
    this.#pendingBytes -= isLast ? bytes + pendingStreamBytes : bytes
  }

  onConsumed(stream: ServerStream, bytes: number): void {
    stream.unconsumedBytes -= bytes
    this.#unconsumedBytes -= bytes
    if (stream.remoteEnded) return
    stream.creditBytes += bytes
    if (stream.creditBytes * 2 < this.#options.settings.initialWindowBytes) return
    this.#options.writer.windowUpdate(stream.id, stream.creditBytes)
    stream.creditBytes = 0
  }

  onLocalEnd(stream: ServerStream): void {
    if (stream.remoteEnded) {
      this.#close(stream, false)
      return
    }
    if (!this.#allowsHalfClosed) {
      this.reset(stream, errorCodes.noError)
      return
    }
    this.#dropUnconsumed(stream)
    const excess = this.table.addHalfClosed(stream)
    if (excess !== undefined) this.reset(excess, errorCodes.noError)
  }

  reset(stream: ServerStream, code: number): void {
    this.#options.writer.resetStream(stream.id, code)
    this.table.rememberReset(stream.id)
    this.#close(stream, false)
  }

  #close(stream: ServerStream, isReset: boolean): void {
    this.table.remove(stream)
    this.#sendQueue.remove(stream)
    this.#dropUnconsumed(stream)
    if (stream.pendingBytes > 0) this.#pendingBytes -= stream.pendingBytes + pendingStreamBytes
    stream.close(isReset)
    if (this.table.size === 0) this.#options.onIdle()
  }

  /** Nobody will consume what has come in on the stream. */
  #dropUnconsumed(stream: ServerStream): void {
    this.#unconsumedBytes -= stream.unconsumedBytes
    stream.unconsumedBytes = 0
  }
}

/**
 * The streams whose pending bodies can be sent. They take turns, one frame each. Streams whose own window is closed are
 * not in the queue, so that they cost nothing however many there are.
 */
class SendQueue {
  readonly #connection: StreamConnection
  readonly #streams = new Set<ServerStream>()
  #isRunning = false

  constructor(connection: StreamConnection) {
    this.#connection = connection
  }

  /** Adds the stream if it can send something. */
  add(stream: ServerStream): void {
    if (stream.canSend) this.#streams.add(stream)
  }

  remove(stream: ServerStream): void {
    if (this.#streams.size > 0) this.#streams.delete(stream)
  }

  /** Sends as much as the connection's window and the socket take. */
  run(): void {
    if (this.#isRunning || this.#streams.size === 0) return
    this.#isRunning = true
    try {
      for (const stream of this.#streams) {
        if (this.#connection.isCongested || this.#connection.sendWindowBytes <= 0) break
        this.#streams.delete(stream)
        stream.sendPendingFrame()
        this.add(stream)
      }
    } finally {
      this.#isRunning = false
    }
  }
}

/** How many streams a client may leave open after their response. Beyond that, the oldest one is reset. */
const maxHalfClosed = 100

/** For how many streams that we have reset frames of the client are ignored, which it may have sent before it knew. */
const maxRememberedResets = 10_000

/** The largest size of the array of streams. A power of two. */
const maxSlots = 1024

/** The open streams of a connection, and which streams were reset. */
export class StreamTable {
  /**
   * A hash table whose hash is the stream id. It is cheaper than a Map for streams that come and go with every call. It
   * has at least twice as many slots as there are streams, up to `maxSlots`.
   */
  #slots: (ServerStream | undefined)[] = [undefined, undefined]
  /** Streams whose slot a later stream has taken. */
  readonly #displaced = new Map<number, ServerStream>()
  #size = 0
  /** Streams whose response is complete and whose request is not: "half-closed (local)" in RFC 9113, 5.1. */
  readonly #halfClosed = new Set<ServerStream>()
  readonly #resetIds = new Set<number>()
  /** The highest id that the client has used. */
  lastId = 0

  get size(): number {
    return this.#size
  }

  get(id: number): ServerStream | undefined {
    const stream = this.#slots[this.#slotOf(id)]
    if (stream !== undefined && stream.id === id) return stream
    return this.#displaced.size === 0 ? undefined : this.#displaced.get(id)
  }

  /** Only for a stream whose id is not in the table. */
  add(stream: ServerStream): void {
    this.#size++
    if (this.#size * 2 > this.#slots.length && this.#slots.length < maxSlots) this.#grow()
    const slot = this.#slotOf(stream.id)
    const earlier = this.#slots[slot]
    if (earlier !== undefined) this.#displaced.set(earlier.id, earlier)
    this.#slots[slot] = stream
  }

  remove(stream: ServerStream): void {
    const slot = this.#slotOf(stream.id)
    if (this.#slots[slot] === stream) {
      this.#slots[slot] = undefined
      this.#size--
    } else if (this.#displaced.delete(stream.id)) {
      this.#size--
    }
    if (this.#halfClosed.size > 0) this.#halfClosed.delete(stream)
  }

  /** Answers the oldest half-closed stream when there are too many. */
  addHalfClosed(stream: ServerStream): ServerStream | undefined {
    this.#halfClosed.add(stream)
    if (this.#halfClosed.size <= maxHalfClosed) return undefined
    const [oldest] = this.#halfClosed
    return oldest
  }

  halfClosed(): ServerStream[] {
    return [...this.#halfClosed]
  }

  rememberReset(id: number): void {
    this.#resetIds.add(id)
    if (this.#resetIds.size <= maxRememberedResets) return
    const [oldest] = this.#resetIds
    if (oldest !== undefined) this.#resetIds.delete(oldest)
  }

  wasReset(id: number): boolean {
    return this.#resetIds.has(id)
  }

  all(): ServerStream[] {
    const inSlots = this.#slots.filter((stream) => stream !== undefined)
    return [...this.#displaced.values(), ...inSlots]
  }

  /** The ids of a client's streams are odd, so that their lowest bit says nothing. */
  #slotOf(id: number): number {
    return (id >>> 1) & (this.#slots.length - 1)
  }

  #grow(): void {
    const slots = this.#slots
    this.#slots = new Array<ServerStream | undefined>(slots.length * 2).fill(undefined)
    for (const stream of slots) {
      if (stream !== undefined) this.#slots[this.#slotOf(stream.id)] = stream
    }
  }
}
