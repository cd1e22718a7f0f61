import { type ByteString, prefixEnd } from './byte-string.js'

export { type ByteString, prefixEnd }

export const emptyBuffer: Buffer = Buffer.alloc(0)

/** Wraps `bytes` in a Buffer without copying. */
export function asBuffer(bytes: Uint8Array): Buffer {
  return Buffer.isBuffer(bytes)
    ? bytes
    : Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength)
}

export function toByteString(bytes: Uint8Array): ByteString {
  return asBuffer(bytes).toString('latin1')
}

export function fromByteString(text: ByteString): Buffer {
  return Buffer.from(text, 'latin1')
}

/** Encodes `value` (0 to 2^53 - 1) as eight big-endian bytes, so that it sorts numerically. */
export function orderedNumber(value: number): ByteString {
  return orderedWords(Math.floor(value / 0x1_0000_0000), value >>> 0)
}

/** Encodes an ID as eight unsigned big-endian bytes. */
export function orderedId(id: bigint): ByteString {
  return orderedWords(Number(BigInt.asUintN(32, id >> 32n)), Number(BigInt.asUintN(32, id)))
}

function orderedWords(high: number, low: number): ByteString {
  return String.fromCharCode(
    high >>> 24,
    (high >>> 16) & 255,
    (high >>> 8) & 255,
    high & 255,
    low >>> 24,
    (low >>> 16) & 255,
    (low >>> 8) & 255,
    low & 255,
  )
}

/** Decodes an {@link orderedNumber} at `offset`. */
export function readOrderedNumber(text: ByteString, offset: number): number {
  return readWord(text, offset) * 0x1_0000_0000 + readWord(text, offset + 4)
}

function readWord(text: ByteString, at: number): number {
  const high = text.charCodeAt(at) * 256 + text.charCodeAt(at + 1)
  return (high * 256 + text.charCodeAt(at + 2)) * 256 + text.charCodeAt(at + 3)
}

/** Returns etcd's key range for a prefix. A range end of `\0` means unbounded. */
export function prefixRange(prefix: ByteString): {
  readonly key: Buffer
  readonly rangeEnd: Buffer
} {
  const end = prefixEnd(prefix) ?? '\0'
  return { key: fromByteString(prefix || '\0'), rangeEnd: fromByteString(end) }
}

/** Encodes and decodes one message type. */
export interface Codec<T> {
  /** The full name of the message, such as `etcdserverpb.PutRequest`. */
  readonly name: string
  /** Returns the canonical encoding. The caller owns the buffer. */
  encode(message: T): Buffer
  /**
   * Encodes into immutable parts, or returns undefined if that has no benefit. A part holds whole
   * fields of one message. It may end with the tag and length of a nested message, whose parts follow.
   */
  encodeParts?(message: T): readonly Buffer[] | undefined
  /**
   * Decodes a complete message. `bytes` fields of the result are views into the input, not copies.
   * @throws MetastoreError `malformed-message`
   */
  decode(bytes: Uint8Array): T
}

/** Returns the smallest key greater than `key`. */
export function keyAfter(key: Uint8Array): Buffer {
  const next = Buffer.alloc(key.length + 1)
  next.set(key)
  return next
}

/** The keys that start with a text. */
export function rangeOf(prefix: string): ReturnType<typeof prefixRange> {
  return prefixRange(toByteString(Buffer.from(prefix)))
}
