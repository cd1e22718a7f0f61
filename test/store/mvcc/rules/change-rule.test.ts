import { expect, test } from 'vitest'
import { MemoryEngine } from '../../../../src/store/engine/index.js'
import { KeyValueState, readSettings } from '../../../../src/store/mvcc/index.js'
import type { Command } from '../../../../src/wire/index.js'
import { applyAll } from '../apply-commands.js'
import { operation } from '../state-harness.js'
import {
  changeRule,
  openState,
  put,
  resultOf,
  schemaOf,
  setQuota,
  setSchema,
  shopState,
} from './rule-commands.js'

const withFiles = (names: readonly string[]) =>
  changeRule('a/', { setSchema: { files: names.map((name) => ({ name, json: '{}' })) } })
const schemaOfBytes = (bytes: number) => schemaOf(' '.repeat(bytes - 'schema.json'.length))

test.each<[string, Command]>([
  ['must set or remove', changeRule('a/', {})],
  ['must set or remove', changeRule('a/', { removeSchema: true, removeQuota: true })],
  ['must not be empty', setQuota('', 1)],
  ['longer than 1024 bytes', setQuota('a'.repeat(1025), 1)],
  ['is reserved', setQuota('__', 1)],
  ['is reserved', setQuota('__metastore/topics/', 1)],
  ['must limit bytes', setQuota('a', 0)],
  ['whole numbers', setQuota('a', 2 ** 53)],
  ['whole numbers', setQuota('a', 5, -1)],
  ['must end with "/"', changeRule('a', { setSchema: schemaOf() })],
  ['valid UTF-8', changeRule('\xff/', { setSchema: schemaOf() })],
  ['has no files', withFiles([])],
  ['unique name', withFiles(['a', 'a'])],
  ['unique name', withFiles([''])],
  ['more than 100 files', withFiles(Array.from({ length: 101 }, (_, at) => `${at}`))],
  ['larger than 256 KiB', changeRule('a/', { setSchema: schemaOfBytes(256 * 1024 + 1) })],
])('rejects an invalid rule: %s', async (problem, command) => {
  const state = await openState()
  expect((await applyAll(state, command))?.response).toMatchObject({
    code: 'invalid-rule',
    message: expect.stringContaining(problem),
  })
  expect(state.rules.all).toEqual([])
})

test('changes the schema and the quota independently, without a revision', async () => {
  const state = await shopState()
  const quota = { bytes: 1, writesPerSecond: 2 }
  await applyAll(state, changeRule('shop/', { setQuota: quota }))
  expect(state.rules.all).toMatchObject([{ prefix: 'shop/', schema: schemaOf(), quota }])
  await applyAll(state, changeRule('shop/', { removeSchema: true }))
  expect(state.rules.all).toEqual([{ prefix: 'shop/', schemaDigest: '', quota }])
  const again = await applyAll(state, changeRule('shop/', { removeSchema: true }))
  expect(again?.response).toMatchObject({
    code: 'rule-not-found',
    message: '"shop/" has no schema',
  })
  await applyAll(state, changeRule('shop/', { removeQuota: true }))
  expect(state.rules.all).toEqual([])
  expect(await resultOf(state, changeRule('shop/', { removeQuota: true }))).toBe('rule-not-found')
  expect(state.revision).toBe(3)
})

test('sets a schema only on the settings that were validated', async () => {
  const state = await openState()
  await applyAll(state, put('shop/a'), operation.grant(5n))
  const stale = await setSchema(state, 'shop/')
  await applyAll(state, put('shop/a', 'new'))
  expect(await resultOf(state, stale)).toBe('schema-conflict')
  const fresh = await setSchema(state, 'shop/')
  await applyAll(state, put('shop/lock', 'v', 5n), put('shop0'))
  expect(await resultOf(state, fresh)).toBe('ok')
})

test('limits the number of prefixes, but still changes their rules', async () => {
  const state = await openState()
  for (let at = 0; at < 1000; at++) await applyAll(state, setQuota(`${at}/`, 1))
  expect(await resultOf(state, setQuota('more/', 1))).toBe('invalid-rule')
  expect(await resultOf(state, setQuota('5/', 2))).toBe('ok')
})

test('limits the size of all schemas, but still replaces one', async () => {
  const state = await openState()
  const largest = { setSchema: schemaOfBytes(256 * 1024) }
  for (let at = 0; at < 16; at++) await applyAll(state, changeRule(`${at}/`, largest))
  expect(await resultOf(state, await setSchema(state, 'more/'))).toBe('invalid-rule')
  expect(await resultOf(state, changeRule('5/', largest))).toBe('ok')
})

test.each([
  ['20000 settings', 20_000, ''],
  ['8 MiB of settings', 8, 'x'.repeat(1024 * 1024 - 3)],
])('a schema covers at most %s', async (limit, count, value) => {
  const state = await KeyValueState.open(new MemoryEngine())
  const steps = Array.from({ length: count }, (_, at) => ({ key: `a/${at}`, value }))
  await applyAll(state, operation.txn(steps.map((step) => ({ kind: 'put', ...step }))))
  await applyAll(state, operation.grant(5n), put('a/lock', 'v', 5n))
  expect(await state.compare(readSettings, 'a/')).toHaveLength(count)
  const outcome = await applyAll(state, put('a/more'), changeRule('a/', { setSchema: schemaOf() }))
  expect(outcome?.response).toMatchObject({
    code: 'schema-check-failed',
    message: expect.stringContaining(`it would have more than ${limit};`),
  })
})
