import { asBuffer, type ByteString, emptyBuffer } from '../base/encoding/bytes.js'
import { Reader } from './reader.js'
import { rowWriter, type Writer } from './writer.js'

/** The fields of a {@link KeyValue}. */
export interface KeyValueFields {
  readonly key: Buffer
  readonly value: Buffer
  /** The revision of the put that created the key. */
  readonly createRevision: number
  /** The revision of the last put. */
  readonly modRevision: number
  /** The number of puts since the key was created, including that one. */
  readonly version: number
  /** 0n if the key has no lease. */
  readonly lease: bigint
}

/**
 * mvccpb.KeyValue as a view of its canonical encoding, so that stored bytes can be sent to clients
 * unchanged. Fields are parsed on first access. Getters throw `malformed-message` if the bytes are
 * corrupt.
 */
export class KeyValue {
  // Not `#private`: the getters must also work on a deep clone or through a proxy.

  readonly encoded: Buffer
  private parsed: Layout | undefined = undefined
  private keyText: ByteString | undefined = undefined

  private constructor(encoded: Buffer) {
    this.encoded = encoded
  }

  /** Copies key and value, and keeps no reference to them. */
  static of(fields: KeyValueFields): KeyValue {
    return new KeyValue(encode(fields))
  }

  /** Wraps the `encoded` bytes of another KeyValue. They are parsed on first access. */
  static fromEncoded(bytes: Buffer): KeyValue {
    return new KeyValue(bytes)
  }

  /**
   * Decodes bytes from an untrusted source.
   * @throws MetastoreError `malformed-message`
   */
  static decode(bytes: Uint8Array): KeyValue {
    return KeyValue.of(new KeyValue(asBuffer(bytes)))
  }

  get key(): Buffer {
    const { keyStart, keyEnd } = this.layout
    return this.encoded.subarray(keyStart, keyEnd)
  }

  get value(): Buffer {
    const { valueStart, valueEnd } = this.layout
    return this.encoded.subarray(valueStart, valueEnd)
  }

  /** The length of the key, without creating a buffer. */
  get keyBytes(): number {
    return this.layout.keyEnd - this.layout.keyStart
  }

  /** The length of the value, without creating a buffer. */
  get valueBytes(): number {
    return this.layout.valueEnd - this.layout.valueStart
  }

  get createRevision(): number {
    return this.layout.createRevision
  }

  get modRevision(): number {
    return this.layout.modRevision
  }

  get version(): number {
    return this.layout.version
  }

  get lease(): bigint {
    return this.layout.lease
  }

  /** The key as a byte string. Cached. */
  get byteKey(): ByteString {
    if (this.keyText === undefined) {
      const { keyStart, keyEnd } = this.layout
      this.keyText = this.encoded.toString('latin1', keyStart, keyEnd)
    }
    return this.keyText
  }

  /** Like `value.compare`, but allocation-free, because sorting compares each value many times. */
  compareValue(other: KeyValue): number {
    const { valueStart, valueEnd } = this.layout
    const { valueStart: otherStart, valueEnd: otherEnd } = other.layout
    return this.encoded.compare(other.encoded, otherStart, otherEnd, valueStart, valueEnd)
  }

  /** Returns a copy with an empty value. */
  withoutValue(): KeyValue {
    if (this.layout.valueEnd === this.layout.valueStart) return this
    const { key, createRevision, modRevision, version, lease } = this
    return KeyValue.of({ key, value: emptyBuffer, createRevision, modRevision, version, lease })
  }

  private get layout(): Layout {
    if (this.parsed === undefined) this.parsed = parse(this.encoded)
    return this.parsed
  }
}

/** The tags, lengths and numbers of an encoding, and what the writer reserves beyond them. */
export const maxOverheadBytes = 66

function encode(fields: KeyValueFields): Buffer {
  const writer = rowWriter.begin(fields.key.length + fields.value.length + maxOverheadBytes)
  writeKeyValue(fields, writer)
  return writer.finish()
}

/** Writes the canonical encoding. The writer works backwards. */
export function writeKeyValue(fields: KeyValueFields, writer: Writer): void {
  if (fields.lease !== 0n) writer.id(48, fields.lease)
  if (fields.value.length > 0) writer.bytes(42, fields.value)
  if (fields.version !== 0) writer.int64(32, fields.version)
  if (fields.modRevision !== 0) writer.int64(24, fields.modRevision)
  if (fields.createRevision !== 0) writer.int64(16, fields.createRevision)
  if (fields.key.length > 0) writer.bytes(10, fields.key)
}

/** The numeric fields and the offsets of the key and value in the encoding. */
interface Layout {
  readonly keyStart: number
  readonly keyEnd: number
  readonly valueStart: number
  readonly valueEnd: number
  readonly createRevision: number
  readonly modRevision: number
  readonly version: number
  readonly lease: bigint
}

function parse(encoded: Buffer): Layout {
  const reader = new Reader(encoded)
  let keyStart = 0
  let keyEnd = 0
  let valueStart = 0
  let valueEnd = 0
  let createRevision = 0
  let modRevision = 0
  let version = 0
  let lease = 0n
  while (reader.more()) {
    const tag = reader.tag()
    switch (tag) {
      case 10:
        keyStart = reader.bytesStart()
        keyEnd = reader.offset
        break
      case 16:
        createRevision = reader.int64()
        break
      case 24:
        modRevision = reader.int64()
        break
      case 32:
        version = reader.int64()
        break
      case 42:
        valueStart = reader.bytesStart()
        valueEnd = reader.offset
        break
      case 48:
        lease = reader.signedId()
        break
      default:
        reader.skip(tag)
    }
  }
  return {
    keyStart,
    keyEnd,
    valueStart,
    valueEnd,
    createRevision,
    modRevision,
    version,
    lease,
  }
}
