import type { HpackDecoder } from '../../../../src/net/http2/hpack/decoder.js'
import { type HeaderField, HpackError } from '../../../../src/net/http2/hpack/tables.js'

export const firstDynamicIndex = 62

/** Parses hex digits, ignoring spaces. */
export function hex(text: string): Buffer {
  return Buffer.from(text.replaceAll(/\s/g, ''), 'hex')
}

/** Parses `name: value` lines. */
export function fields(...lines: readonly string[]): HeaderField[] {
  return lines.map((line) => {
    const split = line.indexOf(': ')
    return { name: line.slice(0, split), value: line.slice(split + 2) }
  })
}

/** A string literal without Huffman coding. */
export function raw(text: string): Buffer {
  if (text.length > 126) throw new RangeError('too long for a length of one byte')
  return Buffer.concat([Buffer.from([text.length]), Buffer.from(text, 'latin1')])
}

/** A literal with incremental indexing and a new name. */
export function inserted(name: string, value: string): Buffer {
  return Buffer.concat([hex('40'), raw(name), raw(value)])
}

/** An indexed field whose index fits into one byte. */
export function indexed(index: number): Buffer {
  if (index > 126) throw new RangeError('too large for an index of one byte')
  return Buffer.from([0x80 | index])
}

/** Reads the dynamic table, newest first, by probing each index. */
export function dynamicTable(decoder: HpackDecoder): HeaderField[] {
  const entries: HeaderField[] = []
  try {
    for (;;) entries.push(...decoder.decode(indexed(firstDynamicIndex + entries.length)).fields)
  } catch (error) {
    if (!(error instanceof HpackError)) throw error
    return entries
  }
}

export function tableBytes(entries: readonly HeaderField[]): number {
  return entries.reduce((sum, { name, value }) => sum + name.length + value.length + 32, 0)
}

export interface Step {
  readonly title: string
  readonly block: string
  readonly fields: readonly HeaderField[]
  /** The resulting dynamic table, newest first. */
  readonly table: readonly HeaderField[]
  readonly tableBytes: number
}

export interface Sequence {
  readonly title: string
  readonly maxTableBytes: number
  readonly steps: readonly Step[]
}

interface Exchange {
  readonly fields: readonly HeaderField[]
  readonly table: readonly HeaderField[]
  readonly tableBytes: number
}

const cookie = 'set-cookie: foo=ASDJKHQKBZXOQWEOPIUAXQWEOIU; max-age=3600; version=1'
const date21 = 'date: Mon, 21 Oct 2013 20:13:21 GMT'
const date22 = 'date: Mon, 21 Oct 2013 20:13:22 GMT'
const location = 'location: https://www.example.com'
const authority = ':authority: www.example.com'

const requests: readonly Exchange[] = [
  {
    fields: fields(':method: GET', ':scheme: http', ':path: /', authority),
    table: fields(authority),
    tableBytes: 57,
  },
  {
    fields: fields(
      ':method: GET',
      ':scheme: http',
      ':path: /',
      authority,
      'cache-control: no-cache',
    ),
    table: fields('cache-control: no-cache', authority),
    tableBytes: 110,
  },
  {
    fields: fields(
      ':method: GET',
      ':scheme: https',
      ':path: /index.html',
      authority,
      'custom-key: custom-value',
    ),
    table: fields('custom-key: custom-value', 'cache-control: no-cache', authority),
    tableBytes: 164,
  },
]

const responses: readonly Exchange[] = [
  {
    fields: fields(':status: 302', 'cache-control: private', date21, location),
    table: fields(location, date21, 'cache-control: private', ':status: 302'),
    tableBytes: 222,
  },
  {
    fields: fields(':status: 307', 'cache-control: private', date21, location),
    table: fields(':status: 307', location, date21, 'cache-control: private'),
    tableBytes: 222,
  },
  {
    fields: fields(
      ':status: 200',
      'cache-control: private',
      date22,
      location,
      'content-encoding: gzip',
      cookie,
    ),
    table: fields(cookie, 'content-encoding: gzip', date22),
    tableBytes: 215,
  },
]

/** RFC 7541, C.3 to C.6: consecutive blocks on one connection. */
export const sequences: readonly Sequence[] = [
  sequence('C.3 requests without Huffman', 4096, requests, [
    '8286 8441 0f77 7777 2e65 7861 6d70 6c65 2e63 6f6d',
    '8286 84be 5808 6e6f 2d63 6163 6865',
    '8287 85bf 400a 6375 7374 6f6d 2d6b 6579 0c63 7573 746f 6d2d 7661 6c75 65',
  ]),
  sequence('C.4 requests with Huffman', 4096, requests, [
    '8286 8441 8cf1 e3c2 e5f2 3a6b a0ab 90f4 ff',
    '8286 84be 5886 a8eb 1064 9cbf',
    '8287 85bf 4088 25a8 49e9 5ba9 7d7f 8925 a849 e95b b8e8 b4bf',
  ]),
  sequence('C.5 responses without Huffman', 256, responses, [
    `4803 3330 3258 0770 7269 7661 7465 611d 4d6f 6e2c 2032 3120 4f63 7420 3230 3133 2032 303a
     3133 3a32 3120 474d 546e 1768 7474 7073 3a2f 2f77 7777 2e65 7861 6d70 6c65 2e63 6f6d`,
    '4803 3330 37c1 c0bf',
    `88c1 611d 4d6f 6e2c 2032 3120 4f63 7420 3230 3133 2032 303a 3133 3a32 3220 474d 54c0 5a04
     677a 6970 7738 666f 6f3d 4153 444a 4b48 514b 425a 584f 5157 454f 5049 5541 5851 5745 4f49
     553b 206d 6178 2d61 6765 3d33 3630 303b 2076 6572 7369 6f6e 3d31`,
  ]),
  sequence('C.6 responses with Huffman', 256, responses, [
    `4882 6402 5885 aec3 771a 4b61 96d0 7abe 9410 54d4 44a8 2005 9504 0b81 66e0 82a6 2d1b ff6e
     919d 29ad 1718 63c7 8f0b 97c8 e9ae 82ae 43d3`,
    '4883 640e ffc1 c0bf',
    `88c1 6196 d07a be94 1054 d444 a820 0595 040b 8166 e084 a62d 1bff c05a 839b d9ab 77ad 94e7
     821d d7f2 e6c7 b335 dfdf cd5b 3960 d5af 2708 7f36 72c1 ab27 0fb5 291f 9587 3160 65c0 03ed
     4ee5 b106 3d50 07`,
  ]),
]

function sequence(
  title: string,
  maxTableBytes: number,
  exchanges: readonly Exchange[],
  blocks: readonly string[],
): Sequence {
  const chapter = title.slice(0, title.indexOf(' '))
  const steps = exchanges.map((exchange, index) => ({
    ...exchange,
    title: `${chapter}.${index + 1}`,
    block: blocks[index] ?? '',
  }))
  return { title, maxTableBytes, steps }
}
