import { expect, test } from 'vitest'
import { textMatcher } from '../../../../src/api/grpc/services/text-matcher.js'

test.each([
  ['maxconn', 'db/MaxConnections'],
  ['PORT', 'größe/port'],
  ['münchen', 'MÜNCHEN'],
  ['МОСКВА', 'город москва'],
  ['ΚΟΣ', 'κοσμος'],
])('%s matches %s only if case is ignored', (text, value) => {
  expect(textMatcher(Buffer.from(text), true)(Buffer.from(value))).toBe(true)
  expect(textMatcher(Buffer.from(text), false)(Buffer.from(value))).toBe(false)
})

test('binary text is matched exactly', () => {
  const matches = textMatcher(Buffer.of(0xc0), true)
  expect(matches(Buffer.of(1, 0xc0))).toBe(true)
  expect(matches(Buffer.of(1, 0xe0))).toBe(false)
})
