import { emptyBuffer } from '../../base/encoding/bytes.js'
import {
  ConnectionError,
  clientPreface,
  errorCodes,
  flags,
  frameHeaderBytes,
  frameTypes,
  maxFrameBytes,
  protocolError,
  StreamError,
} from './protocol.js'

/** The first byte of a TLS connection (RFC 8446, section 5.1). */
const tlsHandshakeRecord = 0x16

/** Receives each frame. The payload is `bytes` from `start` to `end`. */
export interface FrameSink {
  frame(
    type: number,
    flags: number,
    streamId: number,
    bytes: Buffer,
    start: number,
    end: number,
  ): void
}

/** Size of the length field at the start of a frame header. */
const lengthBytes = 3

/** Splits incoming bytes into frames. Buffers at most one incomplete frame. */
export class FrameParser {
  readonly #sink: FrameSink
  #incomplete: Buffer = emptyBuffer
  #prefaceReceived = false

  constructor(sink: FrameSink) {
    this.#sink = sink
  }

  /** Whether the client has sent the HTTP/2 preface string. */
  get isHttp2(): boolean {
    return this.#prefaceReceived
  }

  /**
   * @throws ConnectionError on an invalid preface or oversized frame. Errors from the sink
   * propagate.
   */
  push(chunk: Buffer): void {
    const rest = this.#incomplete
    if (rest.length === 0) {
      this.#read(chunk)
      return
    }
    // Copy only enough to complete the pending frame.
    const missing =
      this.#prefaceReceived && rest.length >= lengthBytes ? missingBytes(rest) : chunk.length
    this.#read(Buffer.concat([rest, chunk.subarray(0, missing)]))
    if (missing < chunk.length) this.#read(chunk.subarray(missing))
  }

  #read(bytes: Buffer): void {
    this.#incomplete = emptyBuffer
    const start = this.#prefaceReceived ? 0 : this.#readPreface(bytes)
    const consumed = this.#prefaceReceived ? this.#readFrames(bytes, start) : start
    if (consumed < bytes.length) this.#incomplete = bytes.subarray(consumed)
  }

  #readPreface(bytes: Buffer): number {
    const length = Math.min(bytes.length, clientPreface.length)
    if (bytes.compare(clientPreface, 0, length, 0, length) !== 0) {
      const problem =
        bytes[0] === tlsHandshakeRecord
          ? 'the client sent a TLS handshake to a plaintext port'
          : 'invalid HTTP/2 connection preface'
      throw protocolError(problem)
    }
    if (length < clientPreface.length) return 0
    this.#prefaceReceived = true
    return length
  }

  #readFrames(bytes: Buffer, start: number): number {
    let at = start
    while (bytes.length - at >= frameHeaderBytes) {
      const length = readUInt24(bytes, at)
      if (length > maxFrameBytes) {
        throw new ConnectionError(errorCodes.frameSizeError, `frame too large: ${length} bytes`)
      }
      const payload = at + frameHeaderBytes
      const end = payload + length
      if (end > bytes.length) break
      const type = bytes[at + 3] ?? 0
      const streamId = bytes.readUInt32BE(at + 5) & 0x7fff_ffff
      this.#sink.frame(type, bytes[at + 4] ?? 0, streamId, bytes, payload, end)
      at = end
    }
    return at
  }
}

/** Returns the number of bytes needed to complete the frame. */
function missingBytes(frame: Buffer): number {
  return frameHeaderBytes + readUInt24(frame, 0) - frame.length
}

function readUInt24(bytes: Buffer, at: number): number {
  return ((bytes[at] ?? 0) << 16) | ((bytes[at + 1] ?? 0) << 8) | (bytes[at + 2] ?? 0)
}

/** Receives well-formed frames. */
export interface FrameListener {
  /** A complete header block, including any CONTINUATION frames. */
  headers(streamId: number, endStream: boolean, bytes: Buffer, start: number, end: number): void
  /** `flowBytes` is the flow-controlled size: data plus padding. */
  data(
    streamId: number,
    endStream: boolean,
    bytes: Buffer,
    start: number,
    end: number,
    flowBytes: number,
  ): void
  resetStream(streamId: number): void
  settings(bytes: Buffer, start: number, end: number): void
  ping(payload: Buffer): void
  goAway(): void
  windowUpdate(streamId: number, bytes: number): void
  /** A protocol violation that affects only one stream. */
  streamError(error: StreamError): void
}

/** A header block that is awaiting CONTINUATION frames. */
interface IncompleteBlock {
  readonly streamId: number
  readonly endStream: boolean
  readonly fragments: Buffer[]
  bytes: number
}

const priorityBytes = 5
const dependsOnItself = 'stream depends on itself'

/** Maximum frames per header block, to prevent CONTINUATION floods (CVE-2024-27316). */
const maxBlockFrames = 32

/** Validates frames (RFC 9113, section 6), reassembles header blocks and rate-limits floods. */
export class FrameDecoder implements FrameSink {
  readonly #listener: FrameListener
  readonly #limits: RateLimits
  readonly #maxBlockBytes: number
  #settingsReceived = false
  #block: IncompleteBlock | undefined

  constructor(listener: FrameListener, nowMs: () => number, maxBlockBytes: number) {
    this.#listener = listener
    this.#limits = new RateLimits(nowMs)
    this.#maxBlockBytes = maxBlockBytes
  }

  /** Whether the client has completed the connection preface, which ends with its SETTINGS (RFC 9113, 3.4). */
  get prefaceReceived(): boolean {
    return this.#settingsReceived
  }

  /** @throws ConnectionError if the connection must be closed */
  frame(
    type: number,
    frameFlags: number,
    streamId: number,
    bytes: Buffer,
    start: number,
    end: number,
  ): void {
    if (!this.#settingsReceived && type !== frameTypes.settings) {
      throw protocolError('the first frame is not SETTINGS')
    }
    if (this.#block !== undefined && type !== frameTypes.continuation) {
      throw protocolError('expected a CONTINUATION frame')
    }
    try {
      this.#dispatch(type, frameFlags, streamId, bytes, start, end)
    } catch (thrown) {
      if (!(thrown instanceof StreamError)) throw thrown
      this.#limits.count('reset')
      this.#listener.streamError(thrown)
    }
  }

  #dispatch(
    type: number,
    frameFlags: number,
    streamId: number,
    bytes: Buffer,
    start: number,
    end: number,
  ): void {
    switch (type) {
      case frameTypes.data:
        this.#data(frameFlags, streamId, bytes, start, end)
        break
      case frameTypes.headers:
        this.#headers(frameFlags, streamId, bytes, start, end)
        break
      case frameTypes.priority:
        this.#priority(streamId, bytes, start, end)
        break
      case frameTypes.resetStream:
        expectLength(end - start, 4, 'RST_STREAM')
        expectStream(streamId, 'RST_STREAM')
        this.#limits.count('reset')
        this.#listener.resetStream(streamId)
        break
      case frameTypes.settings:
        this.#settings(frameFlags, streamId, bytes, start, end)
        break
      case frameTypes.pushPromise:
        throw protocolError('PUSH_PROMISE from a client')
      case frameTypes.ping:
        this.#ping(frameFlags, streamId, bytes, start, end)
        break
      case frameTypes.goAway:
        expectNoStream(streamId, 'GOAWAY')
        if (end - start < 8) throw sizeError('GOAWAY', end - start)
        this.#limits.count('empty')
        this.#listener.goAway()
        break
      case frameTypes.windowUpdate:
        expectLength(end - start, 4, 'WINDOW_UPDATE')
        this.#windowUpdate(streamId, bytes.readUInt32BE(start) & 0x7fff_ffff)
        break
      case frameTypes.continuation:
        this.#continuation(frameFlags, streamId, bytes, start, end)
        break
      default:
        this.#limits.count('empty')
    }
  }

  #data(frameFlags: number, streamId: number, bytes: Buffer, start: number, end: number): void {
    expectStream(streamId, 'DATA')
    const endStream = (frameFlags & flags.endStream) !== 0
    const padded = (frameFlags & flags.padded) !== 0
    const bodyStart = padded ? start + 1 : start
    const bodyEnd = padded ? end - paddingBytes(bytes, start, end) : end
    if (bodyStart === bodyEnd && !endStream) this.#limits.count('empty')
    this.#listener.data(streamId, endStream, bytes, bodyStart, bodyEnd, end - start)
  }

  #headers(frameFlags: number, streamId: number, bytes: Buffer, start: number, end: number): void {
    expectStream(streamId, 'HEADERS')
    let from = start
    let to = end
    if ((frameFlags & flags.padded) !== 0) {
      to = end - paddingBytes(bytes, start, end)
      from++
    }
    if ((frameFlags & flags.priority) !== 0) {
      if (from + priorityBytes > to) throw sizeError('HEADERS with priority', end - start)
      if (dependency(bytes, from) === streamId) throw protocolError(dependsOnItself)
      from += priorityBytes
    }
    const endStream = (frameFlags & flags.endStream) !== 0
    if ((frameFlags & flags.endHeaders) !== 0) {
      this.#listener.headers(streamId, endStream, bytes, from, to)
      return
    }
    this.#block = { streamId, endStream, fragments: [bytes.subarray(from, to)], bytes: to - from }
  }

  #continuation(
    frameFlags: number,
    streamId: number,
    bytes: Buffer,
    start: number,
    end: number,
  ): void {
    const block = this.#block
    if (block === undefined || block.streamId !== streamId) {
      throw protocolError('CONTINUATION without HEADERS')
    }
    block.fragments.push(bytes.subarray(start, end))
    block.bytes += end - start
    if (block.bytes > this.#maxBlockBytes || block.fragments.length > maxBlockFrames) {
      throw new ConnectionError(errorCodes.enhanceYourCalm, 'header block too large')
    }
    if ((frameFlags & flags.endHeaders) === 0) return
    this.#block = undefined
    const whole = Buffer.concat(block.fragments)
    this.#listener.headers(streamId, block.endStream, whole, 0, whole.length)
  }

  #priority(streamId: number, bytes: Buffer, start: number, end: number): void {
    expectStream(streamId, 'PRIORITY')
    this.#limits.count('empty')
    if (end - start !== priorityBytes) {
      throw new StreamError(streamId, errorCodes.frameSizeError, 'invalid PRIORITY length')
    }
    if (dependency(bytes, start) === streamId) {
      throw new StreamError(streamId, errorCodes.protocolError, dependsOnItself)
    }
  }

  #settings(frameFlags: number, streamId: number, bytes: Buffer, start: number, end: number): void {
    expectNoStream(streamId, 'SETTINGS')
    if ((frameFlags & flags.acknowledge) !== 0) {
      if (!this.#settingsReceived) throw protocolError('the first SETTINGS frame is an ACK')
      expectLength(end - start, 0, 'SETTINGS ACK')
      this.#limits.count('empty')
      return
    }
    this.#limits.count('settings')
    this.#settingsReceived = true
    this.#listener.settings(bytes, start, end)
  }

  #ping(frameFlags: number, streamId: number, bytes: Buffer, start: number, end: number): void {
    expectNoStream(streamId, 'PING')
    expectLength(end - start, 8, 'PING')
    const isAck = (frameFlags & flags.acknowledge) !== 0
    this.#limits.count(isAck ? 'empty' : 'ping')
    if (isAck) return
    this.#listener.ping(bytes.subarray(start, end))
  }

  #windowUpdate(streamId: number, bytes: number): void {
    if (bytes > 0) {
      this.#listener.windowUpdate(streamId, bytes)
      return
    }
    if (streamId === 0) throw protocolError('zero WINDOW_UPDATE increment')
    throw new StreamError(streamId, errorCodes.protocolError, 'zero WINDOW_UPDATE increment')
  }
}

/** Reads the stream dependency of a priority field. */
function dependency(bytes: Buffer, at: number): number {
  return bytes.readUInt32BE(at) & 0x7fff_ffff
}

/** Reads the padding length from the first payload byte. */
function paddingBytes(bytes: Buffer, start: number, end: number): number {
  if (start === end) throw sizeError('padded frame', 0)
  const padding = bytes[start] ?? 0
  if (start + 1 + padding > end) throw protocolError('padding exceeds the frame length')
  return padding
}

function expectStream(streamId: number, frame: string): void {
  if (streamId === 0) throw protocolError(`${frame} on stream 0`)
}

function expectNoStream(streamId: number, frame: string): void {
  if (streamId !== 0) throw protocolError(`${frame} on stream ${streamId}`)
}

function expectLength(length: number, expected: number, frame: string): void {
  if (length !== expected) throw sizeError(frame, length)
}

function sizeError(frame: string, length: number): ConnectionError {
  return new ConnectionError(
    errorCodes.frameSizeError,
    `invalid length for ${frame}: ${length} bytes`,
  )
}

/** Actions that are rate-limited because they cost the server more than the client. */
export type LimitedAction = 'reset' | 'ping' | 'settings' | 'empty'

/** Burst and sustained rate limits. Well-behaved clients stay far below them. */
const limits: Readonly<Record<LimitedAction, { burst: number; perSecond: number }>> = {
  // Streams reset by the client ("rapid reset", CVE-2023-44487) or by us after an error. The burst
  // lets a client cancel all its calls at once.
  reset: { burst: 10_000, perSecond: 2000 },
  // Clients send back-to-back pings to measure the round-trip time.
  ping: { burst: 20_000, perSecond: 20_000 },
  settings: { burst: 100, perSecond: 10 },
  // No-op frames: empty DATA without END_STREAM, PRIORITY, ACKs and unknown types.
  empty: { burst: 10_000, perSecond: 1000 },
}

/** Per-connection rate limits. */
class RateLimits {
  readonly #nowMs: () => number
  readonly #buckets = new Map<LimitedAction, TokenBucket>()

  constructor(nowMs: () => number) {
    this.#nowMs = nowMs
  }

  /** @throws ConnectionError ENHANCE_YOUR_CALM when the limit is exceeded */
  count(action: LimitedAction): void {
    let bucket = this.#buckets.get(action)
    if (bucket === undefined) {
      const { burst, perSecond } = limits[action]
      bucket = new TokenBucket(burst, perSecond, this.#nowMs)
      this.#buckets.set(action, bucket)
    }
    if (bucket.take()) return
    throw new ConnectionError(errorCodes.enhanceYourCalm, `too many ${action} frames`)
  }
}

/** Starts full with `burst` tokens and refills at `perSecond`. */
class TokenBucket {
  readonly #burst: number
  readonly #perMs: number
  readonly #nowMs: () => number
  #tokens: number
  #refilledMs: number

  constructor(burst: number, perSecond: number, nowMs: () => number) {
    this.#burst = burst
    this.#perMs = perSecond / 1000
    this.#nowMs = nowMs
    this.#tokens = burst
    this.#refilledMs = nowMs()
  }

  /** Takes one token. Returns false if the bucket is empty. */
  take(): boolean {
    const nowMs = this.#nowMs()
    const refill = (nowMs - this.#refilledMs) * this.#perMs
    this.#tokens = Math.min(this.#burst, this.#tokens + refill)
    this.#refilledMs = nowMs
    if (this.#tokens < 1) return false
    this.#tokens--
    return true
  }
}
