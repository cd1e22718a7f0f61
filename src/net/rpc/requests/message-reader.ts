import { gunzipSync, inflateSync } from 'node:zlib'
import { emptyBuffer } from '../../../base/encoding/bytes.js'
import { messageOf } from '../../../base/errors/errors.js'
import { isError } from '../../../base/runtime/realm.js'
import { type CallStatus, statusCodes } from '../call-context.js'

/** Each message is prefixed with a one-byte compression flag and a four-byte length. */
export const messagePrefixBytes = 5

/** A rejected message and the resulting call status. */
export class MessageError extends Error {
  override readonly name = 'MessageError'
  readonly status: CallStatus

  constructor(code: keyof typeof statusCodes | number, message: string) {
    super(message)
    this.status = { code: typeof code === 'number' ? code : statusCodes[code], message }
  }
}

/** Limits message size, compressed or not, depending on the sender. */
interface SenderGate {
  /** Maximum message size that requires no authentication. */
  readonly freeBytes: number
  /** Returns an error status if the sender is not allowed to exceed `freeBytes`. */
  rejection(): CallStatus | undefined
}

const minBufferBytes = 64
const maxDeflateRatio = 1032
/** What a request holds while it waits behind a narrow window. */
const slowGrowthBytes = 16 * 1024
/** A buffer has at most this many times the bytes that have arrived. */
const maxGrowthFactor = 16

/**
 * Splits a call's body into messages on demand. Unread data stays in one buffer, so many small
 * messages use no more memory than their bytes.
 */
export class MessageReader {
  /** Whether the next message has yet to be admitted, so that its buffer must not grow ahead of it. */
  isWaiting = false
  readonly #maxBytes: number
  readonly #encoding: string | undefined
  /** Cleared once the sender has passed the check. */
  #gate: SenderGate | undefined
  #buffer: Buffer = emptyBuffer
  #start = 0
  #end = 0
  /** False if the buffer is the last pushed chunk, which may pin a much larger allocation. */
  #ownsBuffer = false

  /** `maxBytes` applies per message. `encoding` is the call's `grpc-encoding`. */
  constructor(maxBytes: number, encoding: string | undefined, gate?: SenderGate) {
    this.#gate = gate
    this.#maxBytes = maxBytes
    this.#encoding = encoding
  }

  /** Bytes pushed but not yet read as messages. */
  get bufferedBytes(): number {
    return this.#end - this.#start
  }

  /** Whether {@link next} would return a message or throw. */
  get hasMessage(): boolean {
    if (this.bufferedBytes < messagePrefixBytes) return false
    const length = this.#messageLength()
    return length > this.#maxBytes || this.bufferedBytes >= messagePrefixBytes + length
  }

  /** Whether the next message is complete, uncompressed, and takes at most `maxBytes`. */
  hasPlainMessage(maxBytes: number): boolean {
    if (!this.hasMessage || this.#buffer[this.#start] !== 0) return false
    return this.maxNextBytes <= Math.min(maxBytes, this.#maxBytes)
  }

  /** Appends `chunk` from `start` to `end`. Call {@link releaseChunk} afterwards. */
  push(chunk: Buffer, start: number, end: number): void {
    if (this.bufferedBytes > 0) {
      this.#reserve(end - start)
      this.#end += chunk.copy(this.#buffer, this.#end, start, end)
      return
    }
    this.#buffer = chunk
    this.#start = start
    this.#end = end
    this.#ownsBuffer = false
  }

  /**
   * Returns the next message's size with its prefix, or 0 if that has not arrived yet.
   * @throws MessageError if the declared length is too large for the server or the sender
   */
  nextBytes(): number {
    if (this.bufferedBytes < messagePrefixBytes) return 0
    const length = this.#messageLength()
    if (length > this.#maxBytes) {
      // Matches grpc-go, because clients compare the text.
      const text = `grpc: received message larger than max (${length} vs. ${this.#maxBytes})`
      throw new MessageError('resourceExhausted', text)
    }
    if (this.#gate !== undefined && length > this.#gate.freeBytes) this.#passGate()
    return messagePrefixBytes + length
  }

  /** The most memory that the next message can take. Its prefix must have arrived. */
  get maxNextBytes(): number {
    const length = this.#messageLength()
    const isCompressed = this.#buffer[this.#start] === 1
    return (
      messagePrefixBytes +
      (isCompressed ? Math.min(length * maxDeflateRatio, this.#maxBytes) : length)
    )
  }

  /**
   * Returns the next complete message, if any. It may be a view of a pushed chunk.
   * @throws MessageError like {@link nextBytes}, or if decompression fails
   */
  next(): Buffer | undefined {
    const bytes = this.nextBytes()
    if (bytes === 0 || bytes > this.bufferedBytes) return undefined
    const start = this.#start + messagePrefixBytes
    const end = this.#start + bytes
    const compressed = this.#buffer[this.#start] ?? 0
    this.#start = end
    const message = this.#buffer.subarray(start, end)
    if (compressed === 0) return message
    if (compressed === 1) return this.#decompress(message)
    throw new MessageError('internal', `grpc: received unexpected payload format ${compressed}`)
  }

  /** Copies the unread bytes out of the last pushed chunk so that it can be freed. */
  releaseChunk(): void {
    if (this.bufferedBytes > 0) {
      if (!this.#ownsBuffer) this.#reserve(0)
      return
    }
    this.#buffer = emptyBuffer
    this.#start = 0
    this.#end = 0
  }

  /** @throws MessageError if the sender is rejected */
  #passGate(): void {
    const rejection = this.#gate?.rejection()
    if (rejection !== undefined) throw new MessageError(rejection.code, rejection.message)
    this.#gate = undefined
  }

  /** Inflates no more than the sender could have sent uncompressed. */
  #decompress(message: Buffer): Buffer {
    const gate = this.#gate
    const rejection = gate?.rejection()
    if (gate === undefined || rejection === undefined) {
      return decompress(message, this.#encoding, this.#maxBytes)
    }
    try {
      return decompress(message, this.#encoding, Math.min(gate.freeBytes, this.#maxBytes))
    } catch (thrown) {
      const isTooLarge =
        thrown instanceof MessageError && thrown.status.code === statusCodes.resourceExhausted
      throw isTooLarge ? new MessageError(rejection.code, rejection.message) : thrown
    }
  }

  #messageLength(): number {
    return this.#buffer.readUInt32BE(this.#start + 1)
  }

  /** Ensures an owned buffer with space for `extraBytes`. */
  #reserve(extraBytes: number): void {
    if (this.#ownsBuffer && this.#end + extraBytes <= this.#buffer.length) return
    const { bufferedBytes } = this
    const knowsLength = bufferedBytes >= messagePrefixBytes
    const messageBytes = knowsLength ? messagePrefixBytes + this.#messageLength() : 0
    const capacity = capacityFor(bufferedBytes + extraBytes, messageBytes, this.isWaiting)
    const buffer = Buffer.allocUnsafeSlow(capacity)
    this.#buffer.copy(buffer, 0, this.#start, this.#end)
    this.#buffer = buffer
    this.#start = 0
    this.#end = bufferedBytes
    this.#ownsBuffer = true
  }
}

/**
 * A buffer grows 2× to amortize copying, or up to 16× for a large message that was admitted. It never
 * grows straight to the declared length, because a sender that stalls loses its reservation but
 * keeps its buffer.
 */
function capacityFor(neededBytes: number, messageBytes: number, isWaiting: boolean): number {
  const doubledBytes = Math.max(minBufferBytes, 2 * neededBytes)
  if (neededBytes > messageBytes) return doubledBytes
  if (isWaiting || neededBytes < slowGrowthBytes) {
    const maxBytes = neededBytes > slowGrowthBytes ? messageBytes : slowGrowthBytes
    return Math.min(doubledBytes, maxBytes, messageBytes)
  }
  // Dividing down from the whole message keeps the discarded buffers small.
  let capacity = messageBytes
  while (capacity > maxGrowthFactor * neededBytes) capacity = Math.ceil(capacity / maxGrowthFactor)
  return capacity
}

/**
 * Whether the bytes are exactly one uncompressed message within the limit, which is the common
 * case.
 */
export function isSingleMessage(
  bytes: Buffer,
  start: number,
  end: number,
  maxBytes: number,
): boolean {
  const length = end - start - messagePrefixBytes
  if (length < 0 || length > maxBytes || bytes[start] !== 0) return false
  return bytes.readUInt32BE(start + 1) === length
}

export const supportedEncodings: readonly string[] = ['identity', 'gzip', 'deflate']

function decompress(message: Buffer, encoding: string | undefined, maxBytes: number): Buffer {
  const options = { maxOutputLength: Math.max(1, maxBytes) }
  try {
    switch (encoding) {
      case 'gzip':
        return gunzipSync(message, options)
      case 'deflate':
        return inflateSync(message, options)
    }
  } catch (thrown) {
    if (isError(thrown) && 'code' in thrown && thrown.code === 'ERR_BUFFER_TOO_LARGE') {
      const text = `grpc: received message after decompression larger than max ${maxBytes}`
      throw new MessageError('resourceExhausted', text)
    }
    const text = `grpc: failed to decompress the message: ${messageOf(thrown)}`
    throw new MessageError('internal', text)
  }
  throw new MessageError('internal', 'grpc: compressed flag set with identity or empty encoding')
}
