import { expect, test } from 'vitest'
import { RowChecksum } from '../../../../src/store/engine/level/level-database.js'

test.each([0, 1, 15, 16, 508, 509, 510])(
  'a row with a value of %i bytes is rejected if its key or a byte differs',
  (length) => {
    const checksum = new RowChecksum()
    const value = Buffer.alloc(length, 'value')
    const stored = Buffer.from(checksum.encode('key', value))
    expect(checksum.decode('key', stored)).toEqual(value)
    for (const key of ['kez', 'ke', 'ke\u0179']) {
      expect(() => checksum.decode(key, stored)).toThrow('checksum mismatch')
    }
    for (const at of [0, length >> 1, length, length + 3]) {
      const byte = stored[at] as number
      stored[at] = byte ^ 1
      expect(() => checksum.decode('key', stored)).toThrow('checksum mismatch')
      stored[at] = byte
    }
  },
)
