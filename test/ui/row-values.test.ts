import { expect, test } from 'vitest'
import { bytesOf } from '../../src/ui/base/bytes.js'
import { rowValues } from '../../src/ui/diff/row-values.js'

const start = 'x'.repeat(300)

test.each([
  ['port', '80', '8080', '80', '8080'],
  ['added', undefined, '', undefined, '(empty)'],
  ['deleted', 'a\r\nb', undefined, 'a ↵ b', undefined],
  ['long', `${start}1`, `${start}2`, '…xxxxxxxx1', '…xxxxxxxx2'],
  ['wide', '変更変更変更変更1', '変更変更変更変更2', '…更変更1', '…更変更2'],
  ['password', 'hush1', 'hush2', '********', '******** (changed)'],
  ['url', 'pg://u:hush@a', 'pg://u:hush@b', '…*******@a', '…*******@b'],
])('a row shows both values of %s', (key, before, after, shownBefore, shownAfter) => {
  const values = { before: before && bytesOf(before), after: after && bytesOf(after) }
  expect(rowValues(key, values)).toEqual({ before: shownBefore, after: shownAfter })
})

test('a row does not skip to a password that is cut off by the search for secrets', () => {
  const url = (end: string) => `${'x'.repeat(16 * 1024 - 14)} pg://u:hush${end}@host`
  expect(rowValues('url', { before: url('111'), after: url('222') }).after).not.toContain('hush')
})
