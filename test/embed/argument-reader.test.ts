import { afterAll, beforeAll, beforeEach, describe, expect, test } from 'vitest'
import { type Metastore, messages, type Store } from '../../src/index.js'
import { createMetastore } from '../support/embedded-server.js'

let server: Metastore
let store: Store

beforeAll(async () => {
  server = await createMetastore()
  store = server.store
})

afterAll(() => server.close())

beforeEach(async () => {
  await store.deleteRange({ key: '\0', rangeEnd: '\0' })
})

async function textAt(key: string): Promise<string | undefined> {
  const { kvs } = await store.range({ key })
  return kvs[0]?.value.toString()
}

describe('bytes', () => {
  test('can be strings, which are stored as UTF-8', async () => {
    await store.put({ key: 'schlüssel', value: 'größe 🎈' })
    const { kvs } = await store.range({ key: Buffer.from('schlüssel') })
    expect(kvs.map(({ value }) => value)).toEqual([Buffer.from('größe 🎈')])
  })

  test('can be strings in every request, including inside a transaction', async () => {
    const first = await store.txn({
      compare: [{ key: 'a', target: messages.CompareTarget.VERSION, version: 0 }],
      success: [
        { requestPut: { key: 'a', value: '1' } },
        { requestTxn: { success: [{ requestPut: { key: 'b', value: '2' } }] } },
      ],
    })
    const second = await store.txn({
      compare: [{ key: 'b', target: messages.CompareTarget.VALUE, value: '2' }],
      success: [{ requestRange: { key: 'a', rangeEnd: 'c' } }],
    })
    const found = second.responses[0]?.responseRange?.kvs.map(({ value }) => `${value}`)
    expect([first.succeeded, found]).toEqual([true, ['1', '2']])
    expect(await store.deleteRange({ key: 'a', rangeEnd: 'c' })).toMatchObject({ deleted: 2 })
  })

  test('are copied when the method is called', async () => {
    const key = Buffer.from('key')
    const value = Buffer.from('as said')
    const put = store.put({ key, value })
    key.fill('x')
    value.fill('x')
    await put
    expect(await textAt('key')).toBe('as said')
  })

  test('can be in shared memory', async () => {
    const value = new Uint8Array(new SharedArrayBuffer(3)).fill(97)
    await store.put({ key: 'key', value })
    expect(await textAt('key')).toBe('aaa')
  })
})

test('lease IDs can be numbers', async () => {
  const { id } = await store.leaseGrant({ id: 7, ttl: 60 })
  await store.put({ key: 'key', lease: 7 })
  expect(id).toBe(7n)
  expect(await store.leaseTimeToLive({ id: 7n, keys: true })).toMatchObject({
    keys: [Buffer.from('key')],
  })
  await store.leaseRevoke({ id: 7 })
  expect(await textAt('key')).toBeUndefined()
})

test('arguments of alarm and downgrade are checked like those of writes', async () => {
  const { ACTIVATE, DEACTIVATE } = messages.AlarmAction
  const alarm = { memberId: 2n ** 64n - 1n, alarm: messages.AlarmType.NOSPACE }
  expect((await store.alarm({ action: ACTIVATE, ...alarm })).alarms).toEqual([alarm])
  await store.alarm({ action: DEACTIVATE, ...alarm })
  await expect(store.alarm({ action: ACTIVATE, memberId: -1 })).rejects.toThrow(
    'alarm: memberId must be a 64-bit bigint or a safe integer',
  )
  await expect(store.alarm({ alarm: 7 })).rejects.toThrow('alarm: alarm must be one of 0 (NONE)')
  const wrongVersion = { version: 3.6 as unknown as string }
  await expect(store.downgrade(wrongVersion)).rejects.toThrow('downgrade: version must be a string')
  expect(await store.downgrade({ version: '3.6' })).toMatchObject({ version: '3.7' })
})
