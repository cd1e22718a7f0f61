import * as fc from 'fast-check'
import protobuf from 'protobufjs'
import { mutated, mutation } from '../../../support/mutations.js'
import {
  bytesField,
  field as fieldBytes,
  unknownFields,
  varint,
  varintField,
} from '../../../support/wire-bytes.js'

/** A small set, so that requests often refer to existing objects. */
const names = ['a', 'b', 'root', 'ann', '']
const texts = fc.oneof(
  { weight: 9, arbitrary: fc.constantFrom(...names.map((name) => Buffer.from(name))) },
  { weight: 1, arbitrary: fc.uint8Array({ maxLength: 100 }).map((bytes) => Buffer.from(bytes)) },
)
const numbers = fc.oneof(
  { weight: 6, arbitrary: fc.bigInt({ min: 0n, max: 12n }) },
  {
    weight: 2,
    arbitrary: fc.constantFrom(
      -1n,
      -(2n ** 31n),
      -(2n ** 63n),
      2n ** 31n,
      2n ** 32n,
      2n ** 53n,
      2n ** 63n - 1n,
    ),
  },
)

/** Generates an encoded message with arbitrary field order, repetition and values. */
export function randomMessage(type: protobuf.Type, depth = 3): fc.Arbitrary<Buffer> {
  const known = type.fieldsArray
    .filter((field) => depth > 0 || !(field.resolvedType instanceof protobuf.Type))
    .map((field) => ({ weight: 12, arbitrary: randomField(field, depth) }))
  const fields = fc.oneof(...known, { weight: 1, arbitrary: unknownFields })
  const maxLength = type.fieldsArray.length + 1
  return fc.array(fields, { maxLength }).map((list) => Buffer.concat(list))
}

function randomField(field: protobuf.Field, depth: number): fc.Arbitrary<Buffer> {
  const { id, resolvedType, type } = field
  if (resolvedType instanceof protobuf.Type) {
    return randomMessage(resolvedType, depth - 1).map((bytes) => bytesField(id, bytes))
  }
  const isText = type === 'string' || type === 'bytes'
  return isText
    ? texts.map((text) => bytesField(id, text))
    : numbers.map((number) => varintField(id, number))
}

/** A mutation too large to arise from corrupting a few bytes. */
type Excess = (type: protobuf.Type, bytes: Buffer) => Buffer

/** Repeats the message to produce long repeated fields. */
const manyTimes: Excess = (_type, bytes) =>
  Buffer.concat(Array.from({ length: Math.ceil(5000 / (bytes.length + 1)) }, () => bytes))

/** A field with a declared length of 4 GB. */
const endless: Excess = (type, bytes) =>
  Buffer.concat([bytes, fieldBytes(type.fieldsArray[0]?.id ?? 1, 2, varint(2 ** 32 - 1))])

/** Nests a recursive message 100 levels deep. */
const nested: Excess = (type, bytes) => {
  const way = wayToItself(type) ?? wayToItself(type, 1)
  if (way === undefined) return bytes
  let inner = bytes
  for (let level = 0; level < 120; level++) {
    for (const { id } of way) inner = bytesField(id, inner)
  }
  return inner
}

/** Returns the field path through which a type contains itself, innermost first. */
function wayToItself(type: protobuf.Type, skipped = 0): readonly protobuf.Field[] | undefined {
  const fields = type.fieldsArray.slice(skipped)
  for (const outer of fields) {
    if (!(outer.resolvedType instanceof protobuf.Type)) continue
    const inner = outer.resolvedType.fieldsArray.find((field) => field.resolvedType === type)
    if (inner !== undefined) return [inner, outer]
  }
  return undefined
}

/** Generates mostly valid messages, some corrupted ones and a few extreme ones. */
export function damagedMessage(type: protobuf.Type): fc.Arbitrary<Buffer> {
  const message = randomMessage(type)
  const excess = fc.constantFrom(manyTimes, endless, nested)
  return fc.oneof(
    { weight: 20, arbitrary: message },
    {
      weight: 10,
      arbitrary: fc
        .tuple(message, fc.array(mutation, { minLength: 1, maxLength: 2 }))
        .map(([bytes, mutations]) => mutations.reduce(mutated, bytes)),
    },
    { weight: 1, arbitrary: fc.tuple(message, excess).map(([bytes, make]) => make(type, bytes)) },
  )
}
