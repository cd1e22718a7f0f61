import type { Codec } from '../base/bytes.js'
import type { BlockPart } from './deprecated/key-value-block.js'
import { ResponseHeader } from './generated/etcdserverpb-header.js'
import { RangeResponse } from './generated/etcdserverpb-kv.js'
import { KeyValue } from './key-value.js'
import { Reader } from './reader.js'
import { messageWriter } from './writer.js'

/** Longer parts are copied directly into the result, and not with a writer. */
const largeBytes = 8 * 1024
/** A longer response is not copied at all. Its parts are sent one after the other. */
const mostJoinedBytes = 64 * 1024

/** The largest size of the tag and length of a field, and of all fields of a response except its keys. */
const mostFieldHeadBytes = 6
const mostOtherBytes = 128

/** Encoded keys and values, in order. They are decoded only when they are needed. */
export class EncodedKeyValues {
  /** The encoded fields in order. Each buffer contains several. */
  readonly fields: readonly Buffer[]
  readonly count: number
  /** The size of the encoded fields. */
  readonly sizeBytes: number
  private decoded: readonly KeyValue[] | undefined

  /** `fields` must not change any more. `count`: the number of keys in them. */
  constructor(fields: readonly Buffer[], count: number) {
    this.fields = fields
    this.count = count
    let size = 0
    for (const { length } of fields) size += length
    this.sizeBytes = size
  }

  /** @deprecated Use the constructor. */
  static of(parts: readonly BlockPart[]): EncodedKeyValues {
    const fields = parts.map(({ block, from, to }) => block.fields(from, to))
    const count = parts.reduce((sum, { from, to }) => sum + to - from, 0)
    return new EncodedKeyValues(fields, count)
  }

  /**
   * The decoded keys and values. They are views of a copy, so that changes to them affect nobody else.
   */
  get keyValues(): readonly KeyValue[] {
    this.decoded ??= decodeFields(Buffer.concat(this.fields))
    return this.decoded
  }
}

/** A response whose keys are already encoded. It can be read, copied and compared like any other response. */
export class EncodedRangeResponse implements RangeResponse {
  readonly header: ResponseHeader
  declare readonly kvs: readonly KeyValue[]
  readonly more: boolean
  readonly count: number
  readonly #encoded: EncodedKeyValues

  constructor(header: ResponseHeader, encoded: EncodedKeyValues, more: boolean, count: number) {
    this.header = header
    Object.defineProperty(this, 'kvs', decodingProperty)
    this.more = more
    this.count = count
    this.#encoded = encoded
  }

  get encoded(): EncodedKeyValues {
    return this.#encoded
  }
}

/** Shared by all responses, so that V8 gives them the same shape. */
const decodingProperty = {
  enumerable: true,
  get(this: EncodedRangeResponse): readonly KeyValue[] {
    return this.encoded.keyValues
  },
}

/** The codec of `RangeResponse`, which is faster for an {@link EncodedRangeResponse}. */
export const EncodingRangeResponse: Codec<RangeResponse> = {
  name: RangeResponse.name,
  encode: (response) =>
    response instanceof EncodedRangeResponse ? join(response) : encodeWhole(response),
  encodeParts: (response) =>
    response instanceof EncodedRangeResponse && response.encoded.sizeBytes > mostJoinedBytes
      ? partsOf(response)
      : undefined,
  decode: (bytes) => RangeResponse.decode(bytes),
}

/** The size of a long response is known beforehand, because its keys are already encoded. */
function encodeWhole(response: RangeResponse): Buffer {
  let bytes = mostOtherBytes
  for (const { encoded } of response.kvs) bytes += encoded.length + mostFieldHeadBytes
  const writer = messageWriter.begin(bytes)
  RangeResponse.write(response, writer)
  return writer.finish()
}

function join(response: EncodedRangeResponse): Buffer {
  const { header, encoded, more, count } = response
  const { sizeBytes, fields } = encoded
  if (sizeBytes <= largeBytes) {
    const writer = messageWriter.begin()
    if (count !== 0) writer.int64(32, count)
    if (more) writer.bool(24, more)
    for (let at = fields.length - 1; at >= 0; at--) writer.raw(fields[at] as Buffer)
    const mark = writer.mark()
    ResponseHeader.write(header, writer)
    writer.message(10, mark)
    return writer.finish()
  }
  return Buffer.concat(partsOf(response))
}

function partsOf({ header, encoded, more, count }: EncodedRangeResponse): Buffer[] {
  const head = RangeResponse.encode(RangeResponse.create({ header }))
  const tail = RangeResponse.encode(RangeResponse.create({ more, count }))
  return [head, ...encoded.fields, tail]
}

function decodeFields(bytes: Buffer): KeyValue[] {
  const keyValues: KeyValue[] = []
  const reader = new Reader(bytes)
  while (reader.more()) {
    reader.tag()
    keyValues.push(KeyValue.fromEncoded(reader.bytes()))
  }
  return keyValues
}

/** The tag of the field `kvs` of a RangeResponse. */
const fieldTag = 18
/**
 * Writes the field `kvs` of a RangeResponse for each of several keys. The caller copies the KeyValues into it, whose
 * lengths are known.
 */
export class KeyValueFieldWriter {
  readonly bytes: Buffer
  readonly #lengths: readonly number[]
  #count = 0
  #end = 0

  constructor(lengths: readonly number[]) {
    this.#lengths = lengths
    let size = 0
    for (const length of lengths) {
      size += 2 + length
      for (let rest = length; rest > 127; rest >>>= 7) size++
    }
    this.bytes = Buffer.allocUnsafe(size)
  }

  /** Begins the next field, and returns the index in {@link bytes} where its KeyValue belongs. */
  next(): number {
    const { bytes } = this
    const length = this.#lengths[this.#count++] as number
    let at = this.#end
    bytes[at++] = fieldTag
    let rest = length
    for (; rest > 127; rest >>>= 7) bytes[at++] = (rest & 127) | 128
    bytes[at++] = rest
    this.#end = at + length
    return at
  }
}
