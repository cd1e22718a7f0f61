// Written for release cabc7d8, when the package was named `metastore`. It must keep compiling and running unchanged.
import assert from 'node:assert/strict'
import {
  type CallOptions,
  type ErrorCode,
  type Logger,
  Metastore,
  MetastoreError,
  type MetastoreOptions,
  messages,
  type StorageStatus,
  type Store,
  type WatchStream,
} from 'metastore'

const ignore = (): void => {}
const logger: Logger = {
  debug: ignore,
  info: ignore,
  warn: ignore,
  error: ignore,
  fatal: ignore,
  with: () => logger,
}
const options: MetastoreOptions = {
  engine: 'memory',
  rangeCacheBytes: 0,
  rangeCacheFileBytes: 0,
  keyFactsBytes: 1024,
  logger,
}
const server = await Metastore.create(options)
const store: Store = server.store
const key = Buffer.from('greeting')
const call: CallOptions = {}

const { id: lease } = await store.leaseGrant({ ttl: 60 }, call)
const put: Partial<messages.PutRequest> = { key, value: Buffer.from('hello'), lease }
const requestPut = messages.PutRequest.create(put)
const txn: messages.TxnResponse = await store.txn({
  compare: [messages.Compare.create({ key, version: 0 })],
  success: [messages.RequestOp.create({ requestPut })],
})
assert.equal(txn.succeeded, true)
const range: messages.RangeResponse = await store.range(messages.RangeRequest.create({ key }))
const copy = messages.RangeResponse.decode(messages.RangeResponse.encode(range))
assert.equal(copy.kvs[0]?.lease, lease)
assert.equal(messages.KeyValueBlock.of(range.kvs, 0, 1).count, 1)

const event = await new Promise<messages.Event>((resolve) => {
  const stream: WatchStream = store.watch({
    send({ events: [first] }: messages.WatchResponse) {
      if (first !== undefined) resolve(first)
      return true
    },
  })
  stream.create({ key, startRevision: 1 })
})
assert.equal(event.kv.value.toString(), 'hello')

const expected: ErrorCode = 'future-revision'
await assert.rejects(
  store.range({ key, revision: 100 }),
  (error) => error instanceof MetastoreError && error.code === expected,
)
const status: StorageStatus = store.storageStatus()
assert.equal(typeof status, 'object')
const question: messages.PeerQuestion = { groupId: 1n, question: key }
assert.deepEqual(messages.PeerQuestion.decode(messages.PeerQuestion.encode(question)), question)
await server.close()
console.log('ok')
