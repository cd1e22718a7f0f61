import type { Socket } from 'node:net'
import { emptyBuffer } from '../../base/encoding/bytes.js'
import { setImmediate, setTimeout } from '../../base/time/timers.js'
import { flags, frameHeaderBytes, frameTypes } from './protocol.js'

/** Maximum size of the GOAWAY debug data. */
const maxReasonBytes = 256

/** The payload of the pings with which grpc-go estimates the bandwidth-delay product (BDP). */
const bdpPayload = Buffer.from([2, 4, 16, 16, 9, 14, 7, 7])
const bdpAcknowledgement = Buffer.concat([Buffer.alloc(frameHeaderBytes), bdpPayload])
writeHeader(bdpAcknowledgement, 0, bdpPayload.length, frameTypes.ping, flags.acknowledge, 0)

export function isBdpPing(payload: Buffer): boolean {
  return bdpPayload.equals(payload)
}

/** Writes frames into a connection's write buffer. */
export class FrameWriter {
  readonly #buffer: WriteBuffer
  #hasResponded = false

  constructor(buffer: WriteBuffer) {
    this.#buffer = buffer
  }

  /** Whether a HEADERS or DATA frame was written since the last call. */
  takeHasResponded(): boolean {
    const hasResponded = this.#hasResponded
    this.#hasResponded = false
    return hasResponded
  }

  /** Writes one DATA frame containing `prefix` followed by `body`. */
  data(streamId: number, prefix: Buffer, body: Buffer, endStream = false): void {
    this.#hasResponded = true
    const out = this.#buffer
    const at = out.reserve(frameHeaderBytes + prefix.length)
    const endFlag = endStream ? flags.endStream : 0
    writeHeader(out.buffer, at, prefix.length + body.length, frameTypes.data, endFlag, streamId)
    if (prefix.length > 0) out.buffer.set(prefix, at + frameHeaderBytes)
    out.append(body)
  }

  /** Writes a header block as a HEADERS frame, plus CONTINUATION frames if needed. */
  headers(streamId: number, block: Buffer, endStream: boolean, maxFrameBytes: number): void {
    this.#hasResponded = true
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

  /**
   * grpc-go sends a BDP ping whenever it receives data and has no ping outstanding, so prompt
   * acknowledgements would double the socket writes of unary requests. One that follows the next
   * response needs no write of its own, and that response triggers no further ping.
   */
  acknowledgeBdpPingLater(): void {
    this.#buffer.appendLater(bdpAcknowledgement)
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

/** Initial and maximum size of the buffer for small writes. */
const minBufferBytes = 4 * 1024
const maxBufferBytes = 32 * 1024

/** Larger chunks are passed to the socket without copying. */
const maxCopiedBytes = 4 * 1024

/**
 * DATA frames wait once this many bytes are unsent. Headers and control frames are still written.
 */
const highWaterMarkBytes = 256 * 1024

/**
 * The connection is closed once this many bytes are unsent. The largest possible DATA frame
 * accounts for half; the rest is headers and control frames for a peer that is not reading.
 */
const maxUnsentBytes = 32 * 1024 * 1024

/** How long a deferred frame waits for other output to share a socket write with. */
const maxDeferralMs = 20

/** Buffers a connection's output and writes it to the socket once per event loop turn. */
export class WriteBuffer {
  readonly #socket: Socket
  readonly #scheduler: FlushScheduler
  readonly #onDrain: () => void
  /**
   * Chunks for the next flush, excluding the open range `#chunkStart` to `#chunkEnd` of the buffer.
   */
  #chunks: Buffer[] = []
  #chunkBytes = 0
  #buffer: Buffer = Buffer.allocUnsafeSlow(minBufferBytes)
  #chunkStart = 0
  #chunkEnd = 0
  #isScheduled = false
  #deferredFrame: Buffer | undefined
  #writtenBytes = 0

  /** `onDrain` is called after each flush and when the socket drains. */
  constructor(socket: Socket, scheduler: FlushScheduler, onDrain: () => void) {
    this.#socket = socket
    this.#scheduler = scheduler
    this.#onDrain = onDrain
    socket.on('drain', onDrain)
  }

  /** Bytes not yet handed to the kernel. */
  get unsentBytes(): number {
    return this.#chunkBytes + this.#chunkEnd - this.#chunkStart + this.#socket.writableLength
  }

  /** Total bytes handed to the kernel. */
  get sentBytes(): number {
    return this.#writtenBytes - this.#socket.writableLength
  }

  /** Whether DATA frames should wait, because the peer reads more slowly than we send. */
  get isCongested(): boolean {
    return this.unsentBytes >= highWaterMarkBytes
  }

  /** Whether the connection must be closed because the peer is not reading. */
  get isOverLimit(): boolean {
    return this.unsentBytes >= maxUnsentBytes
  }

  /** The buffer that the last {@link reserve} offset refers to. */
  get buffer(): Buffer {
    return this.#buffer
  }

  /**
   * Reserves `length` bytes (at most 16 KiB) and returns their offset. The caller must fill them
   * immediately.
   */
  reserve(length: number): number {
    if (!this.#isScheduled) this.#schedule()
    if (this.#chunkEnd + length > this.#buffer.length) this.#replaceBuffer(length)
    const start = this.#chunkEnd
    this.#chunkEnd += length
    return start
  }

  /** The caller must not modify `bytes` afterwards. */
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

  /** Sends `frame` at the end of the next flush, within {@link maxDeferralMs}. */
  appendLater(frame: Buffer): void {
    if (this.#deferredFrame === undefined) this.#scheduler.addDeferred(this)
    else this.append(this.#deferredFrame)
    this.#deferredFrame = frame
  }

  /** Moves the frame passed to {@link appendLater}, if it is still waiting, into the output. */
  releaseDeferred(): void {
    if (this.#deferredFrame === undefined) return
    this.append(this.#deferredFrame)
    this.#deferredFrame = undefined
  }

  flush(): void {
    this.releaseDeferred()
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
    this.#onDrain()
  }

  #schedule(): void {
    // The buffer can be reused once the socket is done with it. With TLS, that is after the flush.
    if (this.#socket.writableLength === 0) this.#rewind()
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
 * Flushes write buffers at the end of each event loop turn. It is shared by all connections of a
 * server, so a turn costs one callback regardless of how many have written.
 */
export class FlushScheduler {
  #scheduled: WriteBuffer[] = []
  #deferred: WriteBuffer[] = []

  /** Schedules a flush of `buffer`. Call at most once per buffer and event loop turn. */
  add(buffer: WriteBuffer): void {
    if (this.#scheduled.push(buffer) === 1) setImmediate(this.#flush)
  }

  /** Releases the deferred frame of `buffer` within {@link maxDeferralMs}. */
  addDeferred(buffer: WriteBuffer): void {
    if (this.#deferred.push(buffer) === 1) setTimeout(this.#releaseDeferred, maxDeferralMs).unref()
  }

  readonly #releaseDeferred = (): void => {
    for (const buffer of this.#deferred.splice(0)) buffer.releaseDeferred()
  }

  readonly #flush = (): void => {
    const buffers = this.#scheduled
    this.#scheduled = []
    for (const buffer of buffers) buffer.flush()
  }
}
