import { afterEach, beforeEach, describe, expect, test } from 'vitest'
import { systemFileSystem } from '../../../src/base/disk/file-system.js'
import type { OpenStoreOptions, ReplicatedStore } from '../../../src/store/index.js'
import { type Release, thisRelease } from '../../../src/store/mvcc/index.js'
import { PutRequest, RequestOp } from '../../../src/wire/index.js'
import type { Bound } from '../../support/bound-store.js'
import { backgroundErrorLogger } from '../../support/listening-logger.js'
import { openMemberStore } from '../../support/member-store.js'
import { newRelease, oldRelease } from '../../support/releases.js'
import { temporaryFolder } from '../../support/temporary-folder.js'
import { idOf, type Store, StoreCluster } from '../store-cluster.js'

const key = Buffer.from('k')
const requestPut = PutRequest.create({ key, value: Buffer.from('by txn') })
const txn = { success: [RequestOp.create({ requestPut })] }

function publish(cluster: StoreCluster, store: Bound<Store>): Promise<void> {
  const id = idOf(store)
  const self = { id, name: `m${id}`, peerUrls: [], clientUrls: [] }
  return cluster.wait(store.publish(self))
}

/** Starts a cluster whose last member runs a different release. */
function startMixed(last: Release, others: Release): Promise<StoreCluster> {
  return StoreCluster.start((id) => ({ release: id === 3n ? last : others }))
}

describe('a newer command type', () => {
  test('is rejected, naming the member that might not support it', async () => {
    await using cluster = await startMixed(oldRelease, newRelease)
    const store = cluster.store(1n)
    await publish(cluster, store)
    await publish(cluster, cluster.store(3n))
    await expect(cluster.wait(store.txn(txn))).rejects.toMatchObject({
      code: 'not-capable',
      message:
        'etcdserver: not capable: metastore 9.0.0 is required on every member, ' +
        'but member 0000000000000002 has not published its version yet',
    })
    await publish(cluster, cluster.store(2n))
    await expect(cluster.wait(store.txn(txn))).rejects.toThrow(
      'but member m3 (0000000000000003) runs 8.0.3',
    )
    expect(await cluster.wait(store.range({ key }))).toMatchObject({ count: 0 })
    await cluster.wait(store.put({ key }))
  })

  test('is accepted on every member once all support it', async () => {
    await using cluster = await startMixed(newRelease, newRelease)
    for (const store of cluster.all()) await publish(cluster, store)
    for (const store of cluster.all()) {
      expect(await cluster.wait(store.txn(txn))).toMatchObject({ succeeded: true })
    }
  })
})

describe('the cluster version', () => {
  test('is the lowest member version, and unknown until all have published theirs', async () => {
    await using cluster = await startMixed(oldRelease, newRelease)
    await publish(cluster, cluster.store(3n))
    await publish(cluster, cluster.store(1n))
    await cluster.settled()
    expect(cluster.all().map((store) => store.clusterVersion())).toEqual(Array(3).fill(undefined))
    await publish(cluster, cluster.store(2n))
    await cluster.settled()
    expect(cluster.all().map((store) => store.clusterVersion())).toEqual(Array(3).fill('3.7.0'))
  })
})

describe('a restarted member', () => {
  let folder: Awaited<ReturnType<typeof temporaryFolder>>
  let fatal: Error[]
  const self = { id: 7n, name: 'one', peerUrls: [], clientUrls: [] }

  beforeEach(async () => {
    fatal = []
    folder = await temporaryFolder('versions')
  })

  afterEach(() => folder.remove())

  /** State is in memory, so every start replays the whole log. */
  function open(
    release: Release,
    node: Partial<OpenStoreOptions['node']> = {},
  ): Promise<Bound<ReplicatedStore>> {
    return openMemberStore(
      { release, logger: backgroundErrorLogger((_what, error) => fatal.push(error as Error)) },
      {
        storage: { fileSystem: systemFileSystem, directory: folder.path },
        onFatal: (error) => fatal.push(error),
        ...node,
      },
    )
  }

  test('publishes its new version, and the cluster version rises but never falls', async () => {
    let store = await open(oldRelease)
    await store.publish(self)
    expect(store.clusterVersion()).toBe('3.7.0')
    await expect(store.txn(txn)).rejects.toMatchObject({ code: 'not-capable' })
    await store.close()

    store = await open(newRelease)
    await store.publish(self)
    expect(store.clusterVersion()).toBe('3.8.0')
    await store.close()

    store = await open(oldRelease)
    await store.publish(self)
    expect(store.clusterVersion()).toBe('3.8.0')
    await expect(store.txn(txn)).rejects.toThrow('member one (0000000000000007) runs 8.0.3')
    await store.close()
    expect(fatal).toEqual([])
  })

  test('stops at an entry that its version does not support, and resumes after an upgrade', async () => {
    let store = await open(newRelease)
    await store.publish(self)
    await store.put({ key, value: Buffer.from('before') })
    await store.txn(txn)
    await store.close()

    let onFatal: (error: Error) => void
    const stopped = new Promise<Error>((resolve) => {
      onFatal = resolve
    })
    store = await open(oldRelease, { onFatal })
    expect(await stopped).toMatchObject({
      code: 'program-too-old',
      message: expect.stringMatching(
        /^applying entries 1 to \d+ failed: entry 5 needs metastore 9\.0\.0 or later, and this is 8\.0\.3$/,
      ),
    })
    await store.close()

    store = await open(newRelease)
    const { kvs } = await store.range({ key })
    expect(kvs.map(({ value, version }) => [value.toString(), version])).toEqual([['by txn', 2]])
    await store.close()
    expect(fatal).toEqual([])
  })
})

test('a version below the floor, which only a stopped member can have, holds back nothing', async () => {
  await using cluster = await startMixed({ ...thisRelease, version: '0.1.1' }, thisRelease)
  for (const store of cluster.all()) await publish(cluster, store)
  await cluster.settled()
  await cluster.store(3n).close()
  const leader = await cluster.leader([1n, 2n])
  const put = leader.put({ key: Buffer.from('__metastore/a') })
  expect((await cluster.wait(put)).header?.revision).toBe(2)
})
