import { createRequire } from 'node:module'
import { join } from 'node:path'
import { beforeAll, expect, test } from 'vitest'
import { recordedSurfaces, surfaceOf } from './surface.js'

/**
 * The peer protocol of cabc7d8 is the only exception. Its members cannot share a cluster with later ones, and it did not
 * export `proto/`. Its messages stay in `messages`, frozen, where the `api` items check them.
 */
const retiredPeerProtocol = [
  /^field metastore\.v1\.(Leader|Process|Peer)Question\./,
  /^field metastore\.v1\.Peer(Answer|Receipt|SnapshotHead|SnapshotReceipt)\./,
  /^field metastore\.v1\.PeerSnapshotPiece\.head /,
  /^rpc metastore\.v1\.Peer\/.* Peer(Answer|Receipt|SnapshotReceipt)$/,
]

const recorded = recordedSurfaces()
let current: ReadonlySet<string>

beforeAll(async () => {
  const checkout = join(import.meta.dirname, '..', '..')
  current = new Set(await surfaceOf(checkout, [...recorded.values()].flat()))
}, 60_000)

test.each([...recorded])('everything that release %s offered still exists', (_, items) => {
  const promised = items.filter((item) => !retiredPeerProtocol.some((each) => each.test(item)))
  expect(promised).toContain('api Store.range')
  expect(promised.filter((item) => !current.has(item))).toEqual([])
})

test('`messages` is an assigned export, because Vitest misses getters in a linked package', () => {
  const entry = createRequire(import.meta.url)('../../dist/index.js')
  expect(Object.getOwnPropertyDescriptor(entry, 'messages')?.value).toHaveProperty('PutRequest')
})
