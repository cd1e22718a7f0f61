import { expect, test } from 'vitest'
import { crc32c } from '../../src/base/crc32c.js'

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
