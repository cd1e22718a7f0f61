import { expect, onTestFinished, test } from 'vitest'
import { connect, type MetastoreOptions } from '../../src/index.js'
import { WatchCreateRequest, WatchRequest, WatchResponse } from '../../src/wire/index.js'
import { take } from '../client/client-fixture.js'
import { createMetastore } from '../support/embedded-server.js'
import { startGrpcProxy } from '../support/grpc-proxy.js'
import { RawClient } from '../support/raw-client.js'
import { bytes } from '../support/requests.js'
import { temporaryFolder } from '../support/temporary-folder.js'

const watchMethod = {
  path: '/etcdserverpb.Watch/Watch',
  request: WatchRequest,
  response: WatchResponse,
}

async function startBehindProxy(options?: MetastoreOptions) {
  const folder = await temporaryFolder('proxy-watches')
  const server = await createMetastore(options)
  const proxy = await startGrpcProxy(server.endpoints, folder.path)
  onTestFinished(async () => {
    for (const each of [proxy, server, folder]) await each[Symbol.asyncDispose]()
  })
  return { server, endpoint: proxy.endpoint }
}

/** Leaves the proxy with an upstream watch of the range that a compaction has canceled. */
async function abandonCompactedWatch(endpoint: string, key: string, rangeEnd = '') {
  const other = new RawClient(endpoint)
  const stream = other.open(watchMethod)
  onTestFinished(() => {
    stream.cancel()
    other.close()
  })
  const request = { key: bytes(key), rangeEnd: bytes(rangeEnd), startRevision: 1 }
  stream.send(WatchRequest.create({ createRequest: WatchCreateRequest.create(request) }))
  expect((await stream.at(1)).compactRevision).toBeGreaterThan(0)
}

const keysOf = async (changes, count: number) => (await take(changes, count)).map(({ key }) => key)

test("watches outlive another client's compacted watch of the same range", async () => {
  const { server, endpoint } = await startBehindProxy()
  await using client = connect(endpoint)
  const earlier = [client.watchKey('a/1'), client.watch('a/')]
  await client.put('other', '')
  const revision = await client.put('other', '')
  await server.store.compact({ revision })
  await abandonCompactedWatch(endpoint, 'a/1')
  await abandonCompactedWatch(endpoint, 'a/', 'a0')
  await using second = connect(endpoint)
  const from = revision + 1
  const later = [second.watchKey('a/1', { from }), second.watch('a/', { from })]
  await second.get('other')
  for (let count = 1; count <= 3; count++) {
    await client.put('a/1', `${count}`)
    for (const changes of [...earlier, ...later]) {
      expect((await changes.next()).value).toMatchObject({ value: `${count}` })
    }
  }
})

test('a watch gets no keys from just past its range', async () => {
  const { endpoint } = await startBehindProxy()
  await using client = connect(endpoint)
  const [single, prefix] = [client.watchKey('b'), client.watch('a/')]
  for (const key of ['a0', 'a0\0', 'b\0']) await client.put(key, '')
  await client.transact((tx) => {
    for (const key of ['a/1', 'a0', 'b', 'b\0']) tx.put(key, '')
  })
  for (const key of ['a/2', 'b']) await client.put(key, '')
  expect(await keysOf(single, 2)).toEqual(['b', 'b'])
  expect(await keysOf(prefix, 2)).toEqual(['a/1', 'a/2'])
})

test('a user can watch exactly the permitted range, and no other', async () => {
  const { server, endpoint } = await startBehindProxy({
    auth: {
      users: { root: { password: 'secret' }, app: { password: 'letmein', roles: ['app'] } },
      roles: { app: { read: ['app/'] } },
      bcryptCost: 4,
    },
  })
  await using client = connect(endpoint, { user: 'app', password: 'letmein' })
  const changes = client.watch('app/')
  await client.get('app/1')
  await server.client.put('app/1', '')
  expect(await keysOf(changes, 1)).toEqual(['app/1'])
  await expect(client.watch('other/').next()).rejects.toMatchObject({ code: 'watch-canceled' })
})
