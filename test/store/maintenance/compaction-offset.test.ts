import { expect, onTestFinished, test, vi } from 'vitest'
import { asProgram } from '../../../src/base/caller.js'
import { unguarded } from '../../../src/base/disk/disk-guard.js'
import { MemoryEngine } from '../../../src/store/engine/index.js'
import { bytes } from '../../support/requests.js'
import { type ClusterOptions, type Store, StoreCluster } from '../store-cluster.js'

const mebibyte = 1024 * 1024

/** Three members with offsets of 0, 1 and 2 s, which have just compacted half of their history. */
async function compacted(options: ClusterOptions = {}, valueBytes = mebibyte / 4) {
  const engines: MemoryEngine[] = []
  const cluster = await StoreCluster.start((id) => {
    const engine = new MemoryEngine(async () => {})
    engines.push(engine)
    return { engine, offset: () => Number(id - 1n) / 3, ...options }
  })
  onTestFinished(() => cluster[Symbol.asyncDispose]())
  const leader = await cluster.leader()
  for (let time = 0; time < 8; time++) {
    await cluster.wait(leader.put({ key: bytes('a'), value: Buffer.alloc(valueBytes) }, asProgram))
  }
  await cluster.settled()
  const hashes: number[] = []
  for (const store of cluster.all()) store.hashes.onCompactionHash(({ hash }) => hashes.push(hash))
  await cluster.wait(leader.compact({ revision: 6 }, asProgram))
  await cluster.clock.advance(300)
  const swept = () => engines.map((engine) => engine.sizes().inUseBytes < 6 * valueBytes)
  return { cluster, engines, hashes, swept, last: cluster.store(3n) }
}

test('members hash and sweep one after another, with the same result', async () => {
  const { cluster, hashes, swept, last } = await compacted()
  expect([hashes.length, swept()]).toEqual([1, [true, false, false]])
  await cluster.wait(last.put({ key: bytes('a') }, asProgram))
  await cluster.clock.advance(1000)
  expect([hashes.length, swept()]).toEqual([2, [true, true, false]])
  await cluster.clock.advance(1000)
  expect([hashes.length, swept()]).toEqual([3, [true, true, true]])
  expect(new Set(hashes).size).toBe(1)
})

test('another compaction does not extend the wait', async () => {
  const { cluster, hashes, swept, last } = await compacted()
  await cluster.clock.advance(1000)
  await cluster.wait(last.compact({ revision: 7 }, asProgram))
  await cluster.clock.advance(1300)
  expect(swept()).toEqual([true, true, true])
  expect([hashes.length, new Set(hashes).size]).toEqual([6, 2])
})

test.each<[string, (store: Store) => Promise<unknown>]>([
  ['a physical compaction', (store) => store.compact({ revision: 7, physical: true }, asProgram)],
  ['the hash check', (store) => store.hashes.comparableHash(6)],
  ['shutdown', (store) => store.close()],
])('%s does not wait', async (_name, request) => {
  const { cluster, last } = await compacted()
  const startMs = cluster.clock.nowMs()
  await cluster.wait(request(last))
  expect(cluster.clock.nowMs() - startMs).toBeLessThan(300)
})

test('a defragmentation first removes the rows that were waiting', async () => {
  const { cluster, engines, swept, last } = await compacted()
  const seen: boolean[][] = []
  for (const engine of engines) {
    vi.spyOn(engine, 'reclaim').mockImplementation(async () => void seen.push(swept()))
  }
  await cluster.wait(last.defragment())
  expect(seen).toEqual([[true, false, true]])
})

const limits = () => ({
  availableBytes: 28 * mebibyte,
  heapBytes: 1024 * mebibyte,
  rowCacheBytes: 0,
})

test.each<[string, ClusterOptions, number?]>([
  ['little free space', { space: { ...unguarded, freeBytes: mebibyte } }],
  ['a nearly full disk', { space: { ...unguarded, isNearlyFull: true } }],
  ['little memory', { memory: { limits, onWarning: () => {} } }],
  ['a small store', {}, 10_000],
])('a member with %s does not wait', async (_name, options, valueBytes) => {
  const { hashes, swept } = await compacted(options, valueBytes)
  expect([hashes.length, swept()]).toEqual([3, [true, true, true]])
})

test('a member skips the hash while its disk is full, and hashes again afterwards', async () => {
  let isFull = true
  const space = { ...unguarded, isNearlyFull: true, isLow: () => isFull }
  const { cluster, hashes, swept, last } = await compacted({ space })
  expect([hashes.length, swept()]).toEqual([0, [true, true, true]])
  // A peer that has hashed reports the previous compaction, so the two are not compared.
  expect(await cluster.wait(last.hashes.comparableHash(6))).toMatchObject({ compactRevision: 6 })
  isFull = false
  await cluster.wait(last.compact({ revision: 7 }, asProgram))
  await cluster.clock.advance(300)
  expect([hashes.length, new Set(hashes).size]).toEqual([3, 1])
})
