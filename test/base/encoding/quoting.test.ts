import { expect, test, vi } from 'vitest'
import { abridge, escapeControls, excerpt, quote } from '../../../src/base/encoding/quoting.js'

test('short printable input is unchanged', () => {
  expect(excerpt('a "b" é\t\\')).toBe('a "b" é\t\\')
  expect(quote('a "b" é\t\\')).toBe(JSON.stringify('a "b" é\t\\'))
  expect(excerpt('x'.repeat(200))).toBe('x'.repeat(200))
  expect(abridge('é'.repeat(512))).toBe('é'.repeat(512))
})

test.each([
  ['x', 'x'.repeat(200)],
  ['€', '€'.repeat(66)],
  ['😀', '😀'.repeat(50)],
  ['\x1b', '\\u001b'.repeat(33)],
])('a long run of %j is truncated to 200 bytes at a character boundary', (character, kept) => {
  expect(excerpt(character.repeat(1_000_000))).toBe(`${kept}...`)
  expect(quote(character.repeat(1_000_000))).toBe(`"${kept}..."`)
})

test.each(['x', 'é', '€', '😀'])('a long message of %j keeps both ends', (character) => {
  const message = abridge(`name: ${character.repeat(1_000_000)} is unknown`)
  expect(message).toMatch(new RegExp(`^name: ${character}+\\.{3}${character}+ is unknown$`, 'u'))
  expect(Buffer.byteLength(message)).toBeLessThanOrEqual(1024)
})

test('terminal control characters are escaped', () => {
  expect(escapeControls('\0\x07\x1b[2J\r\n\x7f\x9b\u202e')).toBe(
    '\\u0000\\u0007\\u001b[2J\\r\\n\\u007f\\u009b\\u202e',
  )
})

test.each(['"', '\n', '\x7f', 'é', '😀', '\ud83d'])('%j is quoted whole or not at all', (last) => {
  const escaped = escapeControls(JSON.stringify(last).slice(1, -1))
  for (let length = 190; length <= 201; length++) {
    const start = 'x'.repeat(length)
    const fits = length + Buffer.byteLength(escaped) <= 200
    expect(quote(start + last)).toBe(fits ? `"${start}${escaped}"` : `"${start.slice(0, 200)}..."`)
  }
})

test('a short text is escaped in one piece', () => {
  using stringify = vi.spyOn(JSON, 'stringify')
  quote('é"'.repeat(40))
  expect(stringify.mock.calls.length).toBe(1)
})
