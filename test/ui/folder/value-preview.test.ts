import { expect, test } from 'vitest'
import { previewOf } from '../../../src/ui/folder/value-preview.js'

const long = 'x'.repeat(300)

test.each([
  ['port', '80', { text: '80' }],
  ['lines', 'a:\r\n  b: 1', { text: 'a: b: 1' }],
  ['binary', '\x00\xff', { text: '\\x00\\xff' }],
  ['long', long, { text: `${long.slice(0, 200)}…`, fullBytes: 300 }],
  ['password', long, { text: `${long.slice(0, 200)}…`, masked: '********' }],
  ['late', `${long}\npassword: a`, { text: `${long.slice(0, 200)}…` }],
])('previews %s', (key, value, expected) => {
  expect(previewOf(key, value)).toEqual(expected)
})

test('masks a secret that only the end of its value identifies', () => {
  const { masked } = previewOf('env', JSON.stringify({ value: long, name: 'DB_PASS' }))
  expect(masked).toBe('{"value":"********","name":"DB_PASS"}')
})
