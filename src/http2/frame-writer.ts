import type { Socket } from 'node:net'
import { emptyBuffer } from '../base/bytes.js'
import { setImmediate } from '../base/timers.js'
import { flags, frameHeaderBytes, frameTypes } from './protocol.js'

/** Of the debug data in GOAWAY. */
const maxReasonBytes = 256

/** Writes frames into a connection's write buffer. */
export class FrameWriter {
  readonly #buffer: WriteBuffer

  constructor(buffer: WriteBuffer) {
    this.#buffer = buffer
  }

  /** One DATA frame, whose payload is `prefix` and `body` together. */
  data(streamId: number, prefix: Buffer, body: Buffer): void {
    const out = this.#buffer
    const at = out.reserve(frameHeaderBytes + prefix.length)
    writeHeader(out.buffer, at, prefix.length + body.length, frameTypes.data, 0, streamId)
    if (prefix.length > 0) out.buffer.set(prefix, at + frameHeaderBytes)
    out.append(body)
  }

  /** A header block: one HEADERS frame, and CONTINUATION frames where it is longer than a frame. */
  headers(streamId: number, block: Buffer, endStream: boolean, maxFrameBytes: number): void {
    const endFlag = endStream ? flags.endStream : 0
    if (block.length <= maxFrameBytes) {
      this.#frame(frameTypes.headers, endFlag | flags.endHeaders, streamId, block)
      return
    }
    this.#frame(frameTypes.headers, endFlag, streamId, block.subarray(0, maxFrameBytes))
    for (let at = maxFrameBytes; at < block.length; at += maxFrameBytes) {
      const last = at + maxFrameBytes >= block.length ? flags.endHeaders : 0
      const fragment = block.subarray(at, at + maxFrameBytes)
      this.#frame(frameTypes.continuation, last, streamId, fragment)
    }
  }

  resetStream(streamId: number, code: number): void {
    this.#uint32Frame(frameTypes.resetStream, streamId, code)
  }

  windowUpdate(streamId: number, bytes: number): void {
    this.#uint32Frame(frameTypes.windowUpdate, streamId, bytes)
  }

  settings(payload: Buffer): void {
    this.#frame(frameTypes.settings, 0, 0, payload)
  }

  acknowledgeSettings(): void {
    this.#frame(frameTypes.settings, flags.acknowledge, 0, emptyBuffer)
  }

  ping(payload: Buffer, acknowledge: boolean): void {
    this.#frame(frameTypes.ping, acknowledge ? flags.acknowledge : 0, 0, payload)
  }

  goAway(lastStreamId: number, code: number, reason: string): void {
    const text = Buffer.from(reason).subarray(0, maxReasonBytes)
    const payload = Buffer.alloc(8 + text.length)
    payload.writeUInt32BE(lastStreamId, 0)
    payload.writeUInt32BE(code, 4)
    text.copy(payload, 8)
    this.#frame(frameTypes.goAway, 0, 0, payload)
  }

  #uint32Frame(type: number, streamId: number, value: number): void {
    const out = this.#buffer
    const at = out.reserve(frameHeaderBytes + 4)
    writeHeader(out.buffer, at, 4, type, 0, streamId)
    out.buffer.writeUInt32BE(value, at + frameHeaderBytes)
  }

  #frame(type: number, frameFlags: number, streamId: number, payload: Buffer): void {
    const out = this.#buffer
    const at = out.reserve(frameHeaderBytes)
    writeHeader(out.buffer, at, payload.length, type, frameFlags, streamId)
    if (payload.length > 0) out.append(payload)
  }
}

function writeHeader(
  buffer: Buffer,
  at: number,
  length: number,
  type: number,
  frameFlags: number,
  streamId: number,
): void {
  buffer[at] = length >>> 16
  buffer[at + 1] = length >>> 8
  buffer[at + 2] = length
  buffer[at + 3] = type
  buffer[at + 4] = frameFlags
  buffer[at + 5] = streamId >>> 24
  buffer[at + 6] = streamId >>> 16
  buffer[at + 7] = streamId >>> 8
  buffer[at + 8] = streamId
}

/** The size of the buffer for small writes at first, and the size up to which it doubles. */
const minBufferBytes = 4 * 1024
const maxBufferBytes = 32 * 1024

/** Longer pieces are handed to the socket as they are, and not copied. */
const maxCopiedBytes = 4 * 1024

/** With so many unsent bytes, no more DATA frames should be written. Headers and control frames still are. */
const highWaterMarkBytes = 1024 * 1024

/**
 * With so many unsent bytes, the connection is closed. The longest DATA frame that a peer can ask for has half of them:
 * the rest are headers and control frames for a peer that does not read.
 */
const maxUnsentBytes = 32 * 1024 * 1024

/** Collects what a connection sends, and writes it to the socket once in each turn of the event loop. */
export class WriteBuffer {
  readonly #socket: Socket
  readonly #scheduler: FlushScheduler
  readonly #onDrain: () => void
  /** What the next flush writes, but for the bytes of the buffer from `#chunkStart` to `#chunkEnd`. */
  #chunks: Buffer[] = []
  #chunkBytes = 0
  #buffer: Buffer = Buffer.allocUnsafeSlow(minBufferBytes)
  #chunkStart = 0
  #chunkEnd = 0
  #isScheduled = false
  #writtenBytes = 0

  /** `onDrain` is called after each flush, and when the socket has sent all that was written to it. */
  constructor(socket: Socket, scheduler: FlushScheduler, onDrain: () => void) {
    this.#socket = socket
    this.#scheduler = scheduler
    this.#onDrain = onDrain
    socket.on('drain', onDrain)
  }

  /** Bytes that the operating system has not taken yet. */
  get unsentBytes(): number {
    return this.#chunkBytes + this.#chunkEnd - this.#chunkStart + this.#socket.writableLength
  }

  /** Bytes that the operating system has taken since the connection began. */
  get sentBytes(): number {
    return this.#writtenBytes - this.#socket.writableLength
  }

  /** Whether DATA frames should wait, because the peer reads more slowly than we send. */
  get isCongested(): boolean {
    return this.unsentBytes >= highWaterMarkBytes
  }

  /** Whether the connection has to be closed, because the peer does not read at all. */
  get isOverLimit(): boolean {
    return this.unsentBytes >= maxUnsentBytes
  }

  /** The buffer in which {@link reserve} has made room last. */
  get buffer(): Buffer {
    return this.#buffer
  }

  /** Makes room for `length` bytes, at most 16 KiB, and answers where. The caller fills all of it at once. */
  reserve(length: number): number {
    if (this.#chunkEnd + length > this.#buffer.length) this.#replaceBuffer(length)
    if (!this.#isScheduled) this.#schedule()
    const start = this.#chunkEnd
    this.#chunkEnd += length
    return start
  }

  /** `bytes` must not be changed any more. */
  append(bytes: Buffer): void {
    const { length } = bytes
    if (length <= maxCopiedBytes) {
      const start = this.reserve(length)
      this.#buffer.set(bytes, start)
      return
    }
    this.#finishChunk()
    if (!this.#isScheduled) this.#schedule()
    this.#chunks.push(bytes)
    this.#chunkBytes += length
  }

  flush(): void {
    this.#isScheduled = false
    this.#finishChunk()
    const chunks = this.#chunks
    const [first] = chunks
    if (first === undefined) return
    this.#writtenBytes += this.#chunkBytes
    this.#chunks = []
    this.#chunkBytes = 0
    const socket = this.#socket
    if (!socket.writable) return
    if (chunks.length === 1) {
      socket.write(first)
    } else {
      socket.cork()
      for (const chunk of chunks) socket.write(chunk)
      socket.uncork()
    }
    // The operating system has taken everything, so that nobody reads the buffer any more.
    if (socket.writableLength === 0) this.#rewind()
    this.#onDrain()
  }

  #schedule(): void {
    this.#isScheduled = true
    this.#scheduler.add(this)
  }

  #finishChunk(): void {
    if (this.#chunkEnd === this.#chunkStart) return
    const chunk = this.#buffer.subarray(this.#chunkStart, this.#chunkEnd)
    this.#chunks.push(chunk)
    this.#chunkBytes += chunk.length
    this.#chunkStart = this.#chunkEnd
  }

  #rewind(): void {
    this.#chunkStart = 0
    this.#chunkEnd = 0
  }

  #replaceBuffer(length: number): void {
    this.#finishChunk()
    const doubledBytes = Math.min(this.#buffer.length * 2, maxBufferBytes)
    this.#buffer = Buffer.allocUnsafeSlow(Math.max(doubledBytes, length))
    this.#rewind()
  }
}

/**
 * Flushes the write buffers of a server's connections at the end of each turn of the event loop. All connections share
 * one, so that a turn costs one callback however many of them have sent something.
 */
export class FlushScheduler {
  #scheduled: WriteBuffer[] = []

  /** Flushes `buffer` at the end of this turn. To be called once in a turn. */
  add(buffer: WriteBuffer): void {
    if (this.#scheduled.push(buffer) === 1) setImmediate(this.#flush)
  }

  readonly #flush = (): void => {
    const buffers = this.#scheduled
    this.#scheduled = []
    for (const buffer of buffers) buffer.flush()
  }
}
