import { isUtf8 } from 'node:buffer'
import {
  type DescField,
  type DescMessage,
  fromBinary,
  ScalarType,
  toBinary,
} from '@bufbuild/protobuf'
import { FeatureSet_FieldPresence } from '@bufbuild/protobuf/wkt'
import { asBuffer, emptyBuffer } from '../../../base/encoding/bytes.js'
import { hasCode } from '../../../base/errors/errors.js'
import { Reader } from '../../../wire/index.js'
import type { BytesForm } from './json-messages.js'

/** Large enough to amortize a write, and small enough to encode in about a millisecond. */
export const chunkLength = 64 * 1024
/** Longer values are encoded in slices. A multiple of 3, so that base64 needs no inner padding. */
const sliceBytes = (chunkLength / 4) * 3

const lengthDelimited = 2
const maxLengthBytes = 5

/** A message that is being converted. */
interface Frame {
  readonly fields: FieldTable
  /** How much of the message is in later parts. */
  laterBytes: number
  bytes: Buffer
  reader: Reader
  /** The field that was written last. */
  previous: Field | undefined
}

/** The rest of a long string or bytes value. */
interface LongValue {
  rest: Buffer
  readonly form: BytesForm
  readonly closing: string
}

/**
 * Converts an encoded protobuf message to JSON one chunk at a time, without decoding it into objects.
 * The result is the standard JSON mapping with proto field names.
 */
export class JsonEncoder {
  readonly #form: BytesForm
  readonly #stack: Frame[] = []
  /** The parts that no frame has taken yet. */
  readonly #parts: Buffer[]
  #longValue: LongValue | undefined
  #text = ''
  #readBytes = 0

  /**
   * The message is `parts`, followed by `missingBytes` that are passed to {@link append}. No part may
   * change until it is converted.
   */
  constructor(type: DescMessage, parts: readonly Buffer[], form: BytesForm, missingBytes = 0) {
    this.#form = form
    const [first = emptyBuffer, ...later] = inOrder(type, parts)
    this.#parts = later.filter(({ length }) => length > 0)
    this.#open(
      type,
      first,
      later.reduce((sum, { length }) => sum + length, missingBytes),
    )
  }

  get isDone(): boolean {
    return this.#stack.length === 0
  }

  /** Whether it needs another part to continue. */
  get isStarved(): boolean {
    if (this.#parts.length > 0 || this.#longValue) return false
    const frame = this.#stack[this.#stack.length - 1]
    return frame !== undefined && frame.laterBytes > 0 && !frame.reader.more()
  }

  /** `part` must be cut like one of `Codec.encodeParts`, with its fields in ascending order. */
  append(part: Buffer): void {
    this.#parts.push(part)
  }

  /** The approximate number of message bytes converted so far. */
  get readBytes(): number {
    return this.#readBytes
  }

  /** Returns the next chunk. It is shorter than {@link chunkLength} only if the parts run out. */
  next(): string {
    const stack = this.#stack
    while (stack.length > 0 && this.#text.length < chunkLength && !this.isStarved) {
      if (this.#longValue === undefined) this.#step(stack[stack.length - 1] as Frame)
      else this.#writeSlice(this.#longValue)
    }
    const text = this.#text
    this.#text = ''
    return text
  }

  #open(type: DescMessage, bytes: Buffer, laterBytes: number): void {
    const reader = new Reader(bytes)
    this.#stack.push({ fields: fieldTable(type), laterBytes, bytes, reader, previous: undefined })
    this.#text += '{'
  }

  #step(frame: Frame): void {
    if (frame.reader.more()) {
      this.#readField(frame)
      return
    }
    const part = frame.laterBytes > 0 ? this.#parts.shift() : undefined
    if (part === undefined) {
      this.#text += frame.previous?.isList ? ']}' : '}'
      this.#stack.pop()
    } else {
      frame.laterBytes -= part.length
      frame.bytes = part
      frame.reader = new Reader(part)
    }
  }

  #readField(frame: Frame): void {
    const { reader } = frame
    const start = reader.offset
    const tag = reader.tag()
    const field = frame.fields[tag >>> 3]
    if (field === undefined) reader.skip(tag)
    else if (field.message !== undefined) {
      this.#writeName(frame, field)
      this.#openNested(frame, field.message)
    } else if (field.readNumeric === undefined) this.#readText(frame, field)
    else if ((tag & 7) === lengthDelimited) {
      const outer = reader.enter()
      while (reader.more()) this.#writeNumeric(frame, field, field.readNumeric(reader))
      reader.leave(outer)
    } else this.#writeNumeric(frame, field, field.readNumeric(reader))
    this.#readBytes += reader.offset - start
  }

  #openNested(frame: Frame, type: DescMessage): void {
    const laterBytes = frame.laterBytes > 0 ? lengthAtEnd(frame) : undefined
    if (laterBytes !== undefined) {
      frame.reader.uint32()
      frame.laterBytes -= laterBytes
      this.#open(type, emptyBuffer, laterBytes)
      return
    }
    const bytes = frame.reader.bytes()
    this.#open(type, inOrder(type, [bytes])[0] as Buffer, 0)
    // The nested message counts its own bytes.
    this.#readBytes -= bytes.length
  }

  #writeName(frame: Frame, field: Field): void {
    const { previous } = frame
    if (previous === field) this.#text += ','
    else if (previous === undefined) this.#text += field.label
    else this.#text += (previous.isList ? '],' : ',') + field.label
    frame.previous = field
  }

  #writeNumeric(frame: Frame, field: Field, json: string): void {
    if (json === field.omitted) return
    this.#writeName(frame, field)
    this.#text += json
  }

  #readText(frame: Frame, field: Field): void {
    const { bytes, reader } = frame
    const start = reader.bytesStart()
    const end = reader.offset
    if (start === end && field.omitted !== undefined) return
    this.#writeName(frame, field)
    const isBinary = field.isBytes && this.#form === 'text' && !isUtf8(bytes.subarray(start, end))
    const form = field.isBytes && (isBinary || this.#form === 'base64') ? 'base64' : 'text'
    const closing = isBinary ? '"}' : '"'
    this.#text += isBinary ? '{"base64":"' : '"'
    if (end - start <= sliceBytes) this.#text += unquoted(bytes, start, end, form) + closing
    else {
      this.#longValue = { rest: bytes.subarray(start, end), form, closing }
      this.#readBytes -= end - start
    }
  }

  #writeSlice(value: LongValue): void {
    const { rest, form } = value
    let end = Math.min(sliceBytes, rest.length)
    // Keep each character in one slice.
    if (form === 'text') while (((rest[end] ?? 0) & 0xc0) === 0x80) end++
    this.#text += unquoted(rest, 0, end, form)
    this.#readBytes += end
    value.rest = rest.subarray(end)
    if (end < rest.length) return
    this.#text += value.closing
    this.#longValue = undefined
  }
}

/** Returns the length that the reader is at, if nothing follows it in the current part. */
function lengthAtEnd({ bytes, reader }: Frame): number | undefined {
  if (bytes.length - reader.offset > maxLengthBytes) return undefined
  const ahead = new Reader(bytes.subarray(reader.offset))
  const length = ahead.uint32()
  return ahead.more() ? undefined : length
}

/** Returns the contents of a JSON string. */
function unquoted(bytes: Buffer, start: number, end: number, form: BytesForm): string {
  if (form === 'base64') return bytes.toString('base64', start, end)
  return JSON.stringify(bytes.toString('utf8', start, end)).slice(1, -1)
}

/**
 * Whether the message can be converted in one pass: fields are in ascending order, none replaces an
 * earlier one, and none spans two parts.
 */
function isOrdered(fields: FieldTable, parts: readonly Buffer[]): boolean {
  let previous = 0
  let oneofs = 0
  try {
    for (const part of parts) {
      for (const reader = new Reader(part); reader.more();) {
        const tag = reader.tag()
        reader.skip(tag)
        const number = tag >>> 3
        const field = fields[number]
        if (field === undefined) continue
        if (number < previous || (number === previous && !field.isList)) return false
        if ((oneofs & field.oneofBit) !== 0) return false
        oneofs |= field.oneofBit
        previous = number
      }
    }
    return true
  } catch (error) {
    if (hasCode(error, 'malformed-message')) return false
    throw error
  }
}

/** Encodes the message again, unless it can be converted in one pass. */
function inOrder(type: DescMessage, parts: readonly Buffer[]): readonly Buffer[] {
  if (isOrdered(fieldTable(type), parts)) return parts
  return [asBuffer(toBinary(type, fromBinary(type, Buffer.concat(parts))))]
}

interface Field {
  /** The text before the first value, such as `"kvs":[`. */
  readonly label: string
  readonly isList: boolean
  readonly isBytes: boolean
  readonly message: DescMessage | undefined
  /** Reads an integer, boolean or enum value as JSON. */
  readonly readNumeric: ((reader: Reader) => string) | undefined
  /** The JSON of the default value, if the field is left out when it has that value. */
  readonly omitted: string | undefined
  /** Identifies the field's oneof within its message, or 0. */
  readonly oneofBit: number
}

/** Indexed by field number. */
type FieldTable = readonly (Field | undefined)[]

const fieldTables = new WeakMap<DescMessage, FieldTable>()

function fieldTable(type: DescMessage): FieldTable {
  const known = fieldTables.get(type)
  if (known !== undefined) return known
  const fields: Field[] = []
  for (const field of type.fields) fields[field.number] = describe(field)
  fieldTables.set(type, fields)
  return fields
}

function describe(field: DescField): Field {
  const isList = field.fieldKind === 'list'
  const readNumeric = numericReader(field)
  const omitsDefault = !isList && field.presence === FeatureSet_FieldPresence.IMPLICIT
  return {
    label: `"${field.name}":${isList ? '[' : ''}`,
    isList,
    isBytes: field.scalar === ScalarType.BYTES,
    message: field.message,
    readNumeric,
    omitted: omitsDefault ? (readNumeric?.(new Reader(Buffer.of(0))) ?? '""') : undefined,
    oneofBit: field.oneof === undefined ? 0 : 1 << field.parent.oneofs.indexOf(field.oneof),
  }
}

/** @throws Error for the field types that the API's messages do not use */
function numericReader(field: DescField): Field['readNumeric'] {
  if (field.fieldKind === 'map') throw new Error(`cannot encode ${field} as JSON`)
  if (field.enum !== undefined) {
    const names = new Map(field.enum.values.map(({ number, name }) => [number, `"${name}"`]))
    return (reader) => {
      const number = reader.int32()
      return names.get(number) ?? String(number)
    }
  }
  switch (field.scalar) {
    case undefined:
    case ScalarType.STRING:
    case ScalarType.BYTES:
      return undefined
    case ScalarType.BOOL:
      return (reader) => String(reader.bool())
    case ScalarType.INT32:
      return (reader) => String(reader.int32())
    case ScalarType.UINT32:
      return (reader) => String(reader.uint32())
    case ScalarType.INT64:
      return (reader) => `"${reader.signedId()}"`
    case ScalarType.UINT64:
      return (reader) => `"${reader.unsignedId()}"`
    default:
      throw new Error(`cannot encode ${field} as JSON`)
  }
}
