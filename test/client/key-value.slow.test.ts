import { afterAll, beforeAll, describe, expect, test, vi } from 'vitest'
import { MetastoreError } from '../../src/base/errors/errors.js'
import { systemClock } from '../../src/base/time/clock.js'
import { ProcessRef } from '../../src/base/time/process-ref.js'
import { textClient } from '../../src/client/index.js'
import type { Client } from '../../src/index.js'
import { ServedClient, ways } from './client-fixture.js'
import { testKeyValueCases } from './key-value-cases.js'

describe.each(ways)('%s', (way) => {
  let served: ServedClient
  beforeAll(async () => {
    served = await ServedClient.create(way)
  })
  afterAll(() => served[Symbol.asyncDispose]())

  testKeyValueCases(() => ({
    client: served.client,
    compact: (revision) => served.server.store.compact({ revision }),
  }))
})

function clientOf(calls: object): Client {
  return textClient({ calls, clock: systemClock, processRef: new ProcessRef() } as never)
}

test.each(['request-timed-out', 'unreachable', 'leader-changed'] as const)(
  'a transaction is not retried after %s',
  async (code) => {
    const txn = vi.fn().mockRejectedValue(new MetastoreError(code))
    await expect(clientOf({ txn }).transact((tx) => tx.put('a', ''))).rejects.toMatchObject({
      code,
    })
    expect(txn.mock.calls).toEqual([[expect.anything(), { signal: undefined }]])
  },
)

test('concurrent reads of a transaction share a revision, even if the first one fails', async () => {
  const range = vi.fn().mockResolvedValue({ kvs: [], header: { revision: 7 } })
  range.mockRejectedValueOnce(new MetastoreError('no-leader'))
  await clientOf({ range }).transact((tx) =>
    Promise.allSettled([...'abccd'].map((key) => tx.get(key))),
  )
  expect(range.mock.calls.map(([{ revision }]) => revision)).toEqual([0, 0, 7, 7])
})

test.each<[string, (client: Client) => unknown]>([
  ['revision must be', (client) => client.get('a', { revision: 0 })],
  ['limit must be', (client) => client.range('a', { limit: 0 })],
  ['after must be', (client) => client.range('a', { after: 1 as never })],
  ['pageSize must be', (client) => client.scan('a', { pageSize: 1.5 })],
  ['previous must be', (client) => client.delete('a', { previous: 'yes' as never })],
  ['maxAttempts must be', (client) => client.transact(() => {}, { maxAttempts: 0 })],
  ['needs a function', (client) => client.transact(undefined as never)],
  ['the prefix must be', (client) => client.deletePrefix(undefined as never)],
  ['the namespace must be', (client) => client.namespace(undefined as never)],
])('rejects a bad argument before any request: %s', async (message, call) => {
  await expect(async () => call(clientOf({}))).rejects.toThrow(message)
})
