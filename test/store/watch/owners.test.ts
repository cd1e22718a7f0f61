import { expect, test } from 'vitest'
import { connectionOf, programClient } from '../../../src/base/budgets/fair-queue.js'
import { MemoryBudget } from '../../../src/base/budgets/memory-budget.js'
import { SharedLimit } from '../../../src/base/budgets/shared-limit.js'
import { FakeClock, settled } from '../../support/fake-clock.js'
import { RecordingSink } from '../../support/recording-sink.js'
import { type WatchFields, watchRequest } from '../../support/requests.js'
import { WatchSetup } from './watch-setup.js'

const ann = connectionOf('user ann', '1')
const bob = connectionOf('user bob', '2')

function watchMany(
  { hub }: WatchSetup,
  client: string,
  count: number,
  requestOf: (at: number) => WatchFields = () => ({ key: 'k' }),
) {
  const sink = new RecordingSink()
  const stream = hub.open(sink, undefined, client)
  for (let at = 0; at < count; at++) stream.create(watchRequest(requestOf(at)))
  const accepted = sink.responses.filter(({ canceled }) => !canceled).length
  return { sink, stream, accepted, last: sink.news().at(-1) }
}

test('a user that leaks watches is rejected on every connection, and nobody else is', () => {
  const memory = new SharedLimit(10_000)
  const setup = new WatchSetup({ memory })
  const leak = watchMany(setup, ann, 20)
  expect(leak.last).toMatch(/^-1 @1 created canceled because too many watches/)
  const others = [connectionOf('user ann', '3'), bob].map((client) => watchMany(setup, client, 1))
  expect([leak, ...others].map(({ accepted }) => accepted)).toEqual([10, 0, 1])
  expect(watchMany(setup, programClient, 20).accepted).toBe(20)

  setup.put('k', 'v')
  expect(leak.sink.news()).toHaveLength(10)
  leak.stream.cancel(0n)
  leak.stream.cancel(1n)
  leak.stream.create(watchRequest({ key: 'k' }))
  expect(leak.sink.news().at(-1)).toMatch(/created$/)
  setup.hub.close()
  expect(memory.used).toBe(0)
})

test('keys count towards the limit', () => {
  const setup = new WatchSetup({ memory: new SharedLimit(100_000) })
  const huge = 'z'.repeat(50_000)
  const requests = [{ key: huge }, { key: 'a', rangeEnd: huge }, { key: 'a' }]
  expect(watchMany(setup, ann, 3, (at) => requests[at]).accepted).toBe(1)
})

test('a member with 1 GiB has room for 100,000 prefix watches of one user', () => {
  const { streams: memory } = new MemoryBudget(new FakeClock(), 2 ** 30)
  const key = '/registry/services/endpoints/some-namespace/name/'
  watchMany(new WatchSetup({ memory }), ann, 1, () => ({ key, rangeEnd: `${key}~` }))
  expect(memory.tryTake('user ann', 99_999 * memory.used)).toBe(true)
})

test("an event does not wait for all of another user's watches of the key", async () => {
  const setup = new WatchSetup({ costPerTurn: 2000 })
  const many = watchMany(setup, ann, 5000)
  const one = watchMany(setup, bob, 1)
  setup.put('k', 'v')
  expect(one.sink.news()).toEqual(['0 @2: put k=v at 2'])
  await settled()
  expect(many.sink.news()).toHaveLength(5000)
})

test.for([
  { name: 'overlapping ranges are served from history', end: () => 'z', behind: 200, events: 22 },
  { name: 'disjoint ranges stay up to date', end: (at) => `a${at}/~`, behind: 0, events: 0 },
])('$name', async ({ end, behind, events }) => {
  const setup = new WatchSetup({ costPerTurn: 10 })
  const ranges = watchMany(setup, ann, 200, (at) => ({ key: `a${at}/`, rangeEnd: end(at) }))
  const other = watchMany(setup, bob, 1, () => ({ key: 'zz' }))
  setup.put('b', 'undelivered')
  setup.change(...Array.from({ length: 20 }, (_, at) => ({ put: `k${at}`, value: 'v' })))
  expect(setup.hub.unsyncedCount).toBe(behind)
  setup.change({ put: 'b', value: 'last' }, { put: 'zz', value: 'v' })
  await expect.poll(() => setup.hub.unsyncedCount).toBe(0)
  const counts = Array.from({ length: 200 }, (_, id) => ranges.sink.eventsOf(BigInt(id)).length)
  expect(new Set(counts)).toEqual(new Set([events]))
  expect(other.sink.eventsOf(0n)).toEqual(['put zz=v at 4'])
})
