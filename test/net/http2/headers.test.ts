import { expect, test } from 'vitest'
import { HeaderDecoder, RequestHeaders } from '../../../src/net/http2/headers.js'
import { HpackEncoder } from '../../../src/net/http2/hpack/encoder.js'

const maxListBytes = 64 * 1024

function fields(path: string, more: Readonly<Record<string, string>> = {}) {
  const all = { ':method': 'POST', ':scheme': 'http', ':path': path, ...more }
  return Object.entries(all).map(([name, value]) => ({ name, value }))
}

function read(decoding: HeaderDecoder, block: Buffer): RequestHeaders {
  const head = decoding.decodeRequest(block, 0, block.length)
  if (!(head instanceof RequestHeaders)) throw new Error(head)
  return head
}

test('identical header blocks share a headers object, even when several blocks alternate', () => {
  const decoding = new HeaderDecoder(maxListBytes)
  const encoder = new HpackEncoder({ maxTableBytes: 4096 })
  for (const path of ['/a', '/b']) read(decoding, encoder.encode(fields(path)))
  const [a, b] = ['/a', '/b'].map((path) => read(decoding, encoder.encode(fields(path))))
  expect([a?.path, b?.path]).toEqual(['/a', '/b'])
  for (let turn = 0; turn < 3; turn++) {
    expect(read(decoding, encoder.encode(fields('/a')))).toBe(a)
    expect(read(decoding, encoder.encode(fields('/a')))).toBe(a)
    expect(read(decoding, encoder.encode(fields('/b')))).toBe(b)
  }
})

test('an identical header block is decoded again after the dynamic table changes', () => {
  const decoding = new HeaderDecoder(maxListBytes)
  const encoder = new HpackEncoder({ maxTableBytes: 4096 })
  read(decoding, encoder.encode(fields('/a')))
  const blockOfA = encoder.encode(fields('/a'))
  expect(read(decoding, blockOfA).path).toBe('/a')
  read(decoding, encoder.encode(fields('/b')))
  expect(read(decoding, blockOfA).path).toBe('/b')
})

test('a header block that shares a prefix with the previous one is not mistaken for it', () => {
  const decoding = new HeaderDecoder(maxListBytes)
  const encoder = new HpackEncoder({ maxTableBytes: 0 })
  for (const more of [{ x: '1' }, { x: '1' }, { x: '2' }, { x: '1', y: '3' }, {}]) {
    const head = read(decoding, encoder.encode(fields('/a', more)))
    expect(Object.fromEntries(head.fields.map(({ name, value }) => [name, value]))).toEqual(more)
  }
})
