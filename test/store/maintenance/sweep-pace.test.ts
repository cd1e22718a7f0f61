import { expect, onTestFinished, test, vi } from 'vitest'
import { asProgram } from '../../../src/base/caller.js'
import { unguarded } from '../../../src/base/disk/disk-guard.js'
import { MemoryEngine } from '../../../src/store/engine/index.js'
import { isChangeRow } from '../../../src/store/mvcc/rows/rows.js'
import { PutRequest, RequestOp } from '../../../src/wire/index.js'
import { bytes } from '../../support/requests.js'
import type { Store } from '../store-cluster.js'
import { startWithTimedTurns } from './timed-turns.js'

const keys = 128
const versions = 40
const obsolete = keys * (versions - 1)
const changesPerStep = 256

/** A member that has compacted its history, and then taken a write every 4 ms for 16 ms. */
async function sweeping({ physical = false } = {}) {
  const engine = new MemoryEngine(async () => {})
  const space = { ...unguarded }
  const cluster = await startWithTimedTurns({ engine, space })
  onTestFinished(() => cluster[Symbol.asyncDispose]())
  const store = await cluster.leader()
  const success = Array.from({ length: keys }, (_, key) =>
    RequestOp.create({
      requestPut: PutRequest.create({ key: bytes(`key-${key}`), value: Buffer.alloc(1000) }),
    }),
  )
  for (let time = 0; time < versions; time++) await cluster.wait(store.txn({ success }, asProgram))
  let removed = 0
  const commit = engine.commit.bind(engine)
  vi.spyOn(engine, 'commit').mockImplementation((changes, position) => {
    for (const [row, value] of changes) if (value === undefined && isChangeRow(row)) removed++
    commit(changes, position)
  })
  const writeFor = async (ms: number) => {
    for (const endMs = cluster.clock.nowMs() + ms; cluster.clock.nowMs() < endMs;) {
      await cluster.wait(store.put({ key: bytes('other') }, asProgram))
      await cluster.clock.advance(4)
    }
  }
  void store.compact({ revision: versions + 1, physical }, asProgram)
  await writeFor(16)
  return { cluster, engine, space, store, writeFor, removed: () => removed }
}

test('the sweep takes a step every 8 ms while writes arrive, and then finishes', async () => {
  const { writeFor, removed } = await sweeping()
  const before = removed()
  await writeFor(40)
  expect(removed() - before).toBe(5 * changesPerStep)
  await writeFor(100)
  expect(removed()).toBe(obsolete)
})

test.each<[string, (store: Store) => Promise<unknown>]>([
  ['another compaction', (store) => store.compact({ revision: versions + 2 }, asProgram)],
  ['a defragmentation', (store) => store.defragment()],
])('%s ends the spreading', async (_name, request) => {
  const { cluster, store, writeFor, removed } = await sweeping()
  expect(removed()).toBeLessThan(obsolete / 2)
  const done = request(store)
  await writeFor(28)
  expect(removed()).toBe(obsolete)
  await cluster.wait(done)
})

test('the sweep of a physical compaction is not spread', async () => {
  const { writeFor, removed } = await sweeping({ physical: true })
  await writeFor(12)
  expect(removed()).toBe(obsolete)
})

test('a disk that fills up ends the spreading', async () => {
  const { space, writeFor, removed } = await sweeping()
  space.isNearlyFull = true
  await writeFor(28)
  expect(removed()).toBe(obsolete)
})

test('a defragmentation rewrites no rows that the sweep has yet to remove', async () => {
  const { cluster, engine, store, removed } = await sweeping()
  const seen: number[] = []
  vi.spyOn(engine, 'reclaim').mockImplementation(async () => void seen.push(removed()))
  await cluster.wait(store.defragment())
  expect(seen[0]).toBe(obsolete)
})
