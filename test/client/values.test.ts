import { expect, test } from 'vitest'
import { textBytes } from '../../src/client/values.js'

test('half of a surrogate pair is rejected, and not stored as another character', () => {
  expect(String(textBytes('a😀', 'the key'))).toBe('a😀')
  expect(() => textBytes('a😀'.slice(0, 2), 'the key')).toThrow('lone surrogate')
})
