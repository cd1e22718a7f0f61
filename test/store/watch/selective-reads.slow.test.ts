import { expect, test, vi } from 'vitest'
import { KeySet } from '../../../src/store/mvcc/key-set.js'
import { settled } from '../../support/fake-clock.js'
import type { RecordingSink } from '../../support/recording-sink.js'
import { watchRequest } from '../../support/requests.js'
import { WatchSetup } from './watch-setup.js'

const prefix = (name: string) => ({ key: `${name}/`, rangeEnd: `${name}0`, startRevision: 2 })

function buried(): WatchSetup {
  const setup = new WatchSetup()
  setup.put('a/1', 'x')
  setup.put('b/1', 'y')
  for (let count = 0; count < 2000; count++) setup.put('nodes/1', '')
  return setup
}

test('replays share one read of their keys, which a stalled stream does not widen', async () => {
  const setup = buried()
  const stalled = setup.open()
  stalled.sink.capacity = 1
  stalled.stream.create(watchRequest(prefix('nodes')))
  const sinks = ['a', 'b'].map((name) => setup.watch(prefix(name)).sink)
  await settled()
  expect(sinks.flatMap((sink) => sink.eventsOf(0n))).toEqual(['put a/1=x at 2', 'put b/1=y at 3'])
  expect(setup.history.reads.map(({ rows }) => rows)).toEqual([2])
})

test('a watcher that is created during a read of other keys gets its events', async () => {
  const setup = buried()
  setup.history.hold()
  const { sink, stream } = setup.watch(prefix('a'))
  await settled()
  stream.create(watchRequest(prefix('b')))
  setup.history.release()
  await settled()
  expect(sink.eventsOf(1n)).toEqual(['put b/1=y at 3'])
})

test('resumed watchers do not advance through a chunk that was read without them', async () => {
  const setup = new WatchSetup()
  for (let count = 0; count < 2000; count++) {
    setup.change({ put: 'a/1', value: '' }, { put: 'b/1', value: '' })
  }
  const { sink, stream } = setup.open()
  // With this many, only the watchers that have events in a chunk are visited.
  const watchers = 100
  sink.capacity = 2 * watchers
  for (let count = 0; count < watchers; count++) stream.create(watchRequest(prefix('a')))
  await settled()
  const other = setup.open()
  other.sink.capacity = 2
  other.stream.create(watchRequest(prefix('b')))
  await settled()
  sink.makeRoom(Infinity)
  stream.drained()
  await settled()
  expect(sink.eventsOf(0n)).toHaveLength(2000)
})

const rowsRead = ({ history }: WatchSetup) => history.reads.reduce((sum, { rows }) => sum + rows, 0)
const eventCount = ({ responses }: RecordingSink) =>
  responses.flatMap(({ events }) => events).length
const names = (count: number) => Array.from({ length: count }, (_, at) => `app${at}`)

function heartbeats(setup: WatchSetup, revisions: number): void {
  const changes = names(100).map((name) => ({ put: `nodes/${name}`, value: '' }))
  for (let count = 0; count < revisions; count++) setup.change(...changes)
}

test.each([1025, 2500])('%d quiet watches skip the history of other keys', async (count) => {
  const setup = new WatchSetup()
  heartbeats(setup, 200)
  for (const name of names(count)) setup.put(`${name}/key`, '')
  const sinks = names(count).map(
    (name, at) => setup.watch({ ...prefix(name), startRevision: 2 + (at % 50) }).sink,
  )
  await settled()
  expect(sinks.map((sink) => sink.eventsOf(0n))).toEqual(
    names(count).map((name, at) => [`put ${name}/key= at ${202 + at}`]),
  )
  expect(rowsRead(setup)).toBeLessThan(4 * count)
})

test('the ranges of many busy watches are not merged or checked at every step', async () => {
  const setup = new WatchSetup()
  const count = 3000
  for (const name of names(count)) setup.put(`${name}/key`, '')
  using merges = vi.spyOn(KeySet.prototype, 'add')
  using checks = vi.spyOn(KeySet.prototype, 'covers')
  const { sink, stream } = setup.open()
  for (const name of names(count)) stream.create(watchRequest(prefix(name)))
  while (setup.hub.unsyncedCount > 0) {
    sink.makeRoom(50)
    stream.drained()
    await settled()
  }
  expect(eventCount(sink)).toBe(count)
  expect(merges.mock.calls.length).toBeLessThan(2 * rowsRead(setup))
  expect(checks.mock.calls.length).toBeLessThan(6 * rowsRead(setup))
})

test('a watcher that is created after many ranges were merged gets its events', async () => {
  const setup = buried()
  for (const name of names(2000)) setup.put(`${name}/key`, '')
  const { sink, stream } = setup.open()
  for (const name of names(2000)) stream.create(watchRequest(prefix(name)))
  sink.makeRoom(1)
  await settled()
  expect(setup.history.reads.at(-1)?.keys?.ranges).toHaveLength(2000)
  const late = setup.watch(prefix('b')).sink
  await settled()
  expect(late.eventsOf(0n)).toEqual(['put b/1=y at 3'])
})

test('a quiet watch that is a few large revisions behind skips them', async () => {
  const setup = new WatchSetup()
  heartbeats(setup, 30)
  setup.put('a/1', 'x')
  const { sink } = setup.watch(prefix('a'))
  await settled()
  expect(sink.eventsOf(0n)).toEqual(['put a/1=x at 32'])
  expect(rowsRead(setup)).toBeLessThan(500)
})
