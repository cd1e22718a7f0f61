import { isUtf8 } from 'node:buffer'
import protobuf from 'protobufjs'
import { bytesField, field as fieldBytes, varint } from '../../../support/wire-bytes.js'

/** Maximum nesting depth of messages and groups. */
const maxDepth = 100

interface Field {
  readonly id: number
  readonly wireType: number
  /** The numeric value or the bytes. Undefined for other wire types. */
  readonly value: bigint | Buffer | undefined
}

/** All values of one field in a message. */
type Values = (bigint | Buffer)[]

/**
 * Returns the canonical encoding of a message: each field once and in order, without unknown
 * fields. Returns undefined if the bytes are malformed. Follows the protobuf specification
 * independently of the code under test.
 */
export function plainForm(type: protobuf.Type, bytes: Buffer): Buffer | undefined {
  try {
    return plain(type, bytes, 0)
  } catch (error) {
    if (error === noMessage) return undefined
    throw error
  }
}

/**
 * A symbol, because capturing a stack trace for every throw would take a tenth of the test time.
 */
const noMessage = Symbol('no message')

function plain(type: protobuf.Type, bytes: Buffer, depth: number): Buffer {
  const fields = new Fields(bytes)
  const held = new Map<protobuf.Field, Values>()
  while (!fields.atEnd) {
    const { id, wireType, value } = fields.next(depth)
    const field = type.fieldsById[id]
    if (field === undefined || value === undefined) continue
    const values = valuesOf(field, wireType, value)
    if (values === undefined) continue
    for (const other of field.partOf?.fieldsArray ?? []) if (other !== field) held.delete(other)
    const earlier = held.get(field) ?? []
    // Duplicate submessages would need merging, which no encoder relies on and the server does not
    // support.
    if (isMessage(field) && !field.repeated && earlier.length > 0) throw noMessage
    for (const each of values) earlier.push(checked(field, each, depth))
    held.set(field, earlier)
  }
  const inOrder = [...held].sort(([one], [other]) => one.id - other.id)
  return Buffer.concat(
    inOrder.flatMap(([field, values]) =>
      // For a non-repeated field, the last value wins.
      values.slice(field.repeated ? 0 : -1).map((value) => encode(field, value)),
    ),
  )
}

/**
 * Returns undefined if the wire type does not match; the value is then skipped like an unknown
 * field.
 */
function valuesOf(
  field: protobuf.Field,
  wireType: number,
  value: bigint | Buffer,
): Values | undefined {
  const isNumber = !['string', 'bytes'].includes(field.type) && !isMessage(field)
  if (!isNumber) return wireType === 2 ? [value] : undefined
  if (wireType === 0) return [value]
  if (wireType !== 2 || !field.repeated) return undefined
  const packed = new Fields(value as Buffer)
  const numbers: Values = []
  while (!packed.atEnd) numbers.push(packed.varint())
  return numbers
}

function checked(field: protobuf.Field, value: bigint | Buffer, depth: number): bigint | Buffer {
  if (field.type === 'string' && !isUtf8(value as Buffer)) throw noMessage
  const { resolvedType } = field
  if (!(resolvedType instanceof protobuf.Type)) return value
  if (depth === maxDepth) throw noMessage
  return plain(resolvedType, value as Buffer, depth + 1)
}

function encode(field: protobuf.Field, value: bigint | Buffer): Buffer {
  return typeof value === 'bigint'
    ? fieldBytes(field.id, 0, varint(value))
    : bytesField(field.id, value)
}

function isMessage(field: protobuf.Field): boolean {
  return field.resolvedType instanceof protobuf.Type
}

/** Reads the fields of a message sequentially, without a schema. */
class Fields {
  readonly #bytes: Buffer
  #at = 0

  constructor(bytes: Buffer) {
    this.#bytes = bytes
  }

  get atEnd(): boolean {
    return this.#at === this.#bytes.length
  }

  next(depth: number): Field {
    const tag = this.varint()
    const id = Number(tag >> 3n)
    if (id === 0 || tag >= 2n ** 32n) throw noMessage
    const wireType = Number(tag & 7n)
    return { id, wireType, value: this.#value(id, wireType, depth) }
  }

  varint(): bigint {
    let value = 0n
    for (let shift = 0n; shift < 70n; shift += 7n) {
      const [byte = 0] = this.#take(1)
      value |= BigInt(byte & 127) << shift
      if (byte >= 128) continue
      if (value >= 2n ** 64n) throw noMessage
      return value
    }
    throw noMessage
  }

  #value(id: number, wireType: number, depth: number): Field['value'] {
    if (wireType === 0) return this.varint()
    if (wireType === 2) return this.#take(this.varint())
    if (wireType === 1) this.#take(8)
    else if (wireType === 5) this.#take(4)
    else if (wireType === 3) this.#group(id, depth)
    else throw noMessage
    return undefined
  }

  /** Skips a group. Groups are deprecated and none of our types use them. */
  #group(id: number, depth: number): void {
    if (depth === maxDepth) throw noMessage
    for (;;) {
      const before = this.#at
      const tag = this.varint()
      if (tag === BigInt(id * 8 + 4)) return
      this.#at = before
      this.next(depth + 1)
    }
  }

  #take(length: number | bigint): Buffer {
    if (length > this.#bytes.length - this.#at) throw noMessage
    const start = this.#at
    this.#at += Number(length)
    return this.#bytes.subarray(start, this.#at)
  }
}
