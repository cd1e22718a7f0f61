import { expect, test } from 'vitest'
import { anonymous } from '../../../src/base/caller.js'
import { thisRelease } from '../../../src/store/mvcc/index.js'
import { RevisionKind } from '../../../src/wire/index.js'
import { bytes, putOp } from '../../support/requests.js'
import { idOf, StoreCluster } from '../store-cluster.js'

test.each([
  ['0.11.0', RevisionKind.CLIENT, undefined],
  ['0.12.0', RevisionKind.IMPORT, 2],
])('all members record the same import while one runs %s', async (version, kind, importsSince) => {
  const required = new Set<string>()
  await using cluster = await StoreCluster.start((id) => ({
    release: id === 3n ? { ...thisRelease, version } : thisRelease,
    onRequiredVersion: (needed) => required.add(needed),
  }))
  for (const store of cluster.all()) {
    const id = idOf(store)
    await cluster.wait(store.publish({ id, name: `m${id}`, peerUrls: [], clientUrls: [] }))
  }
  await cluster.settled()
  const write = (isImport: boolean) =>
    cluster.store(1n).txn({ success: [putOp('a', '')] }, { caller: { ...anonymous, isImport } })
  await cluster.wait(write(false))
  expect(required).not.toContain('0.12.0')
  await cluster.wait(write(true))
  expect(required.has('0.12.0')).toBe(kind === RevisionKind.IMPORT)
  for (const { history } of cluster.all()) {
    const response = await cluster.wait(history.info({ keys: [bytes('a')] }, { caller: anonymous }))
    expect([response.infos[0]?.kind, response.importsSince]).toEqual([kind, importsSince])
  }
})
