import { expect, test } from 'vitest'
import { settled } from '../../support/fake-clock.js'
import { RecordingSink } from '../../support/recording-sink.js'
import { bytes, watchRequest } from '../../support/requests.js'
import { StoreCluster } from '../store-cluster.js'
import { WatchSetup } from './watch-setup.js'

const idle = { key: 'idle', progressNotify: true }

test('only watches that asked for progress and could not resume are notified, once', () => {
  const setup = new WatchSetup()
  const { sink, stream } = setup.watch(idle)
  stream.create(watchRequest({ key: 'idle' }))
  stream.create(watchRequest({ key: 'busy', progressNotify: true }))
  stream.create(watchRequest({ ...idle, startRevision: 9 }))
  setup.put('idle', '1')
  setup.put('busy', '1')
  setup.put('busy', '2')
  sink.news()
  setup.hub.compacting(3)
  expect(sink.news()).toEqual(['0 @4 progress'])
  setup.hub.compacting(4)
  expect(sink.news()).toEqual([])
})

test('a watch that is catching up gets its events first', async () => {
  const setup = new WatchSetup()
  setup.put('idle', '1')
  setup.put('other', '1')
  const { sink } = setup.watch({ ...idle, startRevision: 2 })
  setup.hub.compacting(3)
  expect(sink.news()).toEqual(['0 @3 created'])
  await settled()
  await setup.clock.advance(100)
  expect(sink.news()).toEqual(['0 @3: put idle=1 at 2', '0 @3 progress'])
})

test('a slow client is notified once it reads again', () => {
  const setup = new WatchSetup()
  const { sink, stream } = setup.open()
  sink.capacity = 1
  stream.create(watchRequest(idle))
  setup.put('other', '1')
  setup.hub.compacting(2)
  expect(sink.news()).toEqual(['0 @1 created'])
  sink.makeRoom(10)
  stream.drained()
  expect(sink.news()).toEqual(['0 @2 progress'])
})

test('many streams are notified over several turns', async () => {
  const setup = new WatchSetup()
  const sinks = Array.from({ length: 300 }, () => setup.watch(idle).sink)
  const notified = () => sinks.filter(({ responses }) => responses.length === 2).length
  setup.put('other', '1')
  setup.hub.compacting(2)
  expect(notified()).toBeLessThan(300)
  await settled()
  expect(notified()).toBe(300)
})

test('every member notifies its watches of a compaction', async () => {
  await using cluster = await StoreCluster.start()
  const leader = await cluster.leader()
  const sinks = cluster.all().map((store) => {
    const sink = new RecordingSink()
    store.watch(sink).create(watchRequest(idle))
    return sink
  })
  for (const key of ['a', 'b']) await cluster.wait(leader.put({ key: bytes(key) }))
  await cluster.wait(leader.compact({ revision: 3 }))
  await cluster.settled()
  for (const sink of sinks) expect(sink.news()).toEqual(['0 @1 created', '0 @3 progress'])
})
