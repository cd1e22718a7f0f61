import { expect, test } from 'vitest'
import { offsetsFolder } from '../../../../src/domain/keys/consumer-offsets.js'
import { digestOfSchema, digestOfSettings } from '../../../../src/store/mvcc/index.js'
import { applyAll } from '../apply-commands.js'
import { operation } from '../state-harness.js'
import { planOf, put, resultOf, schemaOf, shopState } from './rule-commands.js'

// Stored log entries contain these digests, so they must never change.
test('the digests of a schema, of settings and of a plan are fixed', async () => {
  expect(digestOfSchema(schemaOf('"é"'))).toBe(
    '84e230c7c19d71358e5f2f692cda55699627650d50dca6c82bae995889f72e76',
  )
  const settings = [
    { key: 'shop/a', value: 'v' },
    { key: 'shop/b', value: '\xff' },
  ]
  expect(digestOfSettings(settings).toString('hex')).toBe(
    '6e96114cb4e1c0ad6b4ce5a28821efcbc09b7c59c27852d35b96ae2976ddea93',
  )
  const txn = operation.txn([
    { kind: 'put', key: 'shop/c', value: '' },
    { kind: 'delete', key: 'shop/a', rangeEnd: '' },
  ])
  const { digest } = await planOf(await shopState(), txn)
  expect(digest.toString('hex')).toBe(
    '4cd504cd5e13bf7f095d2a72d1a708abd3f7397121b1a054744e169ac2808ea1',
  )
})

test('the value decides whether a key that is named like consumer offsets is a setting', async () => {
  const state = await shopState()
  const key = `shop/${offsetsFolder}orders/billing`
  const editsOf = async (command: Parameters<typeof planOf>[1]) =>
    (await planOf(state, command)).schemas.flatMap(({ edits }) => [...edits])
  const offsets = JSON.stringify({ owner: 'a', topicId: 2, offsets: { 0: 1 } })
  expect(await resultOf(state, put(key, offsets))).toBe('ok')
  expect(await editsOf(put(key, 'text'))).toEqual([[key, 'text']])
  expect(await editsOf(operation.deleteRange('shop/', 'shop0'))).toEqual([
    ['shop/a', undefined],
    ['shop/b', undefined],
  ])
})

test('a put that needs a deleted key is left for the handler to reject', async () => {
  const state = await shopState()
  await applyAll(state, put('shop/lock', 'v', 5n))
  expect(await resultOf(state, operation.deleteThenKeepValue('shop/lock'))).toBe('key-not-found')
})
