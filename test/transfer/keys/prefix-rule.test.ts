import { expect, test } from 'vitest'
import { fromText } from '../../../src/transfer/index.js'
import {
  folderOf,
  folderOfBytes,
  namesOneKey,
  widePrefixProblem,
} from '../../../src/transfer/keys/prefix-rule.js'

test.each([
  ['shop', 'shop/'],
  ['v2', 'v2/'],
  ['café', 'café/'],
  ['店', '店/'],
  ...['', 'shop/', 'shop:', 'shop.', 'shop_', 'shop-', 'shop→'].map((same) => [same, same]),
])('%j means %j, as text and as bytes', (prefix, folder) => {
  expect(folderOf(prefix)).toBe(folder)
  expect(folderOfBytes(fromText(prefix))).toBe(fromText(folder))
})

test('"" is always too wide, and "/" only for a deletion', () => {
  const rejected = (use) => ['', '/', '/a/', 'a'].filter((each) => widePrefixProblem(each, use))
  expect([rejected('read'), rejected('delete')]).toEqual([[''], ['', '/']])
})

test.each([
  ['db', [['db', 'db-replica']], true],
  ['db', [['db', 'db/host']], false],
  ['db', [['db-replica']], false],
  ['db', [[], ['db']], true],
  ['db', [['db/host'], ['db']], false],
  ['db:', [['db:']], false],
])('%s among %j names one key: %s', async (text, revisions, isKey) => {
  const hasKeys = async ({ name, isKey }, keys) =>
    keys.some((key) => (isKey ? key === name : key.startsWith(name)))
  expect(await namesOneKey(text, revisions, hasKeys)).toBe(isKey)
})
