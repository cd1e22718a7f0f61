import { expect, test } from 'vitest'
import { crc32c, crc32cOfView } from '../../../src/base/encoding/crc32c.js'

test('matches the CRC-32C check value', () => {
  expect(crc32c(Buffer.from('123456789'))).toBe(0xe3069283)
})

test('does not depend on alignment or chunking', () => {
  const text = 'The quick brown fox jumps over the lazy dog'
  const expected = 0x22620404
  for (let offset = 0; offset < 9; offset++) {
    const buffer = Buffer.concat([Buffer.alloc(offset), Buffer.from(text)])
    expect(crc32c(buffer, 0, offset)).toBe(expected)
    expect(crc32c(buffer.subarray(offset))).toBe(expected)
    for (let cut = 0; cut <= text.length; cut++) {
      const first = crc32c(buffer, 0, offset, offset + cut)
      expect(crc32c(buffer, first, offset + cut)).toBe(expected)
    }
  }
})

test('gives long inputs the same checksum as their bytes one at a time', () => {
  const bytes = Buffer.from(Array.from({ length: 700 }, (_unused, at) => (at * at + 7 * at) % 251))
  for (const offset of [0, 1, 2, 3]) {
    const view = bytes.subarray(offset)
    let expected = 0xdeadbeef
    for (let end = 6; end <= view.length; end++) {
      expected = crc32c(view, expected, end - 1, end)
      expect(crc32c(view, 0xdeadbeef, 5, end)).toBe(expected)
    }
  }
})

test('gives a view the same checksum as its bytes', () => {
  const bytes = Uint8Array.from({ length: 100 }, (_unused, at) => (at * at + 7 * at) % 251)
  const view = new DataView(bytes.buffer)
  for (const start of [0, 1, 17]) {
    for (let end = start; end <= bytes.length; end++) {
      expect(crc32cOfView(view, start, end)).toBe(crc32c(bytes, 0, start, end))
    }
  }
})
