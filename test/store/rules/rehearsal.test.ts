import { expect, test } from 'vitest'
import { anonymous } from '../../../src/base/caller.js'
import { KeyChange } from '../../../src/wire/index.js'
import { bytes, rejection } from '../../support/requests.js'
import type { Store } from '../store-cluster.js'
import { enableAuthFor, put, setQuota, setSchema, startWithRules } from './rules-cluster.js'

const upTo50 = { additionalProperties: { type: 'integer', maximum: 50 } }

function check(store: Store, values: Record<string, string>, options = {}) {
  const changes = Object.entries(values).map(([key, value]) =>
    KeyChange.create({ key: bytes(key), value: bytes(value) }),
  )
  return store.imports.check({ changes }, options)
}

test('a check changes nothing, not even the verdict on the next write', async () => {
  await using started = await startWithRules(1)
  const { leader: store, wait } = started
  await wait(setSchema(store, 'shop/', { dependentRequired: { cert: ['chain'] } }))
  const { commit } = store.getRaftStatus()
  expect(await rejection(wait(check(store, { 'shop/cert': 'a' })))).toBe('schema-violation')
  await wait(check(store, { 'shop/chain': 'a' }))
  expect(store.getRaftStatus().commit).toBe(commit)
  expect(await rejection(wait(put(store, 'shop/cert', 'a')))).toBe('schema-violation')
})

test('a check needs write permission, and uses only the schemas that the caller may read', async () => {
  await using started = await startWithRules(1)
  const { leader: store, wait } = started
  await wait(setSchema(store, 'shop/', { properties: { own: { required: ['hidden'] } } }))
  for (const prefix of ['shop/own/', 'drop/']) await wait(setSchema(store, prefix, upTo50))
  const ann = await wait(enableAuthFor(store, 'shop/own/', 'drop/'))
  const outcome = (values: Record<string, string>, options = ann) =>
    wait(check(store, values, options)).then(
      () => 'passed',
      ({ code }) => code,
    )
  expect(await outcome({ 'shop/own/a': '51' })).toBe('schema-violation')
  expect(await outcome({ 'shop/own/a': '1', 'drop/a': '51' })).toBe('passed')
  expect(await outcome({ 'drop/a': '51' })).toBe('passed')
  for (const key of ['shop/other', 'elsewhere'])
    expect(await outcome({ 'shop/own/a': '51', [key]: '1' })).toBe('permission-denied')
  expect(await outcome({ 'shop/own/a': '51' }, { caller: anonymous })).toBe('user-name-empty')
  expect(await rejection(wait(put(store, 'shop/own/a', '1', ann)))).toBe('schema-violation')
})

test("checks are limited by the prefix's write rate", async () => {
  await using started = await startWithRules(1)
  const { leader: store, wait } = started
  await wait(setSchema(store, 'shop/', upTo50))
  await wait(setQuota(store, 'shop/', { writesPerSecond: 1 }))
  const startMs = started.cluster.clock.nowMs()
  await wait(Promise.all(Array.from({ length: 4 }, () => check(store, { 'shop/a': '1' }))))
  expect(started.cluster.clock.nowMs() - startMs).toBeCloseTo(3000, -3)
})
