import { expect, test } from 'vitest'
import { MemoryBudget } from '../../../src/base/budgets/memory-budget.js'
import { FakeClock } from '../../support/fake-clock.js'
import { RecordingSink } from '../../support/recording-sink.js'
import { bytes, type WatchFields, watchRequest } from '../../support/requests.js'
import { StoreCluster } from '../store-cluster.js'

test.each(['live', 'from history'])(
  'only a watch whose previous values exceed the memory is canceled (%s)',
  async (when) => {
    // It allows about 1.1 MB of previous values.
    const budget = new MemoryBudget(new FakeClock(), 8 * 1024 * 1024)
    await using cluster = await StoreCluster.start({ budget }, 1)
    const store = await cluster.leader()
    const sizes = { a1: 1_400_000, b1: 500_000, b2: 500_000, c1: 600_000, c2: 600_000, c3: 1 }
    for (const [key, size] of Object.entries(sizes))
      await cluster.wait(store.put({ key: bytes(key), value: Buffer.alloc(size) }))
    const { revision } = store.header()
    const sink = new RecordingSink()
    const stream = store.watch(sink)
    const watch = (fields: WatchFields) =>
      stream.create(watchRequest({ key: 'a', rangeEnd: 'z', ...fields }))
    if (when === 'live') watch({ watchId: 1, prevKv: true })
    for (const key of ['a', 'b', 'c'])
      await cluster.wait(store.deleteRange({ key: bytes(key), rangeEnd: bytes(`${key}9`) }))
    if (when !== 'live') watch({ watchId: 1, prevKv: true, startRevision: revision + 1 })
    await cluster.clock.until(() => sink.responses.some(({ canceled }) => canceled))

    const received = () => sink.responses.flatMap(({ events }) => events)
    const reason = sink.responses.at(-1)?.cancelReason ?? ''
    const startRevision = Number(/from revision (\d+) without prev_kv/.exec(reason)?.[1])
    expect(received().map(({ prevKv }) => prevKv?.value.length)).toEqual([
      1_400_000, 500_000, 500_000,
    ])
    watch({ watchId: 2, startRevision })
    await cluster.clock.until(() => received().length >= 6)
    expect(received().map(({ kv }) => kv.key.toString())).toEqual(Object.keys(sizes))
  },
)

test.each(['live', 'from history'])(
  'a watch is not canceled for the previous values of other watches (%s)',
  async (when) => {
    const budget = new MemoryBudget(new FakeClock(), 8 * 1024 * 1024)
    await using cluster = await StoreCluster.start({ budget }, 1)
    const store = await cluster.leader()
    const keys = ['a', 'b', 'c', 'd']
    for (const key of keys)
      await cluster.wait(store.put({ key: bytes(key), value: Buffer.alloc(600_000, key) }))
    const startRevision = store.header().revision + 1
    const deleteAll = () =>
      cluster.wait(store.deleteRange({ key: bytes('a'), rangeEnd: bytes('z') }))
    if (when !== 'live') await deleteAll()
    const ranges = [{ key: 'a', rangeEnd: 'z' }, ...[...keys, 'd'].map((key) => ({ key }))]
    const sinks = ranges.map((range) => {
      const sink = new RecordingSink()
      store.watch(sink).create(watchRequest({ ...range, prevKv: true, startRevision }))
      return sink
    })
    if (when === 'live') await deleteAll()
    await cluster.clock.until(() => sinks.every(({ responses }) => responses.length > 1))

    const outcomes = sinks.map(({ responses: [, response] }) =>
      response?.canceled ? 'canceled' : response?.events[0]?.prevKv?.value.toString('utf8', 0, 1),
    )
    expect(outcomes).toEqual(['canceled', ...keys, 'd'])
  },
)
