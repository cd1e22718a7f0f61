import * as fc from 'fast-check'
import { describe, expect, test } from 'vitest'
import { BlockReader, HpackDecoder } from '../../../../src/net/http2/hpack/decoder.js'
import { HuffmanDecoder } from '../../../../src/net/http2/hpack/huffman.js'
import { HpackError } from '../../../../src/net/http2/hpack/tables.js'
import {
  dynamicTable,
  fields,
  hex,
  indexed,
  inserted,
  sequences,
  tableBytes,
} from './header-blocks.js'

const integers = [
  { title: 'C.1.1: 10 in a prefix of five bits', bytes: '0a', mask: 0x1f, value: 10 },
  { title: 'C.1.2: 1337 in a prefix of five bits', bytes: '1f9a0a', mask: 0x1f, value: 1337 },
  { title: 'C.1.3: 42 from the start of a byte', bytes: '2a', mask: 0xff, value: 42 },
]

const representations = [
  {
    title: 'C.2.1: literal with indexing',
    block: '400a 6375 7374 6f6d 2d6b 6579 0d63 7573 746f 6d2d 6865 6164 6572',
    fields: fields('custom-key: custom-header'),
    table: fields('custom-key: custom-header'),
  },
  {
    title: 'C.2.2: literal without indexing',
    block: '040c 2f73 616d 706c 652f 7061 7468',
    fields: fields(':path: /sample/path'),
    table: [],
  },
  {
    title: 'C.2.3: literal never indexed',
    block: '1008 7061 7373 776f 7264 0673 6563 7265 74',
    fields: fields('password: secret'),
    table: [],
  },
  { title: 'C.2.4: indexed field', block: '82', fields: fields(':method: GET'), table: [] },
]

describe('decoding the examples in RFC 7541, appendix C', () => {
  test.each(integers)('$title', ({ bytes, mask, value }) => {
    const reader = new BlockReader(hex(bytes), new HuffmanDecoder())
    expect(reader.integer(mask)).toBe(value)
    expect(reader.hasMore()).toBe(false)
  })

  test.each(representations)('$title', ({ block, fields, table }) => {
    const decoder = new HpackDecoder({ maxTableBytes: 4096, maxListBytes: 4096 })
    expect(decoder.decode(hex(block)).fields).toEqual(fields)
    expect(dynamicTable(decoder)).toEqual(table)
  })

  test.each(sequences)('$title', ({ maxTableBytes, steps }) => {
    const decoder = new HpackDecoder({ maxTableBytes, maxListBytes: 4096 })
    for (const step of steps) {
      expect(decoder.decode(hex(step.block)), step.title).toEqual({
        fields: step.fields,
        listBytes: tableBytes(step.fields),
        tooLarge: false,
      })
      expect(dynamicTable(decoder), step.title).toEqual(step.table)
      expect(tableBytes(dynamicTable(decoder)), step.title).toBe(step.tableBytes)
    }
  })
})

/** Each entry is 40 bytes. */
const [a, b, c] = [inserted('name', 'aaaa'), inserted('name', 'bbbb'), inserted('name', 'cccc')]

describe('the dynamic table', () => {
  test('evicts the oldest field when a new one does not fit', () => {
    const decoder = newDecoder({ maxTableBytes: 80 })
    decoder.decode(Buffer.concat([a, b]))
    expect(dynamicTable(decoder)).toEqual(fields('name: bbbb', 'name: aaaa'))
    decoder.decode(c)
    expect(dynamicTable(decoder)).toEqual(fields('name: cccc', 'name: bbbb'))
  })

  test('fits a field of exactly its size, and is emptied by a field one byte larger', () => {
    const decoder = newDecoder({ maxTableBytes: 80 })
    decoder.decode(inserted('name', 'x'.repeat(44)))
    expect(dynamicTable(decoder)).toHaveLength(1)
    const { fields } = decoder.decode(inserted('name', 'x'.repeat(45)))
    expect(fields).toEqual([{ name: 'name', value: 'x'.repeat(45) }])
    expect(dynamicTable(decoder)).toEqual([])
  })

  test('may evict the entry whose name the new field refers to', () => {
    const decoder = newDecoder({ maxTableBytes: 40 })
    decoder.decode(a)
    expect(decoder.decode(hex('7e 04 62626262')).fields).toEqual(fields('name: bbbb'))
    expect(dynamicTable(decoder)).toEqual(fields('name: bbbb'))
  })

  test('preserves entry order when it grows', () => {
    const decoder = newDecoder({ maxTableBytes: 4096 })
    const values = Array.from({ length: 300 }, (_, index) => String(index).padStart(4, '0'))
    for (const value of values) decoder.decode(inserted('name', value))
    // A one-byte index can address the 65 newest entries.
    const newestFirst = values.slice(-65).reverse()
    newestFirst.forEach((value, age) => {
      expect(decoder.decode(indexed(62 + age)).fields).toEqual([{ name: 'name', value }])
    })
    const oldest = 62 + Math.floor(4096 / 40) - 1
    expect(decoder.decode(Buffer.from([0xff, oldest - 127])).fields).toEqual(fields('name: 0198'))
    expect(() => decoder.decode(Buffer.from([0xff, oldest - 126]))).toThrow('invalid table index')
  })
})

describe('a table size update', () => {
  test('evicts entries to fit the new size and keeps that size', () => {
    const decoder = newDecoder({ maxTableBytes: 4096 })
    decoder.decode(Buffer.concat([a, b, c]))
    expect(decoder.decode(hex('3f 31')).fields).toEqual([])
    expect(dynamicTable(decoder)).toEqual(fields('name: cccc', 'name: bbbb'))
    decoder.decode(a)
    expect(dynamicTable(decoder)).toEqual(fields('name: aaaa', 'name: cccc'))
  })

  test('to 0 and back empties the table', () => {
    const decoder = newDecoder({ maxTableBytes: 4096 })
    decoder.decode(Buffer.concat([a, b]))
    decoder.decode(Buffer.concat([hex('20 3fe11f'), c]))
    expect(dynamicTable(decoder)).toEqual(fields('name: cccc'))
  })

  test('lets the table grow above 4096 bytes, up to the limit', () => {
    const fillings = Buffer.concat(Array.from({ length: 205 }, () => a))
    const decoder = newDecoder({ maxTableBytes: 8192 })
    const oldest = (count: number) => Buffer.from([0xff, ...base128(61 + count - 127)])
    decoder.decode(fillings)
    expect(decoder.decode(oldest(102)).fields).toHaveLength(1)
    expect(() => decoder.decode(oldest(103))).toThrow('invalid table index')
    decoder.decode(Buffer.concat([hex('3fe13f'), fillings]))
    expect(decoder.decode(oldest(204)).fields).toHaveLength(1)
    expect(() => decoder.decode(oldest(205))).toThrow('invalid table index')
  })
})

describe('the table version', () => {
  test('stays the same when a block only reads the table', () => {
    const decoder = newDecoder({ maxTableBytes: 4096 })
    decoder.decode(a)
    const before = decoder.tableVersion
    decoder.decode(hex('3fe11f be 82 04 01 2f 10 01 61 01 62'))
    expect(decoder.tableVersion).toBe(before)
  })

  test.each([
    { change: 'an insertion', block: b, maxTableBytes: 4096 },
    { change: 'a resize that evicts entries', block: hex('20'), maxTableBytes: 4096 },
    { change: 'a resize that evicts nothing', block: hex('3fe10f'), maxTableBytes: 4096 },
    { change: 'a field too large to keep', block: inserted('n', '!'.repeat(8)), maxTableBytes: 40 },
  ])('changes with $change', ({ block, maxTableBytes }) => {
    const decoder = newDecoder({ maxTableBytes })
    decoder.decode(a)
    const before = decoder.tableVersion
    decoder.decode(block)
    expect(decoder.tableVersion).not.toBe(before)
  })

  test('stays the same when the table has a size of 0', () => {
    const decoder = newDecoder({ maxTableBytes: 0 })
    const before = decoder.tableVersion
    decoder.decode(a)
    expect(decoder.tableVersion).toBe(before)
  })
})

describe('the header list size limit', () => {
  test('allows a list of exactly that size', () => {
    const decoder = newDecoder({ maxListBytes: 80 })
    expect(decoder.decode(Buffer.concat([a, b]))).toEqual({
      fields: fields('name: aaaa', 'name: bbbb'),
      listBytes: 80,
      tooLarge: false,
    })
  })

  test('drops excess fields but still applies them to the dynamic table', () => {
    const decoder = newDecoder({ maxListBytes: 79 })
    expect(decoder.decode(Buffer.concat([a, b, indexed(2), c]))).toEqual({
      fields: fields('name: aaaa'),
      listBytes: 40 + 40 + 42 + 40,
      tooLarge: true,
    })
    expect(dynamicTable(decoder)).toEqual(fields('name: cccc', 'name: bbbb', 'name: aaaa'))
  })

  test('applies to a small block that references a large entry thousands of times', () => {
    const decoder = newDecoder({ maxTableBytes: 4096, maxListBytes: 16_384 })
    const value = 'x'.repeat(4000)
    const large = Buffer.concat([hex('40 01 6e 7f a11e'), Buffer.from(value)])
    const block = decoder.decode(Buffer.concat([large, Buffer.alloc(10_000, indexed(62))]))
    expect(block.tooLarge).toBe(true)
    expect(block.fields).toHaveLength(4)
    expect(block.listBytes).toBe(10_001 * (4000 + 1 + 32))
  })

  test('does not hide an error in the rest of the block', () => {
    const decoder = newDecoder({ maxListBytes: 0 })
    expect(() => decoder.decode(hex('82 80'))).toThrow('invalid table index')
  })
})

test('an empty block has no fields', () => {
  expect(newDecoder().decode(Buffer.alloc(0))).toEqual({
    fields: [],
    listBytes: 0,
    tooLarge: false,
  })
})

test('each byte above 127 becomes one character', () => {
  const block = Buffer.concat([hex('00 02 80ff 03 e282ac')])
  expect(newDecoder().decode(block).fields).toEqual([
    { name: '\u0080\u00ff', value: '\u00e2\u0082\u00ac' },
  ])
})

function newDecoder({ maxTableBytes = 4096, maxListBytes = 65_536 } = {}): HpackDecoder {
  return new HpackDecoder({ maxTableBytes, maxListBytes })
}

function base128(value: number): number[] {
  return value < 128 ? [value] : [(value & 127) | 128, ...base128(value >>> 7)]
}

const malformed = [
  { what: 'index 0', block: '80', message: 'invalid table index' },
  { what: 'an index into an empty dynamic table', block: 'be', message: 'invalid table index' },
  { what: 'an index far out of range', block: 'ff8001', message: 'invalid table index' },
  { what: 'an invalid name index with indexing', block: '7e 00', message: 'invalid table index' },
  { what: 'an invalid name index', block: '0f 2f 00', message: 'invalid table index' },
  { what: 'a size update after a field', block: '82 20', message: 'update after a field' },
  { what: 'a size above the limit', block: '3fe21f', message: 'table size exceeds the limit' },
  { what: 'a truncated integer', block: 'ff', message: 'truncated' },
  { what: 'an unterminated integer', block: 'ff80', message: 'truncated' },
  { what: 'a literal without a name', block: '40', message: 'truncated' },
  { what: 'a literal without a value', block: '40 01 61', message: 'truncated' },
  { what: 'a name longer than the block', block: '40 03 6161', message: 'truncated' },
  { what: 'a value longer than the block', block: '04 02 61', message: 'truncated' },
  { what: 'a length far beyond the block', block: '04 7f ffffff7f 61', message: 'truncated' },
  { what: 'an integer of 33 bits', block: 'ff 81ffffff0f', message: 'integer too large' },
  { what: 'an integer of 35 bits', block: 'ff ffffffff7f', message: 'integer too large' },
  { what: 'six continuation bytes', block: 'ff 808080808000', message: 'integer too long' },
  { what: 'the end-of-string symbol', block: '04 84 ffffffff', message: 'end-of-string' },
  {
    what: 'the end-of-string symbol after other symbols',
    block: '04 85 1fffffffff',
    message: 'end-of-string',
  },
  { what: 'padding of zeros', block: '04 81 18', message: 'invalid Huffman padding' },
  { what: 'padding with one zero', block: '04 81 1e', message: 'invalid Huffman padding' },
  { what: 'padding of eight bits', block: '04 82 1fff', message: 'invalid Huffman padding' },
  { what: 'only a padding byte', block: '04 81 ff', message: 'invalid Huffman padding' },
  { what: 'a truncated code', block: '04 82 ffc0', message: 'invalid Huffman padding' },
]

describe('a malformed block', () => {
  test.each(malformed)('is rejected: $what', ({ block, message }) => {
    const decode = () => newDecoder().decode(hex(block))
    expect(decode).toThrow(HpackError)
    expect(decode).toThrow(message)
  })

  test('is not reported for an integer with five continuation bytes', () => {
    expect(() => newDecoder().decode(hex('ff 80ffffff0f'))).toThrow('invalid table index')
    expect(newDecoder().decode(hex('3f e19f808000')).fields).toEqual([])
  })
})

test('random bytes are decoded or rejected with an HpackError', async () => {
  let refused = 0
  let decoded = 0
  await fc.assert(
    fc.property(fc.array(fc.uint8Array({ maxLength: 40 }), { maxLength: 6 }), (blocks) => {
      const decoder = newDecoder()
      for (const block of blocks) {
        try {
          const { fields, listBytes } = decoder.decode(Buffer.from(block))
          expect(listBytes).toBeGreaterThanOrEqual(fields.length * 32)
          decoded += 1
        } catch (error) {
          expect(error).toBeInstanceOf(HpackError)
          refused += 1
        }
      }
    }),
    { numRuns: 2000 },
  )
  expect(Math.min(refused, decoded)).toBeGreaterThan(100)
})
