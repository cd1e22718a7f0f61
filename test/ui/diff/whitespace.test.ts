import { expect, test } from 'vitest'
import { differOnlyInWhitespace, markWhitespaceInLines } from '../../../src/ui/diff/whitespace.js'

test.each([
  ['a\n', 'a', true],
  ['\ufeffa', 'a', true],
  ['a', 'a', false],
  ['a ', 'b', false],
  [' ', undefined, false],
])('%j and %j differ only in whitespace: %s', (one, other, expected) => {
  expect(differOnlyInWhitespace(one, other)).toBe(expected)
})

test('each kind of whitespace has its own mark, and the lines stay', () => {
  expect(markWhitespaceInLines('a \t\u00a0\r\nb\rc\n')).toBe('a·\\t\\u00a0\\r\\n\nb\\r\nc\\n')
})
