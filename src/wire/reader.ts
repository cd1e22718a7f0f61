import { asBuffer, emptyBuffer } from '../base/encoding/bytes.js'
import { MetastoreError } from '../base/errors/errors.js'

const maxDepth = 100
const twoTo32 = 0x1_0000_0000
const replacementCharacter = '\ufffd'
/** Joins the halves of a bigint, several times faster than shifting. */
const halves = new DataView(new ArrayBuffer(8))

/**
 * Reads protobuf values sequentially, never past the end of the current message. Every method
 * throws `malformed-message` on a truncated or invalid value.
 */
export class Reader {
  readonly #buffer: Buffer
  #position = 0
  #limit: number
  #depth = 0
  #high = 0

  constructor(bytes: Uint8Array) {
    this.#buffer = asBuffer(bytes)
    this.#limit = bytes.length
  }

  /** Whether the current message has more fields. */
  more(): boolean {
    return this.#position < this.#limit
  }

  /** Returns the field number times eight plus the wire type. */
  tag(): number {
    const low = this.#varint()
    if (this.#high !== 0 || (low >= 0 && low < 8)) throw malformed('invalid field number')
    return low >>> 0
  }

  /** Enters a nested message. Returns the value to pass to {@link leave}. */
  enter(): number {
    const end = this.#length()
    if (++this.#depth > maxDepth) throw malformed('messages nested too deeply')
    const outerLimit = this.#limit
    this.#limit = end
    return outerLimit
  }

  leave(outerLimit: number): void {
    this.#limit = outerLimit
    this.#depth--
  }

  /**
   * Rejects a second occurrence of a singular message field, whose value so far is `earlier`.
   * Protobuf would merge the two, but no encoder produces this.
   */
  once(earlier: unknown): void {
    if (earlier !== undefined) throw malformed('duplicate non-repeated message field')
  }

  /** A view, not a copy. */
  bytes(): Buffer {
    const end = this.#length()
    if (end === this.#position) return emptyBuffer
    const view = this.#buffer.subarray(this.#position, end)
    this.#position = end
    return view
  }

  /** The position of the next value. */
  get offset(): number {
    return this.#position
  }

  /** Skips a bytes value and returns its start. It ends at {@link offset}. */
  bytesStart(): number {
    const end = this.#length()
    const start = this.#position
    this.#position = end
    return start
  }

  /** Rejects invalid UTF-8, because replacement characters could make distinct names equal. */
  string(): string {
    const end = this.#length()
    const start = this.#position
    this.#position = end
    if (end === start) return ''
    const text = this.#buffer.toString('utf8', start, end)
    if (text.includes(replacementCharacter) && !sameBytes(text, this.#buffer, start, end)) {
      throw malformed('string is not valid UTF-8')
    }
    return text
  }

  bool(): boolean {
    return this.#varint() !== 0 || this.#high !== 0
  }

  /** Also reads enums. Larger values are truncated to 32 bits. */
  int32(): number {
    return this.#varint()
  }

  /** Values beyond 2^53 are rounded to the nearest double. */
  int64(): number {
    const low = this.#varint()
    return (this.#high | 0) * twoTo32 + (low >>> 0)
  }

  /** Values beyond 2^53 are rounded to the nearest double. */
  uint64(): number {
    const low = this.#varint()
    return (this.#high >>> 0) * twoTo32 + (low >>> 0)
  }

  uint32(): number {
    return this.#varint() >>> 0
  }

  signedId(): bigint {
    const low = this.#varint()
    if (this.#high === 0) return BigInt(low >>> 0)
    halves.setInt32(0, this.#high)
    halves.setInt32(4, low)
    return halves.getBigInt64(0)
  }

  unsignedId(): bigint {
    const low = this.#varint()
    if (this.#high === 0) return BigInt(low >>> 0)
    halves.setInt32(0, this.#high)
    halves.setInt32(4, low)
    return halves.getBigUint64(0)
  }

  /** Skips the value of an unknown field. */
  skip(tag: number): void {
    switch (tag & 7) {
      case 0:
        this.#varint()
        return
      case 1:
        this.#advance(8)
        return
      case 2:
        this.#position = this.#length()
        return
      case 3:
        this.#skipGroup(tag)
        return
      case 5:
        this.#advance(4)
        return
      default:
        throw malformed('invalid wire type')
    }
  }

  #skipGroup(start: number): void {
    if (++this.#depth > maxDepth) throw malformed('groups nested too deeply')
    const end = start + 1
    for (let tag = this.tag(); tag !== end; tag = this.tag()) this.skip(tag)
    this.#depth--
  }

  #advance(size: number): void {
    if (size > this.#limit - this.#position) throw malformed('truncated')
    this.#position += size
  }

  /** Reads a length prefix and returns the end offset of the value. */
  #length(): number {
    const size = this.#varint() >>> 0
    if (this.#high !== 0 || size > this.#limit - this.#position) throw malformed('truncated')
    return this.#position + size
  }

  #byte(): number {
    if (this.#position >= this.#limit) throw malformed('truncated')
    return this.#buffer[this.#position++] as number
  }

  /** Returns the low 32 bits, signed, and stores the high bits in `high`. */
  #varint(): number {
    this.#high = 0
    const first = this.#byte()
    if (first < 128) return first
    let low = first & 127
    for (let shift = 7; shift < 28; shift += 7) {
      const byte = this.#byte()
      low |= (byte & 127) << shift
      if (byte < 128) return low
    }
    return this.#longVarint(low)
  }

  #longVarint(lowest28: number): number {
    let byte = this.#byte()
    const low = lowest28 | ((byte & 127) << 28)
    let high = (byte & 127) >>> 4
    for (let shift = 3; byte >= 128; shift += 7) {
      byte = this.#byte()
      if (shift === 31 && byte > 1) throw malformed('varint exceeds 64 bits')
      high |= (byte & 127) << shift
    }
    this.#high = high
    return low
  }
}

function sameBytes(text: string, buffer: Buffer, start: number, end: number): boolean {
  return Buffer.from(text, 'utf8').equals(buffer.subarray(start, end))
}

function malformed(what: string): MetastoreError {
  return new MetastoreError('malformed-message', `malformed protobuf message: ${what}`)
}
