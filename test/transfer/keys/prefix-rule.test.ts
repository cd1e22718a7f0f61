import { expect, test } from 'vitest'
import { MetastoreError } from '../../../src/base/errors/errors.js'
import { fromText } from '../../../src/transfer/index.js'
import {
  folderOf,
  folderOfBytes,
  namesOneKey,
  widePrefixProblem,
} from '../../../src/transfer/keys/prefix-rule.js'
import { CallError } from '../../../src/ui/base/server.js'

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

test.each([
  ['the client', new MetastoreError('permission-denied')],
  ['the web UI', new CallError(7, 'permission denied')],
])('what %s may not read counts as absent', async (_, denied) => {
  const revisions = ['now', 'before']
  const deletedFolder = ({ isKey }, revision) =>
    isKey ? Promise.reject(denied) : Promise.resolve(revision === 'before')
  const onlyKey = ({ isKey }) => (isKey ? Promise.resolve(true) : Promise.reject(denied))
  expect(await namesOneKey('shop', revisions, deletedFolder)).toBe(false)
  expect(await namesOneKey('shop', revisions, onlyKey)).toBe(true)
})

test('no other failure turns a folder into a key', async () => {
  const failure = new MetastoreError('compacted')
  const hasKeys = ({ isKey }) => (isKey ? Promise.resolve(true) : Promise.reject(failure))
  await expect(namesOneKey('shop', [1], hasKeys)).rejects.toBe(failure)
})
