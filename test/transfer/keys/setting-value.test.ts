import { expect, test, vi } from 'vitest'
import { decodeValue } from '../../../src/transfer/keys/setting-value.js'

test.each(['0', '-0.5', ' 1E+3\n', '2e-1', 'true ', 'false', '\tnull'])('%j is JSON', (text) => {
  expect(decodeValue(text).value).toBe(JSON.parse(text))
})

test('text that only starts like a number or a literal is not parsed', () => {
  using parse = vi.spyOn(JSON, 'parse')
  const texts = ['5f3a', '10.0.0.1', '2027-01-08', '30s', '-v', '1.', 'nullable']
  const types = new Set(texts.map((text) => decodeValue(text).type))
  expect([types, parse.mock.calls.length]).toEqual([new Set(['text']), 0])
})
