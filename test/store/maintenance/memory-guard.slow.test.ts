import { expect, test } from 'vitest'
import { budgetOf, needsCompaction } from '../../../src/store/maintenance/data-limit.js'
import { AlarmAction, AlarmType } from '../../../src/wire/index.js'
import { StoreCluster } from '../store-cluster.js'

const mebibyte = 1024 * 1024
const noSpace = { code: 'no-space' }
const alarm = { memberId: 2n, alarm: AlarmType.NOSPACE }
const value = Buffer.alloc(10_000)
const key = Buffer.from('k')

/** Member 2 is a follower with a budget of 100 KB. Member 3 has no budget. */
async function start() {
  const limits = { availableBytes: 800_000, heapBytes: 4096 * mebibyte, rowCacheBytes: 0 }
  const warnings: string[] = []
  const cluster = await StoreCluster.start((id) => {
    if (id === 3n) return {}
    const own = () => ({ ...limits, ...(id === 1n && { availableBytes: 1024 * mebibyte }) })
    return { memory: { limits: own, onWarning: (warning) => warnings.push(warning) } }
  })
  const store = cluster.store(1n)
  await cluster.wait((await cluster.leader()).moveLeader(1n))
  const put = (name = key) => cluster.wait(store.put({ key: name, value }))
  const pass = (ms = 2000) => cluster.clock.advance(ms)
  return {
    cluster,
    store,
    limits,
    warnings,
    put,
    pass,
    async fill(nameOf = (_at: number) => key) {
      for (let at = 0; at < 10; at++) await put(nameOf(at))
      await pass()
    },
    compact: () => cluster.wait(store.compact({ revision: store.header().revision })),
    [Symbol.asyncDispose]: () => cluster[Symbol.asyncDispose](),
  }
}

test('a full follower stops growth on all members until history is compacted', async () => {
  await using setup = await start()
  const { cluster, store } = setup
  const { id } = await cluster.wait(store.leaseGrant({ ttl: 60 }))
  await setup.fill()
  for (const each of cluster.all()) {
    expect((await cluster.wait(each.alarm({}))).alarms).toEqual([alarm])
    expect(each.storageStatus().alarms).toEqual([alarm])
    await expect(cluster.wait(each.put({ key }))).rejects.toMatchObject(noSpace)
    expect((await cluster.wait(each.range({ key }))).count).toBe(1)
  }
  expect((await cluster.wait(store.leaseKeepAlive({ id }))).ttl).toBe(60)
  await setup.pass()
  expect(setup.warnings.filter((each) => each !== 'low')).toEqual(['history', 'full'])
  await setup.compact()
  await setup.pass()
  await setup.put()
  expect(cluster.store(2n).status.memory()).toMatchObject({ alarms: 0, needsCompaction: false })
  expect(cluster.troubles).toEqual([])
})

test('writes resume after one deletion and a compaction at its revision', async () => {
  await using setup = await start()
  const { cluster, store } = setup
  await setup.fill((at) => Buffer.from(`k${at}`))
  await expect(setup.put()).rejects.toMatchObject(noSpace)
  expect(setup.warnings).not.toContain('history')
  await cluster.wait(store.deleteRange({ key, rangeEnd: Buffer.from('l') }))
  await setup.compact()
  await setup.pass()
  expect(store.status.memory().usedBytes).toBe(0)
  await setup.put()
})

test('a disarmed alarm returns, and more memory clears it but not a manual one', async () => {
  await using setup = await start()
  const { cluster, store } = setup
  await setup.fill()
  const disarm = () => cluster.wait(store.alarm({ ...alarm, action: AlarmAction.DEACTIVATE }))
  expect((await disarm()).alarms).toEqual([alarm])
  expect(store.storageStatus().alarms).toEqual([])
  await setup.pass()
  await cluster.wait(store.alarm({ ...alarm, action: AlarmAction.ACTIVATE }))
  expect([store.status.memory().alarms, store.storageStatus().alarms]).toEqual([1, [alarm]])
  setup.limits.availableBytes *= 2
  await setup.pass(12_000)
  expect([store.status.memory().alarms, store.storageStatus().alarms]).toEqual([0, [alarm]])
  await disarm()
  await setup.put()
})

test('the leader clears the alarm of a removed member', async () => {
  await using setup = await start()
  const { cluster, store } = setup
  for (const [id, each] of cluster.stores) {
    await cluster.wait(each.publish({ id, name: `m${id}`, peerUrls: [], clientUrls: [] }))
  }
  await setup.fill()
  await setup.pass(5000)
  await cluster.wait(store.cluster.removeMember({ id: 2n }))
  await setup.pass()
  await setup.put()
  expect(store.storageStatus().alarms).toEqual([])
})

const footprint = (historyChanges: number, liveBytes = 1000) => {
  const historyBytes = historyChanges * 40
  const totalBytes = historyBytes + liveBytes
  return { totalBytes, historyBytes, historyChanges, heapBytes: 0, indexBytes: totalBytes }
}
const never = Number.POSITIVE_INFINITY

test.each([
  ['a small store', footprint(100_000), never, false],
  ['a store that was never compacted', footprint(500_000), never, true],
  ['a store with more keys than history', footprint(500_000, 30_000_000), never, false],
  ['a store that was compacted five minutes ago', footprint(2_000_000), 300_000, false],
  ['a store that is no longer compacted', footprint(2_000_000), 7_200_000, true],
  ['a retention that is too long for the memory', footprint(20_000_000), 0, true],
])('history warning for %s', (_name, sizes, uncompactedMs, expected) => {
  expect(needsCompaction(sizes, 1024 * mebibyte, uncompactedMs)).toBe(expected)
})

test('the budget follows the memory, the heap and the capacity of the index', () => {
  const limits = { availableBytes: 1024 * mebibyte, heapBytes: 1000, rowCacheBytes: 64 * mebibyte }
  expect(budgetOf(footprint(0), limits)).toBe(384 * mebibyte)
  expect(budgetOf({ ...footprint(0), heapBytes: 500 }, limits)).toBe(800)
  expect(budgetOf(footprint(0), { ...limits, availableBytes: 2 ** 40 })).toBe(30 * 2 ** 30)
})
