import { describe, expect, test } from 'vitest'
import { Event } from '../../../src/wire/index.js'
import { settled } from '../../support/fake-clock.js'
import { reachableFrom } from '../../support/reachable-from.js'
import type { RecordingSink } from '../../support/recording-sink.js'
import { watchRequest } from '../../support/requests.js'
import { WatchSetup } from './watch-setup.js'

describe('a watch from an old revision', () => {
  test('gets historical events and then new ones, each exactly once', async () => {
    const setup = new WatchSetup()
    for (const value of ['1', '2']) setup.put('a', value)
    const { sink } = setup.watch({ startRevision: 2, prevKv: true })
    setup.put('a', '3')
    await settled()
    setup.put('a', '4')
    expect(sink.news()).toEqual([
      '0 @3 created',
      '0 @4: put a=1 at 2, put a=2 at 3 (was 1), put a=3 at 4 (was 2)',
      '0 @5: put a=4 at 5 (was 3)',
    ])
    expect(setup.hub.unsyncedCount).toBe(0)
  })

  test('gets the events that are published while the history is being read', async () => {
    const setup = new WatchSetup()
    setup.put('a', '1')
    setup.history.hold()
    const { sink } = setup.watch({ startRevision: 2 })
    await settled()
    for (const value of ['2', '3']) setup.put('a', value)
    expect(sink.news()).toEqual(['0 @2 created'])
    setup.history.release()
    await settled()
    expect(sink.news()).toEqual(['0 @4: put a=1 at 2, put a=2 at 3, put a=3 at 4'])
    expect(setup.history.reads.length).toBe(1)
  })

  test('reads the history again if too many events were published during the read', async () => {
    const setup = new WatchSetup()
    setup.put('a', 'first')
    setup.history.hold()
    const { sink } = setup.watch({ startRevision: 2 })
    await settled()
    for (let value = 0; value < 2000; value++) setup.put('a', `${value}`)
    setup.history.release()
    await settled()
    expect(setup.history.reads.length).toBeGreaterThan(1)
    expect(sink.eventsOf(0n).length).toBe(2001)
    expect(setup.hub.unsyncedCount).toBe(0)
  })

  test('reads a long history in chunks', async () => {
    const setup = new WatchSetup()
    for (let value = 0; value < 3000; value++) setup.put('a', `${value}`)
    const { sink } = setup.watch({ startRevision: 1 })
    await settled()
    expect(sink.eventsOf(0n)).toEqual(
      Array.from({ length: 3000 }, (_, value) => `put a=${value} at ${value + 2}`),
    )
    expect(Math.max(...setup.history.reads.map(({ maxRows }) => maxRows))).toBeLessThanOrEqual(2048)
  })

  test('gets a large revision in one response without blocking other work', async () => {
    const request = { rangeEnd: 'b', startRevision: 2 }
    let turns = 0
    let later: RecordingSink | undefined
    const setup: WatchSetup = new WatchSetup({
      nextTurn: async () => {
        turns++
        // Watch the same keys, so that it joins the group being matched.
        if (turns === 3) later = setup.watch(request).sink
      },
    })
    const keys = Array.from({ length: 5000 }, (_, index) => `a${index}`)
    setup.change(...keys.map((key) => ({ put: key, value: '1' })))
    const { sink } = setup.watch(request)
    await settled()
    const all = keys.map((key) => `put ${key}=1 at 2`)
    for (const each of [sink, later]) {
      expect(each?.responses.length).toBe(2)
      expect(each?.eventsOf(0n)).toEqual(all)
    }
    expect(turns).toBeGreaterThanOrEqual(5)
  })

  test('reads fewer rows at a time if they are large', async () => {
    const setup = new WatchSetup()
    const value = 'x'.repeat(100_000)
    for (let count = 0; count < 400; count++) setup.put('a', value)
    const { sink } = setup.watch({ startRevision: 1 })
    await settled()
    expect(sink.eventsOf(0n).length).toBe(400)
    expect(setup.history.reads.at(-1)?.maxRows).toBeLessThan(128)
  })

  test('gets responses of limited size with whole revisions', async () => {
    const setup = new WatchSetup({ responseBytes: 1000 })
    for (const key of ['a', 'b', 'c']) setup.put(key, 'x'.repeat(400))
    setup.change(...['a', 'b', 'c'].map((put) => ({ put, value: 'y'.repeat(400) })))
    const { sink } = setup.watch({ rangeEnd: 'z', startRevision: 1 })
    await settled()
    expect(sink.responses.map(({ events }) => events.map(({ kv }) => kv.modRevision))).toEqual([
      [],
      [2, 3],
      [4],
      [5, 5, 5],
    ])
  })

  test('never gets a header revision ahead of the events it has received', async () => {
    const setup = new WatchSetup({ responseBytes: 1000 })
    for (let count = 0; count < 3; count++) setup.put('a', 'x'.repeat(900))
    setup.put('b', '1')
    const { sink } = setup.watch({ startRevision: 1 })
    await settled()
    expect(sink.news()).toEqual([
      '0 @5 created',
      '0 @2: put a=900 bytes at 2',
      '0 @3: put a=900 bytes at 3',
      '0 @5: put a=900 bytes at 4',
    ])
  })

  test('gets no response if the history has no events for it', async () => {
    const setup = new WatchSetup()
    setup.put('b', '1')
    const { sink } = setup.watch({ startRevision: 1 })
    await settled()
    setup.put('a', '1')
    expect(sink.news()).toEqual(['0 @2 created', '0 @3: put a=1 at 3'])
  })

  test('gets its events later if the history could not be read', async () => {
    const setup = new WatchSetup()
    setup.put('a', '1')
    setup.history.failReads(new Error('the disk failed'))
    const { sink } = setup.watch({ startRevision: 1 })
    await settled()
    expect(setup.readErrors).toEqual([new Error('the disk failed')])
    setup.history.failReads(undefined)
    await setup.clock.advance(1000)
    expect(sink.eventsOf(0n)).toEqual(['put a=1 at 2'])
  })
})

describe('many watches from old revisions', () => {
  test('share history reads', async () => {
    const setup = new WatchSetup()
    for (let value = 0; value < 100; value++) setup.put('a', `${value}`)
    const { sink, stream } = setup.open()
    for (let startRevision = 1; startRevision <= 100; startRevision++) {
      stream.create(watchRequest({ startRevision }))
    }
    await settled()
    expect(setup.history.reads.length).toBeLessThanOrEqual(2)
    for (let id = 0; id < 100; id++) {
      expect(sink.eventsOf(BigInt(id)).length).toBe(Math.min(100, 101 - id))
    }
  })

  test('share most reads even if they start at different revisions', async () => {
    const setup = new WatchSetup()
    for (let value = 0; value < 10_000; value++) setup.put('a', `${value}`)
    const { sink, stream } = setup.open()
    for (let count = 0; count < 10; count++)
      stream.create(watchRequest({ startRevision: 1 + 700 * count }))
    await settled()
    await setup.clock.advance(1000)
    for (let id = 0; id < 10; id++) {
      const missed = Math.max(0, 700 * id - 1)
      expect(sink.eventsOf(BigInt(id)).length).toBe(10_000 - missed)
    }
    const rows = setup.history.reads.reduce((sum, read) => sum + read.rows, 0)
    expect(rows).toBeLessThan(25_000)
  })

  test('are not starved by a watch that replays the full history', async () => {
    const setup = new WatchSetup()
    for (let value = 0; value < 20_000; value++) setup.put('a', `${value}`)
    const all = setup.watch({ startRevision: 1 }).sink
    const last = setup.watch({ startRevision: 20_000 }).sink
    let readBefore = 0
    setup.history.read = new Proxy(setup.history.read, {
      apply(read, history, args) {
        if (last.responses.length === 1) readBefore++
        return Reflect.apply(read, history, args)
      },
    })
    await settled()
    expect(last.eventsOf(0n).length).toBe(2)
    expect(readBefore).toBeLessThanOrEqual(2)
    await setup.clock.advance(1000)
    expect(all.eventsOf(0n).length).toBe(20_000)
  })

  test('read previous values only for keys that need them', async () => {
    const setup = new WatchSetup()
    setup.put('a', '1')
    for (const prevKv of [false, true]) {
      setup.watch({ startRevision: 1, prevKv })
      await settled()
    }
    const asked = setup.history.reads.map(({ previousOf }) =>
      ['a', 'b'].filter((key) => previousOf?.has(key)),
    )
    expect(asked).toEqual([[], ['a']])
  })

  test('on many keys share one read of previous values, even if their client is slow', async () => {
    const setup = new WatchSetup()
    const { sink, stream } = setup.open()
    const keys = Array.from({ length: 1000 }, (_, at) => `${at}`)
    for (const key of keys) setup.put(key, 'v')
    sink.makeRoom(1)
    for (const key of keys) stream.create(watchRequest({ key, startRevision: 1001, prevKv: true }))
    sink.makeRoom(Number.POSITIVE_INFINITY)
    stream.drained()
    await setup.clock.advance(100)
    expect([setup.hub.unsyncedCount, setup.history.reads.length]).toEqual([0, 1])
  })

  test('get previous values even while those of another key are being read', async () => {
    const setup = new WatchSetup()
    for (const value of ['1', '2']) setup.put('b', value)
    setup.history.hold()
    setup.watch({ key: 'a', startRevision: 3, prevKv: true })
    await settled()
    const { sink } = setup.watch({ key: 'b', startRevision: 3, prevKv: true })
    setup.history.release()
    await settled()
    expect(sink.eventsOf(0n)).toEqual(['put b=2 at 3 (was 1)'])
  })

  test('get previous values even if only a later watch requests them', async () => {
    const setup = new WatchSetup()
    for (const value of ['1', '2']) setup.put('a', value)
    const { sink, stream } = setup.open()
    stream.create(watchRequest({ startRevision: 2 }))
    setup.history.hold()
    await settled()
    stream.create(watchRequest({ startRevision: 2, prevKv: true }))
    setup.history.release()
    await settled()
    expect(sink.eventsOf(0n)).toEqual(['put a=1 at 2', 'put a=2 at 3'])
    expect(sink.eventsOf(1n)).toEqual(['put a=1 at 2', 'put a=2 at 3 (was 1)'])
  })
})

describe('a compaction', () => {
  const compacted = '0 @0 canceled compacted 4'

  function setupWithHistory(): WatchSetup {
    const setup = new WatchSetup()
    for (let revision = 2; revision <= 6; revision++) setup.put('a', `${revision}`)
    return setup
  }

  test('cancels a watch that starts before the compacted revision, after `created`', async () => {
    const setup = setupWithHistory()
    setup.history.compact(4)
    const { sink, stream } = setup.watch({ startRevision: 3 })
    await settled()
    setup.put('a', '7')
    stream.create(watchRequest({ watchId: 0 }))
    expect(sink.news()).toEqual(['0 @6 created', compacted, '1 @7 created'])
  })

  test('cancels all such watches of a slow client when it resumes', async () => {
    const setup = new WatchSetup()
    const { sink, stream } = setup.open()
    for (let count = 0; count < 1000; count++) stream.create(watchRequest({}))
    sink.makeRoom(1)
    for (const value of '1234') setup.put('a', value)
    await setup.clock.advance(100)
    setup.history.compact(5)
    sink.makeRoom(Number.POSITIVE_INFINITY)
    stream.drained()
    await setup.clock.advance(100)
    expect(sink.responses.filter(({ canceled }) => canceled)).toHaveLength(1000)
  })

  test('leaves the id of such a watch in use until the client cancels it', async () => {
    const setup = setupWithHistory()
    setup.history.compact(4)
    const { sink, stream } = setup.watch({ startRevision: 3, watchId: 5 })
    await settled()
    sink.news()
    stream.create(watchRequest({ watchId: 5 }))
    stream.cancel(5n)
    stream.cancel(5n)
    stream.create(watchRequest({ watchId: 5 }))
    expect(sink.news()).toEqual([
      '-1 @6 created canceled because mvcc: duplicate watch ID provided on the WatchStream',
      '5 @6 canceled',
      '5 @6 created',
    ])
  })

  test('does not cancel a watch that starts at the compacted revision', async () => {
    const setup = setupWithHistory()
    setup.history.compact(4)
    const { sink } = setup.watch({ startRevision: 4, prevKv: true })
    await settled()
    expect(sink.news()).toEqual([
      '0 @6 created',
      '0 @6: put a=4 at 4, put a=5 at 5 (was 4), put a=6 at 6 (was 5)',
    ])
  })

  test('cancels a watch whose older events are being read', async () => {
    const setup = setupWithHistory()
    setup.history.hold()
    const { sink } = setup.watch({ startRevision: 2 })
    const { sink: unharmed } = setup.watch({ startRevision: 5 })
    await settled()
    setup.history.compact(4)
    setup.history.release()
    await settled()
    expect(sink.news()).toEqual(['0 @6 created', compacted])
    expect(unharmed.eventsOf(0n)).toEqual(['put a=5 at 5', 'put a=6 at 6'])
    expect(setup.readErrors).toEqual([])
  })

  test('cancels a watch that needs older events when its slow client resumes', async () => {
    const setup = new WatchSetup()
    const { sink, stream } = setup.watch()
    sink.makeRoom(1)
    for (let revision = 2; revision <= 6; revision++) setup.put('a', `${revision}`)
    setup.history.compact(4)
    expect(sink.news()).toEqual(['0 @1 created', '0 @2: put a=2 at 2'])
    sink.makeRoom(10)
    stream.drained()
    await settled()
    expect(sink.news()).toEqual([compacted])
  })

  test('does not cancel a synced watch', async () => {
    const setup = new WatchSetup()
    const { sink } = setup.watch()
    for (let revision = 2; revision <= 6; revision++) setup.put('b', `${revision}`)
    setup.history.compact(6)
    await settled()
    setup.put('a', '7')
    expect(sink.news()).toEqual(['0 @1 created', '0 @7: put a=7 at 7'])
  })
})

describe('a slow client', () => {
  test('gets no events while paused, then each one exactly once', async () => {
    const setup = new WatchSetup()
    const { sink, stream } = setup.watch({ prevKv: true })
    sink.makeRoom(2)
    for (let value = 1; value <= 50; value++) setup.put('a', `${value}`)
    await settled()
    expect(sink.news()).toEqual([
      '0 @1 created',
      '0 @2: put a=1 at 2',
      '0 @3: put a=2 at 3 (was 1)',
    ])

    sink.makeRoom(100)
    stream.drained()
    await settled()
    setup.put('a', '51')
    expect(sink.eventsOf(0n).slice(1)).toEqual(
      Array.from({ length: 50 }, (_, i) => `put a=${i + 2} at ${i + 3} (was ${i + 1})`),
    )
  })

  test('does not cause events to be buffered in memory', async () => {
    const setup = new WatchSetup()
    const { sink } = setup.watch()
    sink.makeRoom(1)
    setup.put('a', 'taken')
    const { type, kv } = firstEvent(setup)
    const events = Array.from({ length: 20 }, () => new Event(type, kv))
    for (const event of events) {
      setup.hub.publish({ revision: ++setup.history.revision, events: [event] })
    }
    await settled()
    expect(sink.responses.length).toBe(2)
    expect(setup.hub.unsyncedCount).toBe(1)
    expect(reachableFrom(setup.hub, new Set(events))).toBe(false)
  })

  test('does not delay other clients', async () => {
    const setup = new WatchSetup()
    const slow = setup.watch()
    const quick = setup.watch()
    const past = setup.watch({ startRevision: 1 })
    await settled()
    slow.sink.makeRoom(0)
    for (let value = 1; value <= 5; value++) {
      setup.put('a', `${value}`)
      await settled()
      expect(quick.sink.eventsOf(0n).length).toBe(value)
      expect(past.sink.eventsOf(0n).length).toBe(value)
    }
    expect(setup.history.reads.length).toBe(1)
  })

  test('has only its watches with pending events marked unsynced', async () => {
    const setup = new WatchSetup()
    const { sink, stream } = setup.open()
    for (const key of ['a', 'b', 'c']) stream.create(watchRequest({ key }))
    sink.makeRoom(1)
    setup.change({ put: 'a', value: '1' }, { put: 'b', value: '1' })
    setup.put('b', '2')
    expect(setup.hub.unsyncedCount).toBe(1)
    sink.makeRoom(10)
    stream.drained()
    await settled()
    expect(setup.hub.unsyncedCount).toBe(0)
    expect(sink.eventsOf(1n)).toEqual(['put b=1 at 2', 'put b=2 at 3'])
    expect(setup.history.reads.length).toBe(1)
  })

  test('gets all events in order, even if it accepts one response at a time', async () => {
    const setup = new WatchSetup({ responseBytes: 200 })
    const { sink, stream } = setup.open()
    for (let id = 0; id < 5; id++) stream.create(watchRequest({ startRevision: 2 }))
    for (let value = 0; value < 40; value++) setup.put('a', `${value}`)
    const expected = Array.from({ length: 40 }, (_, value) => `put a=${value} at ${value + 2}`)
    for (let turn = 0; turn < 1000 && setup.hub.unsyncedCount > 0; turn++) {
      sink.makeRoom(1)
      stream.drained()
      await settled()
    }
    for (let id = 0n; id < 5n; id++) expect(sink.eventsOf(id)).toEqual(expected)
  })

  test('resumes at the next revision after a pause', async () => {
    const setup = new WatchSetup({ responseBytes: 1000 })
    for (let count = 0; count < 4; count++) setup.put('a', 'x'.repeat(900))
    const { sink, stream } = setup.watch({ startRevision: 1 })
    sink.makeRoom(2)
    await settled()
    expect(sink.eventsOf(0n).length).toBe(2)
    expect(sink.news().at(-1)).toBe('0 @3: put a=900 bytes at 3')
    sink.makeRoom(10)
    stream.drained()
    await settled()
    expect(sink.news()).toEqual(['0 @4: put a=900 bytes at 4', '0 @5: put a=900 bytes at 5'])
  })

  test('needs only a few history reads for many watches', async () => {
    const setup = new WatchSetup({ responseBytes: 1000 })
    const { sink, stream } = setup.open()
    for (let id = 0; id < 50; id++) stream.create(watchRequest({}))
    sink.makeRoom(1)
    setup.put('a', '1')
    for (let turn = 0; turn < 100; turn++) {
      sink.makeRoom(1)
      stream.drained()
      await settled()
    }
    expect(setup.hub.unsyncedCount).toBe(0)
    for (let id = 0n; id < 50n; id++) expect(sink.eventsOf(id)).toEqual(['put a=1 at 2'])
    expect(setup.history.reads.length).toBeLessThan(3)
  })

  test('still gets responses to its requests', () => {
    const { sink, stream } = new WatchSetup().watch()
    sink.makeRoom(0)
    stream.create(watchRequest({}))
    stream.cancel(0n)
    expect(sink.news()).toEqual(['0 @1 created', '1 @1 created', '0 @1 canceled'])
  })
})

function firstEvent(setup: WatchSetup): Event {
  const event = setup.history.batches[0]?.events[0]
  if (event === undefined) throw new Error('the history is empty')
  return event
}
