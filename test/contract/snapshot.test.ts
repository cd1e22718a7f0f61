import { createHash } from 'node:crypto'
import { describe, expect, test } from 'vitest'
import { EtcdSnapshot } from '../../src/store/backup/etcd-snapshot.js'
import type { SnapshotResponse } from '../../src/wire/index.js'
import { collect, memoryFile } from '../store/backup/memory-file.js'
import { bytes } from '../support/requests.js'
import { StoreFixture, storeKindsOfReads } from '../support/store-fixture.js'

describe.each(storeKindsOfReads)('a snapshot of a store of kind %s', (kind) => {
  test('captures the state at the first iteration and ends with its SHA-256', async () => {
    const fixture = await StoreFixture.create(kind)
    try {
      const { store } = fixture
      await store.put({ key: bytes('a'), value: Buffer.alloc(1_400_000) })
      const pieces: SnapshotResponse[] = []
      for await (const piece of store.snapshot()) {
        pieces.push(piece)
        await store.put({ key: bytes('later') })
      }
      const file = Buffer.concat(pieces.map(({ blob }) => blob))
      const hash = createHash('sha256').update(file.subarray(0, -32)).digest()
      expect(file.subarray(-32)).toEqual(hash)
      const reader = await EtcdSnapshot.open(memoryFile(file))
      const changes = (await collect(reader.changes())).flat()
      expect(changes.map(({ keyValue }) => keyValue.byteKey)).toEqual(['a'])
    } finally {
      await fixture.dispose()
    }
  })

  test('holds an engine view while it is iterated, and stalled readers hold up no other snapshot', async () => {
    const fixture = await StoreFixture.create(kind)
    try {
      const { store } = fixture
      const open = Array.from({ length: 4 }, () => store.snapshot()[Symbol.asyncIterator]())
      for (const snapshot of open) await snapshot.next()
      await fixture.hasOpenViews(4)
      expect(await collect(store.snapshot())).not.toEqual([])
      for (const snapshot of open) await snapshot.return?.()
      await fixture.hasOpenViews(0)
    } finally {
      await fixture.dispose()
    }
  })
})
