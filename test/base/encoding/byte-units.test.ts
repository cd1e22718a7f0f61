import { expect, test } from 'vitest'
import { scaleBytes } from '../../../src/base/encoding/byte-units.js'

test.each([
  [0, 0, 'B'],
  [1023, 1023, 'B'],
  [1024, 1, 'KiB'],
  [1.5 * 2 ** 30, 1.5, 'GiB'],
  [2 ** 50, 1024, 'TiB'],
])('%d bytes are %d %s', (bytes, value, unit) => {
  expect(scaleBytes(bytes)).toEqual({ value, unit })
})

test('the unit stays within its bounds', () => {
  expect(scaleBytes(512, 'KiB', 'GiB')).toEqual({ value: 0.5, unit: 'KiB' })
  expect(scaleBytes(2 ** 40, 'KiB', 'GiB')).toEqual({ value: 1024, unit: 'GiB' })
})
