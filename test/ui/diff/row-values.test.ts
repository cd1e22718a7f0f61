import { expect, test } from 'vitest'
import { bytesOf } from '../../../src/ui/base/bytes.js'
import { rowValues } from '../../../src/ui/diff/row-values.js'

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

test('a row masks a secret that only the whole of a large value reveals', () => {
  const text = (password: string) =>
    JSON.stringify(`${'a: 1\n'.repeat(400)}password: ${password}\n${'b: 2\n'.repeat(4000)}`)
  const shown = rowValues('settings', { before: text('hunter2'), after: text('swordfish') })
  expect(`${shown.before} ${shown.after}`).not.toMatch(/hunter2|swordfish/)
})

test('a row shows a difference at the end of a large value', () => {
  const large = 'x'.repeat(100_000)
  expect(rowValues('large', { before: `${large}1`, after: `${large}2` }).after).toBe('…xxxxxxxx2')
})
