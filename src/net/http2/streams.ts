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
import { narrowWindowBytes } from './receive-windows.js'
import type { ServerStream, StreamConnection } from './stream.js'

export interface StreamsOptions {
  readonly writeBuffer: WriteBuffer
  readonly writer: FrameWriter
  readonly peerSettings: PeerSettings
  readonly settings: OwnSettings
  /** Whether the host bounds unsent bodies, so that only their streams count towards the limits. */
  readonly hasMemoryBudget?: boolean | undefined
  /** Called with each change of {@link Streams.excessBytes}. */
  readonly onExcess: (bytes: number) => void
  /** Called whenever the number of open streams drops to zero. */
  readonly onIdle: () => void
  /** Receives exceptions that listeners throw while handling a lost connection. */
  readonly onInternalError: (error: unknown) => void
}

/** Per-connection limit on request data that has been received but not consumed. */
const maxUnconsumedBytes = 64 * 1024 * 1024

/** New streams are refused while more response data than this is pending. */
const backlogBytes = 64 * 1024 * 1024

/** Hard limit on pending response data. It is higher because open streams still get responses. */
const maxPendingBytes = 256 * 1024 * 1024

/** Approximate memory overhead of a stream with pending data. */
const pendingStreamBytes = 2048

/** Manages the lifecycle and flow control of a connection's streams. */
export class Streams implements StreamConnection {
  sendWindowBytes = defaultWindowBytes
  /** What the streams hold unconsumed beyond a narrow window each. */
  excessBytes = 0
  readonly table = new StreamTable()
  readonly #options: StreamsOptions
  readonly #headerEncoder = new HeaderEncoder()
  readonly #sendQueue: SendQueue
  #unconsumedBytes = 0
  /** The stream window that was advertised last. */
  #receiveWindowBytes: number
  #pendingBytes = 0
  #allowsHalfClosed = true

  constructor(options: StreamsOptions) {
    this.#options = options
    this.#receiveWindowBytes = options.settings.initialWindowBytes
    this.#sendQueue = new SendQueue(this)
  }

  get maxFrameBytes(): number {
    return this.#options.peerSettings.maxFrameBytes
  }

  get isCongested(): boolean {
    return this.#options.writeBuffer.isCongested
  }

  /** Whether new streams must be refused. */
  get isFull(): boolean {
    return this.table.size >= this.#options.settings.maxConcurrentStreams || this.hasBacklog
  }

  /** Whether the client must read responses before opening more streams. */
  get hasBacklog(): boolean {
    return this.#pendingBytes > backlogBytes
  }

  /** Whether a response body is waiting for flow control or the socket. */
  get hasPendingBodies(): boolean {
    return this.#pendingBytes > 0
  }

  /** Sends pending bodies as far as flow control and the socket allow. */
  sendPending(): void {
    this.#sendQueue.run()
  }

  /**
   * Increases the send window of a stream (which may be closed), or of the connection if `streamId`
   * is 0.
   * @throws ConnectionError or StreamError if the window overflows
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

  /** Applies new client settings. INITIAL_WINDOW_SIZE also affects open streams. */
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
   * Accounts for received request data.
   * @throws StreamError if the client exceeds a limit
   */
  countReceived(stream: ServerStream, bytes: number): void {
    this.#addUnconsumed(stream, bytes)
    const usedWindowBytes = stream.unconsumedBytes + stream.creditBytes
    // A client may not have seen a narrower window yet, so only the widest is enforced.
    if (usedWindowBytes > this.#options.settings.initialWindowBytes) {
      throw new StreamError(stream.id, errorCodes.flowControlError, 'flow-control window exceeded')
    }
    if (this.#unconsumedBytes > maxUnconsumedBytes) {
      throw new StreamError(stream.id, errorCodes.enhanceYourCalm, 'too many unfinished requests')
    }
  }

  /** Handles the end of a request. */
  onRemoteEnd(stream: ServerStream): void {
    stream.remoteEnded = true
    if (stream.closed) this.#close(stream, false)
    else stream.listener.onEnd()
  }

  /** Handles the final chunk of a request body. */
  onLastData(stream: ServerStream, bytes: Buffer, start: number, end: number): void {
    // Set this first, because the listener may respond synchronously and close the stream.
    stream.remoteEnded = true
    if (start < end) stream.listener.onData(bytes, start, end)
    if (!stream.closed) stream.listener.onEnd()
  }

  onRemoteReset(stream: ServerStream): void {
    this.#close(stream, !stream.closed)
  }

  /** Resets the stream that caused the error, even if it is already closed. */
  resetForError({ streamId, code }: StreamError): void {
    this.#options.writer.resetStream(streamId, code)
    this.table.rememberReset(streamId)
    const stream = this.table.get(streamId)
    if (stream !== undefined) this.#close(stream, !stream.closed)
  }

  /** Closes all streams after the connection is lost. */
  closeAll(): void {
    for (const stream of this.table.all()) {
      try {
        this.#close(stream, !stream.closed)
      } catch (thrown) {
        this.#options.onInternalError(thrown)
      }
    }
  }

  /** Resets all current and future streams whose response completes before their request. */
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

  writeData(stream: ServerStream, prefix: Buffer, body: Buffer, end: boolean): void {
    this.#options.writer.data(stream.id, prefix, body, end)
  }

  onPending(stream: ServerStream, bytes: number): void {
    const isFirst = stream.pendingBytes === bytes
    this.#pendingBytes += this.#counted(bytes) + (isFirst ? pendingStreamBytes : 0)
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
    this.#pendingBytes -= this.#counted(bytes) + (isLast ? pendingStreamBytes : 0)
  }

  #counted(bodyBytes: number): number {
    return this.#options.hasMemoryBudget ? 0 : bodyBytes
  }

  onConsumed(stream: ServerStream, bytes: number): void {
    this.#addUnconsumed(stream, -bytes)
    stream.creditBytes += bytes
    this.#sendCredit(stream)
  }

  /** Call after advertising a new stream window. A narrower one makes withheld credit due. */
  setReceiveWindow(bytes: number): void {
    this.#receiveWindowBytes = bytes
    for (const stream of this.table.all()) this.#sendCredit(stream)
  }

  #addUnconsumed(stream: ServerStream, bytes: number): void {
    const before = Math.max(stream.unconsumedBytes, narrowWindowBytes)
    stream.unconsumedBytes += bytes
    this.#unconsumedBytes += bytes
    const change = Math.max(stream.unconsumedBytes, narrowWindowBytes) - before
    if (change === 0) return
    this.excessBytes += change
    this.#options.onExcess(change)
  }

  #sendCredit(stream: ServerStream): void {
    if (stream.remoteEnded || stream.creditBytes * 2 < this.#receiveWindowBytes) return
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
    if (stream.pendingBytes > 0)
      this.#pendingBytes -= this.#counted(stream.pendingBytes) + pendingStreamBytes
    stream.close(isReset)
    if (this.table.size === 0) this.#options.onIdle()
  }

  /** Releases received data that will never be consumed. */
  #dropUnconsumed(stream: ServerStream): void {
    this.#addUnconsumed(stream, -stream.unconsumedBytes)
  }
}

/**
 * Sends pending data round-robin, one frame per stream. Streams with a closed window are not
 * queued, so they cost nothing.
 */
class SendQueue {
  readonly #connection: StreamConnection
  readonly #streams = new Set<ServerStream>()
  #isRunning = false

  constructor(connection: StreamConnection) {
    this.#connection = connection
  }

  /** Queues the stream if it can send. */
  add(stream: ServerStream): void {
    if (stream.canSend) this.#streams.add(stream)
  }

  remove(stream: ServerStream): void {
    if (this.#streams.size > 0) this.#streams.delete(stream)
  }

  /** Sends as much as the connection window and the socket allow. */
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

/**
 * Maximum number of streams left open after their response. When it is exceeded, the oldest is
 * reset.
 */
const maxHalfClosed = 100

/** Number of reset streams to remember, so that frames already in flight can be ignored. */
const maxRememberedResets = 10_000

/** Maximum size of the slot array. Must be a power of two. */
const maxSlots = 1024

/** Tracks a connection's open and recently reset streams. */
export class StreamTable {
  /**
   * A hash table indexed by stream ID, which is cheaper than a Map for short-lived streams. It has
   * at least twice as many slots as streams, up to `maxSlots`.
   */
  #slots: (ServerStream | undefined)[] = [undefined, undefined]
  /** Streams displaced from their slot by a newer stream. */
  readonly #displaced = new Map<number, ServerStream>()
  #size = 0
  /**
   * Streams whose response completed before their request: "half-closed (local)" in RFC 9113, 5.1.
   */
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

  /** The stream's ID must not already be in the table. */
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

  /** Returns the oldest half-closed stream if the limit is exceeded. */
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

  /** Client stream IDs are always odd, so the lowest bit is dropped. */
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
