import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { reservedSpan } from '../../../../src/domain/keys/reserved-keys.js'
import type { EmbeddedStore } from '../../../../src/embed/embedded-store.js'
import { bytes, deleteOp, putOp, rejection, txnOp } from '../../../support/requests.js'
import { waitFor } from '../../../support/wait-for.js'
import { TopicsCluster } from '../topics-cluster.js'

let cluster: TopicsCluster
let store: EmbeddedStore

beforeAll(async () => {
  cluster = await TopicsCluster.create(1)
  store = cluster.members.member('a').store
})

afterAll(() => cluster[Symbol.asyncDispose]())

describe('topic metadata keys', () => {
  test('do not restrict the prefix until topics are used', async () => {
    await store.put({ key: bytes('a'), value: bytes('b') })
    expect((await store.deleteRange({ key: bytes('\0'), rangeEnd: bytes('\0') })).deleted).toBe(1)
  })

  test('are read-only for clients', async () => {
    await cluster.at('a').register()
    await waitFor('the broker is online', async () => (await cluster.at('a').brokers()).a === true)
    const { start, end } = reservedSpan
    const records = async () => (await store.range({ key: start, rangeEnd: end })).kvs
    const kvs = await records()
    const [first = ''] = kvs.map(({ key }) => key.toString())
    expect(first).toMatch(/^__metastore\/brokers\/[0-9a-f]{16}$/)
    expect(JSON.parse(String(kvs[0]?.value))).toEqual({ name: 'a' })
    const changes = [
      store.put({ key: bytes('__metastore/'), value: bytes('x') }),
      store.deleteRange({ key: bytes(first) }),
      store.deleteRange({ key: bytes('\0'), rangeEnd: bytes('\0') }),
      store.deleteRange({ key: bytes('_'), rangeEnd: bytes('__metastore/c') }),
      store.txn({ success: [putOp('a', 'b'), putOp(first, 'x')] }),
      store.txn({ failure: [deleteOp(first), putOp('a', 'b')] }),
      store.txn({ success: [txnOp({ success: [putOp(first, 'x')] })] }),
    ]
    expect(await Promise.all(changes.map(rejection))).toEqual(changes.map(() => 'reserved-key'))
    expect((await records()).map(({ encoded }) => encoded)).toEqual(
      kvs.map(({ encoded }) => encoded),
    )
  })

  test('do not affect adjacent keys', async () => {
    await store.put({ key: bytes('__metastore'), value: bytes('') })
    await store.put({ key: bytes('__metastore0'), value: bytes('') })
    expect(
      (await store.deleteRange({ key: bytes('__metastore0'), rangeEnd: bytes('\0') })).deleted,
    ).toBe(1)
    expect(
      (await store.deleteRange({ key: bytes('\0'), rangeEnd: bytes('__metastore/') })).deleted,
    ).toBe(1)
  })
})
