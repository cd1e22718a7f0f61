import { expect, test } from 'vitest'
import { questionAbout } from '../../../src/ui/keys/syntax.js'

test.each([
  ['"db.one"', '"db.two', 'is valid JSON'],
  ['"db.one"', 'db.two', 'is valid JSON'],
  ['true', 'True', 'is valid JSON'],
  ['80', '', 'is valid JSON'],
  ['80', '"80"', 'from number to string'],
  ['\ufeff[1]\r\n', '{}', 'from array to object'],
  ['{}', 'null', 'from object to null'],
  ['a: 1', 'a: [', 'is valid YAML'],
])('asks before replacing %j with %j', (before, after, text) => {
  expect(questionAbout(before, after)?.consequence).toContain(text)
})

test.each([
  ['80', '0.5'],
  ['"a"', '"b"\n'],
  ['plain', '"other'],
  ['', '1'],
])('replaces %j with %j without asking', (before, after) => {
  expect(questionAbout(before, after)).toBeUndefined()
})
