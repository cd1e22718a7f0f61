import { expect, test } from 'vitest'
import {
  concernsImport,
  defaultTransactionLimits,
  importWarnings,
  planImport,
  planUndo,
  readImportFile,
  readTopics,
} from '../../src/transfer/index.js'

const stored = (key: string, value = '') => ({ key, value, modRevision: 1, isLeased: false })
const options = {
  prefix: '',
  limits: defaultTransactionLimits,
  firstKeys: undefined,
  hints: { prune: '' },
}

/** Returns the keys that a prune deletes, with a file that has only `db/port`. */
async function pruned(prefix: string, current, force = false) {
  const file = await readImportFile(Buffer.from('{"db":{"port":1}}'), { prefix })
  const { changes } = planImport(file, current, { prune: true, force })
  return changes.filter(({ after }) => after === undefined).map(({ key }) => key)
}

test.each([
  ['shop', ['shop/old', 'shopping', 'shop-secrets/key'], ['shop/old']],
  ['shop:', ['shop:debug/open', 'shop/old'], ['shop:debug/open']],
  ['shop_', ['shop_db/old', 'shop_old'], ['shop_db/old', 'shop_old']],
])('the prefix %s prunes of %j only %j', async (prefix, keys, deleted) => {
  const current = keys.map((key) => stored(key))
  expect(await pruned(prefix, current)).toEqual(deleted)
})

test('a prefix for flat keys prunes another folder only with force', async () => {
  const current = [stored('shop-staging/port')]
  await expect(pruned('shop-', current)).rejects.toThrow('delete the folder "shop-staging/"')
  expect(await pruned('shop-', current, true)).toHaveLength(1)
})

test.each([
  [5, 0, false],
  [6, 6, false],
  [6, 5, true],
  [6, 0, true],
])('a prune of %i keys that keeps %i needs force: %s', async (deleted, kept, needsForce) => {
  const keys = (name, length) => Array.from({ length }, (_, at) => stored(`a/${name}${at}`))
  const locks = keys('lock', 10).map((entry) => ({
    ...entry,
    isLeased: true,
    isCoordination: true,
  }))
  const file = { prefix: 'a/', entries: [...keys('kept', kept), ...keys('new', 10)] }
  const current = [...keys('old', deleted), ...keys('kept', kept), ...locks]
  const plan = (force) => planImport(file, current, { prune: true, force })
  if (needsForce) expect(() => plan(false)).toThrow(`delete 6 of the ${6 + kept} keys under "a/"`)
  expect(plan(needsForce).changes).toHaveLength(deleted + 10)
})

test.each([
  ['yaml', 'a: é', '"\\u00e9"', undefined],
  ['yaml', 'a: "80"', '80', '"80"'],
  ['yaml', 'a: 80', '"80"', '80'],
  ['yaml', 'a: 1.10', '1.1', '1.10'],
  ['yaml', 'a: ""', 'null', ''],
  ['yaml', 'a: x', '\xff', 'x'],
  ['env', 'a=80', '"80"', undefined],
  ['env', 'a=1.10', '1.10', undefined],
  ['env', 'a=', 'null', undefined],
  ['env', 'a=null', 'null', '"null"'],
  ['env', 'a=81', '"80"', '"81"'],
  ['env', 'a=81', '80', '81'],
])('the %s file %j over the stored %s writes %s', async (format, text, before, after) => {
  const file = await readImportFile(Buffer.from(text), { format })
  expect(planImport(file, [stored('a', before)], {}).changes[0]?.after).toBe(after)
})

test.each([
  ['a: x', true, 'x', '"x"'],
  ['a: x', false, '"x"', 'x'],
  ['[{"key":"a","flags":0,"value":"eA=="}]', undefined, '"x"', 'x'],
])('%j with typed: %s is compared by its bytes', async (text, typed, before, after) => {
  const file = await readImportFile(Buffer.from(text), { typed })
  expect(planImport(file, [stored('a', before)], {}).changes[0]?.after).toBe(after)
})

test('a configuration file cannot add a key below a stored one, unless that is leased', async () => {
  const changes = [{ key: 'db/port', before: undefined, after: '1' }]
  const check = (isLeased: boolean, isDump: boolean) =>
    importWarnings(changes, {
      ...options,
      isDump,
      firstKeys: async () => [{ ...stored('db'), isLeased }],
    })
  await expect(check(false, false)).rejects.toThrow(/^"db": .*delete it/)
  expect(await check(true, false)).toEqual([expect.stringContaining('lease')])
  expect(await check(false, true)).toEqual([expect.stringContaining('delete it')])
})

test('the search for keys that cannot be nested stops at the first rejection', async () => {
  const changes = Array.from({ length: 300 }, (_, at) => ({
    key: `${at}`,
    before: undefined,
    after: '',
  }))
  let reads = 0
  const firstKeys = async () => void reads++
  expect(await importWarnings(changes, { ...options, firstKeys })).toEqual([])
  expect(reads).toBe(1)
})

const offsets = (next: number) => JSON.stringify({ topicId: 1, owner: 'o', offsets: { 0: next } })

test.each([
  ['shop/__consumers/t/c', offsets(1), true],
  ['shop/eu:__consumers/t/a/b', offsets(1), true],
  ['shop/__consumers/t/c', 'null', false],
  ['shop/__consumers/t/c', '{"topicId":1,"offsets":{}}', false],
  ['shop/__consumers/t', offsets(1), false],
  ['shop/consumers/t/c', offsets(1), false],
])('%s = %s belongs to a consumer: %s', async (key, value, isSkipped) => {
  const entry = stored(key, value)
  const file = await readImportFile(Buffer.from('{"port":1}'), { prefix: 'shop/' })
  const keys = [{ key, before: undefined, after: entry, current: entry }]
  for (const { skipped, changes } of [
    planImport(file, [entry], { prune: true }),
    planUndo(2, { keys, hasTopicMetadata: false }, defaultTransactionLimits),
  ]) {
    expect(skipped).toEqual(isSkipped ? [key] : [])
    expect(changes.some((change) => change.key === key)).toBe(!isSkipped)
  }
  expect(concernsImport(planImport(file, [], {}))(entry)).toBe(!isSkipped)
})

const lost = stored('__consumers/t/c', offsets(1))

test.each([
  ['were overwritten', lost, stored(lost.key, 'junk'), true],
  [
    'are in a look-alike namespace',
    stored(`__consumers/x/${lost.key}`, lost.value),
    undefined,
    true,
  ],
  ['were leased', { ...lost, isLeased: true }, undefined, false],
  ['gave way to a leased key', lost, { ...stored(lost.key), isLeased: true }, false],
  [
    'were cleared',
    { ...lost, value: lost.value.replace('{', '{"isDeleted":true,') },
    undefined,
    false,
  ],
])('an undo of offsets that %s', (_, before, current, isRestored) => {
  const keys = [{ key: before.key, before, after: current, current }]
  const hasTopic = (key) => key === '__metastore/topics/t'
  const { changes } = planUndo(2, { keys }, defaultTransactionLimits, hasTopic)
  expect(changes.map(({ after }) => after)).toEqual(isRestored ? [lost.value] : [])
})

test('a topic that may not be read counts as existing, but any other failure is an error', async () => {
  const failing = (kind) => ({ read: () => Promise.reject(new Error(kind)), kindOf: () => kind })
  expect((await readTopics(failing('denied'), [lost]))('__metastore/topics/t', 1)).toBe(true)
  await expect(readTopics(failing('unknown'), [lost])).rejects.toThrow('unknown')
})

test.each([undefined, 'same', 'other'])(
  'an import neither writes nor guards a rollout state key whose value is %s',
  (value) => {
    const key = 'a/.rollout/0123456789abcdef/record'
    const file = { prefix: 'a/', isDump: true, entries: [{ key, value: 'same' }] }
    for (const prune of [false, true]) {
      const plan = planImport(file, value ? [stored(key, value)] : [], { prune })
      expect(plan).toMatchObject({ changes: [], unchangedEntries: [], skipped: [key] })
      expect(concernsImport(plan)(stored(key))).toBe(false)
    }
  },
)
