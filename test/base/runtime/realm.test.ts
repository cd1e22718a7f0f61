import { runInNewContext } from 'node:vm'
import { expect, test } from 'vitest'
import { messageOf } from '../../../src/base/errors/errors.js'
import { isError, isPromise, isUint8Array } from '../../../src/base/runtime/realm.js'
import { createMetastore } from '../../support/embedded-server.js'

test.each([
  { check: isError, source: 'new TypeError("x")' },
  { check: isPromise, source: 'Promise.resolve()' },
  { check: isUint8Array, source: 'new Uint8Array(1)' },
])('recognizes $source from this realm and from another', ({ check, source }) => {
  expect(check(runInNewContext(source))).toBe(true)
  const local = [new TypeError('x'), Promise.resolve(), Buffer.of(0)]
  expect(local.filter((value) => check(value))).toHaveLength(1)
  const others = [undefined, null, 'text', 1n, { message: 'x' }, [], new Uint16Array(1)]
  expect(others.filter((value) => check(value))).toEqual([])
})

test('reads the message of an error from another realm', () => {
  expect(messageOf(runInNewContext('new Error("foreign")'))).toBe('foreign')
})

test('stores bytes from another realm as bytes', async () => {
  const bytes: Uint8Array = runInNewContext('Uint8Array.of(104, 105)')
  await using server = await createMetastore({ seed: { seeded: bytes } })
  await server.client.bytes().put('put', bytes)
  expect([await server.client.get('seeded'), await server.client.get('put')]).toEqual(['hi', 'hi'])
})
