import { describe, expect, test } from 'vitest'
import { settled } from '../../support/fake-clock.js'
import { reachableFrom } from '../../support/reachable-from.js'
import { watchRequest } from '../../support/requests.js'
import { WatchSetup } from './watch-setup.js'

describe('creating a watch', () => {
  test('responds with `created` and the current revision before any event', async () => {
    const setup = new WatchSetup()
    setup.put('a', '1')
    const { sink } = setup.watch({ startRevision: 2 })
    expect(sink.news()).toEqual(['0 @2 created'])
    await settled()
    expect(sink.news()).toEqual(['0 @2: put a=1 at 2'])
  })

  test("sends the member's header with the hub's revision", () => {
    const { sink } = new WatchSetup().watch()
    expect(sink.responses[0]?.header).toEqual({
      clusterId: 7n,
      memberId: 8n,
      revision: 1,
      raftTerm: 2,
    })
  })

  test('with start revision 0 begins with the next revision', () => {
    const setup = new WatchSetup()
    setup.put('a', 'old')
    const { sink } = setup.watch()
    setup.put('a', 'new')
    expect(sink.news()).toEqual(['0 @2 created', '0 @3: put a=new at 3'])
  })

  test('assigns the lowest ID that is neither in use nor previously assigned', () => {
    const { sink, stream } = new WatchSetup().open()
    for (const watchId of [0, 2, 0, 0, -7, 0]) stream.create(watchRequest({ watchId }))
    expect(sink.news().map((line) => line.split(' ')[0])).toEqual(['0', '2', '1', '3', '-7', '4'])
  })

  test('allows the same id on different streams', () => {
    const setup = new WatchSetup()
    expect(setup.watch({ watchId: 5 }).sink.news()).toEqual(['5 @1 created'])
    expect(setup.watch({ watchId: 5 }).sink.news()).toEqual(['5 @1 created'])
  })

  test('with a duplicate id is rejected without affecting the first watch', () => {
    const setup = new WatchSetup()
    const { sink, stream } = setup.watch({ watchId: 5 })
    stream.create(watchRequest({ watchId: 5, key: 'b' }))
    setup.put('a', '1')
    setup.put('b', '1')
    expect(sink.news()).toEqual([
      '5 @1 created',
      '-1 @1 created canceled because mvcc: duplicate watch ID provided on the WatchStream',
      '5 @2: put a=1 at 2',
    ])
  })

  test.each([
    ['b', 'a'],
    ['b', 'b'],
    ['b\0', 'b'],
  ])('with the empty range from %j to %j is rejected', (key, rangeEnd) => {
    const setup = new WatchSetup()
    const { sink } = setup.watch({ key, rangeEnd, watchId: 9 })
    expect(sink.news()).toEqual(['-1 @1 created canceled because mvcc: watcher range is empty'])
    expect(setup.hub.watcherCount).toBe(0)
  })

  test('with a negative start revision is rejected as compacted', () => {
    const { sink } = new WatchSetup().watch({ startRevision: -5 })
    expect(sink.news()).toEqual([
      '-1 @1 created canceled because etcdserver: mvcc: required revision has been compacted',
    ])
  })

  test('with an empty key watches the zero-byte key', () => {
    const setup = new WatchSetup()
    const one = setup.watch({ key: '' }).sink
    const upToB = setup.watch({ key: '', rangeEnd: 'b' }).sink
    setup.put('\0', 'zero')
    setup.put('a', '1')
    setup.put('b', '1')
    expect(one.eventsOf(0n)).toEqual(['put \0=zero at 2'])
    expect(upToB.eventsOf(0n)).toEqual(['put \0=zero at 2', 'put a=1 at 3'])
  })

  test('with a zero-byte range end watches all keys from the start key onward', () => {
    const setup = new WatchSetup()
    const { sink } = setup.watch({ key: 'b', rangeEnd: '\0' })
    for (const key of ['a', 'b', 'c', '\xff\xff\xff']) setup.put(key, '1')
    expect(sink.eventsOf(0n)).toEqual(['put b=1 at 3', 'put c=1 at 4', 'put \xff\xff\xff=1 at 5'])
  })
})

describe('a watch that starts in the future', () => {
  test('gets nothing older than its start (etcd #20221)', async () => {
    const setup = new WatchSetup()
    const { sink } = setup.watch({ startRevision: 4 })
    for (const value of ['2', '3', '4', '5']) setup.put('a', value)
    await settled()
    expect(sink.news()).toEqual(['0 @1 created', '0 @4: put a=4 at 4', '0 @5: put a=5 at 5'])
  })

  test('gets nothing older than its start after a snapshot either', async () => {
    const setup = new WatchSetup()
    const { sink } = setup.watch({ startRevision: 4 })
    for (const value of ['2', '3', '4', '5']) setup.history.change({ put: 'a', value })
    setup.hub.restored()
    await settled()
    expect(sink.eventsOf(0n)).toEqual(['put a=4 at 4', 'put a=5 at 5'])
  })
})

describe('cancelling a watch', () => {
  test('responds with `canceled` and sends no further events', () => {
    const setup = new WatchSetup()
    const { sink, stream } = setup.watch()
    stream.cancel(0n)
    setup.put('a', '1')
    expect(sink.news()).toEqual(['0 @1 created', '0 @1 canceled'])
  })

  test('is ignored if the id is unknown', () => {
    const { sink, stream } = new WatchSetup().watch()
    stream.cancel(0n)
    stream.cancel(0n)
    stream.cancel(77n)
    expect(sink.news()).toEqual(['0 @1 created', '0 @1 canceled'])
  })

  test('makes its id available again', () => {
    const { sink, stream } = new WatchSetup().watch({ watchId: 3 })
    stream.cancel(3n)
    stream.create(watchRequest({ watchId: 3 }))
    expect(sink.news().at(-1)).toBe('3 @1 created')
  })

  test('stops a watch that is still unsynced', async () => {
    const setup = new WatchSetup()
    setup.put('a', '1')
    setup.history.hold()
    const { sink, stream } = setup.watch({ startRevision: 1 })
    await settled()
    stream.cancel(0n)
    setup.history.release()
    await settled()
    expect(sink.news()).toEqual(['0 @2 created', '0 @2 canceled'])
    expect(setup.hub.unsyncedCount).toBe(0)
  })
})

describe('closing', () => {
  test('a stream releases all its watches, regardless of their state', async () => {
    const setup = new WatchSetup()
    for (const value of ['1', '2', '3']) setup.put('a', value)
    setup.history.compact(3)
    const { sink, stream } = setup.watch({ progressNotify: true })
    stream.create(watchRequest({ startRevision: 2 }))
    await settled()
    sink.makeRoom(0)
    stream.create(watchRequest({ startRevision: 3 }))
    await settled()
    expect([setup.hub.watcherCount, setup.hub.streamCount, setup.hub.unsyncedCount]).toEqual([
      3, 1, 1,
    ])
    sink.news()

    stream.close()
    expect(reachableFrom(setup.hub, new Set([stream]))).toBe(false)
    stream.close()
    setup.put('a', '4')
    stream.drained()
    stream.create(watchRequest({}))
    stream.cancel(0n)
    stream.requestProgress()
    await settled()
    expect([setup.hub.watcherCount, setup.hub.streamCount, setup.hub.unsyncedCount]).toEqual([
      0, 0, 0,
    ])
    expect(setup.clock.timerCount).toBe(0)
    expect(sink.news()).toEqual([])
  })

  test('a stream during event delivery also releases all its watches', async () => {
    const setup = new WatchSetup()
    setup.put('a', '1')
    const streams = new Set<unknown>()
    for (const startRevision of [0, 1]) {
      const stream = setup.hub.open({
        send: ({ events }) => {
          if (events.length > 0) stream.close()
          return true
        },
      })
      streams.add(stream)
      for (let count = 0; count < 3; count++) stream.create(watchRequest({ startRevision }))
      setup.put('a', '2')
      await settled()
    }
    expect([setup.hub.watcherCount, setup.hub.streamCount, setup.hub.unsyncedCount]).toEqual([
      0, 0, 0,
    ])
    expect(reachableFrom(setup.hub, streams)).toBe(false)
  })

  test('the hub cancels the pending retry of a failed read', async () => {
    const setup = new WatchSetup()
    setup.put('a', '1')
    setup.history.failReads(new Error('the disk failed'))
    setup.watch({ startRevision: 1 })
    await settled()
    expect(setup.clock.timerCount).toBe(1)
    setup.hub.close()
    expect(setup.clock.timerCount).toBe(0)
  })

  test('the hub is idempotent, closes every stream and rejects new ones', async () => {
    const setup = new WatchSetup()
    setup.put('a', '1')
    setup.history.hold()
    const { sink } = setup.watch({ startRevision: 1 })
    await settled()
    setup.hub.close()
    setup.hub.close()
    setup.history.release()
    setup.put('a', '2')
    await settled()
    expect(sink.news()).toEqual(['0 @2 created'])
    expect([setup.hub.watcherCount, setup.hub.streamCount]).toEqual([0, 0])
    expect(() => setup.open()).toThrow(expect.objectContaining({ code: 'server-stopped' }))
  })
})
