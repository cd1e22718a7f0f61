import { expect, test, vi } from 'vitest'
import { decodeValue, parseSetting } from '../../../src/transfer/keys/setting-value.js'

test.each(['0', '-0.5', ' 1E+3\n', '2e-1', 'true ', 'false', '\tnull'])('%j is JSON', (text) => {
  expect(decodeValue(text).value).toBe(JSON.parse(text))
})

test.each(['4521e87', '12345e6', '0e12345', '123e45', '1e400', '1e-400', '+49', '0x1F'])(
  'a program gets the stored %s as text',
  (text) => expect(parseSetting(text)).toBe(text),
)

test.each(['1e6', '1000e6', '1e100', '4521e+87', '6.022e23', '0.0e-5', '1.10'])(
  'a program gets the stored %s as a number',
  (text) => expect(parseSetting(text)).toBe(Number(text)),
)

test('text that only starts like a number or a literal is not parsed', () => {
  using parse = vi.spyOn(JSON, 'parse')
  const texts = ['5f3a', '10.0.0.1', '2027-01-08', '30s', '-v', '1.', 'nullable']
  const types = new Set(texts.map((text) => decodeValue(text).type))
  expect([types, parse.mock.calls.length]).toEqual([new Set(['text']), 0])
})
