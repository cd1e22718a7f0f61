import * as fc from 'fast-check'
import { describe, expect, test } from 'vitest'
import {
  EncodedKeyValues,
  EncodedRangeResponse,
  EncodingRangeResponse,
  KeyValue,
  KeyValueFieldWriter,
  RangeResponse,
} from '../../src/wire/index.js'

const header = { clusterId: 7n, memberId: 2n ** 63n, revision: 12, raftTerm: 3 }

function keyValueOf(key: string, valueBytes: number): KeyValue {
  return KeyValue.of({
    key: Buffer.from(key, 'latin1'),
    value: Buffer.alloc(valueBytes, 'v'),
    createRevision: 2,
    modRevision: 12,
    version: 4,
    lease: 9n,
  })
}

const key = fc
  .array(fc.constantFrom('a', 'b', '\0', '\u00ff'), { minLength: 1, maxLength: 4 })
  .map((units) => units.join(''))
const longKey = fc.constantFrom('a'.repeat(100), 'a'.repeat(300), 'b'.repeat(20_000))
const size = fc.constantFrom(0, 1, 100, 200, 20_000)
const rows = fc
  .dictionary(fc.oneof({ weight: 9, arbitrary: key }, { weight: 1, arbitrary: longKey }), size)
  .map((sizes) => new Map(Object.entries(sizes)))

function inOrder(sizes: ReadonlyMap<string, number>): KeyValue[] {
  return [...sizes]
    .sort(([left], [right]) => (left < right ? -1 : 1))
    .map(([name, valueBytes]) => keyValueOf(name, valueBytes))
}

/** Encodes the key-values as `RangeResponse.kvs`. */
function fieldsOf(keyValues: readonly KeyValue[]): Buffer {
  const writer = new KeyValueFieldWriter(keyValues.map(({ encoded }) => encoded.length))
  for (const { encoded } of keyValues) writer.bytes.set(encoded, writer.next())
  return writer.bytes
}

function encodedOf(keyValue: KeyValue | undefined): Buffer {
  return keyValue?.encoded ?? Buffer.alloc(0)
}

test('a response with individual keys encodes as usual', async () => {
  await fc.assert(
    fc.property(rows, fc.nat(), fc.boolean(), (sizes, count, more) => {
      const response = RangeResponse.create({ header, kvs: inOrder(sizes), more, count })
      expect(EncodingRangeResponse.encode(response).equals(RangeResponse.encode(response))).toBe(
        true,
      )
    }),
  )
})

describe('a response with pre-encoded keys', () => {
  test('is byte-identical to one with individual keys', async () => {
    await fc.assert(
      fc.property(rows, fc.nat(), fc.boolean(), (sizes, one, more) => {
        const kvs = inOrder(sizes)
        const middle = one % (kvs.length + 1)
        const fields = [fieldsOf(kvs.slice(0, middle)), fieldsOf(kvs.slice(middle))]
        const encoded = new EncodedKeyValues(fields, kvs.length)
        const response = new EncodedRangeResponse(header, encoded, more, kvs.length * 2)
        const plain = RangeResponse.create({ header, kvs, more, count: kvs.length * 2 })
        const bytes = EncodingRangeResponse.encode(response)
        expect(bytes.equals(RangeResponse.encode(plain))).toBe(true)
        expect(response.kvs).toHaveLength(kvs.length)
        expect(response.kvs.every((each, at) => each.encoded.equals(encodedOf(kvs[at])))).toBe(true)
      }),
    )
  })

  test('is sent in equivalent parts when large', () => {
    const keyValues = Array.from({ length: 40 }, (_, at) => keyValueOf(`key-${at + 10}`, 20_000))
    const parts = [0, 10, 20, 30].map((from) => fieldsOf(keyValues.slice(from, from + 10)))
    const response = new EncodedRangeResponse(header, new EncodedKeyValues(parts, 40), true, 50)
    const encoded = EncodingRangeResponse.encodeParts?.(response) ?? []
    expect(encoded.length).toBeGreaterThan(parts.length)
    const plain = RangeResponse.create({ header, kvs: keyValues, more: true, count: 50 })
    expect(Buffer.concat(encoded).equals(RangeResponse.encode(plain))).toBe(true)
    const short = new EncodedRangeResponse(header, new EncodedKeyValues([], 0), false, 0)
    expect(EncodingRangeResponse.encodeParts?.(short)).toBe(undefined)
  })

  test('decodes its keys into a private copy', () => {
    const fields = [fieldsOf([keyValueOf('a', 10), keyValueOf('b', 10)])]
    const response = () =>
      new EncodedRangeResponse(header, new EncodedKeyValues(fields, 2), false, 2)
    response().kvs[0]?.value.fill('x')
    expect(response().kvs[0]?.value.toString()).toBe('v'.repeat(10))
  })

  test('can be copied and compared like any other', () => {
    const keyValue = keyValueOf('a', 10)
    const encoded = new EncodedKeyValues([fieldsOf([keyValue])], 1)
    const response = new EncodedRangeResponse(header, encoded, true, 5)
    const plain = RangeResponse.create({ header, kvs: [keyValue], more: true, count: 5 })
    expect(Object.keys(response).sort()).toEqual(Object.keys(plain).sort())
    expect(response.kvs[0]?.encoded.equals(keyValue.encoded)).toBe(true)
    const others = RangeResponse.create({ ...response, kvs: [] })
    expect(EncodingRangeResponse.encode({ ...response, kvs: [] })).toEqual(
      RangeResponse.encode(others),
    )
    expect({ ...response }.kvs).toBe(response.kvs)
  })

  test('does not affect other responses', () => {
    const plain = RangeResponse.create({ header, kvs: [keyValueOf('a', 10)], count: 1 })
    expect(EncodingRangeResponse.encode(plain)).toEqual(RangeResponse.encode(plain))
    expect(EncodingRangeResponse.decode(RangeResponse.encode(plain)).count).toBe(1)
  })
})
