import { describe, expect, test } from 'vitest'
import { FilterType } from '../../src/wire/index.js'
import { RecordingSink } from '../support/recording-sink.js'
import { bytes, deleteOp, putOp, type WatchFields, watchRequest } from '../support/requests.js'
import { StoreFixture, storeKinds } from '../support/store-fixture.js'
import { waitFor } from '../support/wait-for.js'

const none = { streams: 0, watchers: 0, behind: 0 }

/** A watch stream on a real store, with responses formatted as strings. */
class Client {
  readonly sink = new RecordingSink()
  readonly stream

  constructor(private readonly fixture: StoreFixture) {
    this.stream = fixture.store.watch(this.sink)
  }

  create(request: WatchFields): void {
    this.stream.create(watchRequest(request))
  }

  /** Waits for `count` more responses and returns them. */
  async receive(count: number): Promise<string[]> {
    const { responses } = this.sink
    const before = this.received
    await waitFor(`${count} responses`, () => responses.length >= before + count)
    // Give any extra response time to arrive.
    await this.fixture.store.range({ key: bytes('unrelated') })
    const news = this.sink.news()
    this.received = responses.length
    return news
  }

  private received = 0
}

async function putAll(fixture: StoreFixture, key: string, values: readonly string[]) {
  for (const value of values) await fixture.store.put({ key: bytes(key), value: bytes(value) })
}

for (const kind of storeKinds) {
  describe(`a watch of a store: ${kind}`, () => {
    async function withStore(work: (fixture: StoreFixture) => Promise<void>): Promise<void> {
      const fixture = await StoreFixture.create(kind)
      try {
        await work(fixture)
        expect(fixture.backgroundErrors).toEqual([])
        // The compaction hash may hold a view until after the response.
        await fixture.hasOpenViews(0)
      } finally {
        await fixture.dispose()
      }
    }

    test('gets all events of a revision in one response, whether live or historical', () =>
      withStore(async (fixture) => {
        const live = new Client(fixture)
        live.create({ rangeEnd: 'z' })
        await fixture.store.txn({ success: [putOp('a', '1'), putOp('b', '1'), putOp('c', '1')] })
        await fixture.store.txn({ success: [putOp('d', '1'), deleteOp('a', 'c')] })
        const past = new Client(fixture)
        past.create({ rangeEnd: 'z', startRevision: 2 })
        expect(await live.receive(3)).toEqual([
          '0 @1 created',
          '0 @2: put a=1 at 2, put b=1 at 2, put c=1 at 2',
          '0 @3: put d=1 at 3, delete a at 3, delete b at 3',
        ])
        expect(await past.receive(2)).toEqual([
          '0 @3 created',
          '0 @3: put a=1 at 2, put b=1 at 2, put c=1 at 2, put d=1 at 3, delete a at 3, delete b at 3',
        ])
      }))

    test('gets the previous value as prev_kv, and none for a new key', () =>
      withStore(async (fixture) => {
        const live = new Client(fixture)
        live.create({ prevKv: true })
        await putAll(fixture, 'a', ['1', '2'])
        await fixture.store.deleteRange({ key: bytes('a') })
        await putAll(fixture, 'a', ['3'])
        const expected = [
          'put a=1 at 2',
          'put a=2 at 3 (was 1)',
          'delete a at 4 (was 2)',
          'put a=3 at 5',
        ]
        await live.receive(5)
        expect(live.sink.eventsOf(0n)).toEqual(expected)
        const past = new Client(fixture)
        past.create({ prevKv: true, startRevision: 1 })
        await past.receive(2)
        expect(past.sink.eventsOf(0n)).toEqual(expected)
      }))

    test('gets no prev_kv if the previous revision is compacted', () =>
      withStore(async (fixture) => {
        await putAll(fixture, 'a', ['1', '2', '3', '4'])
        await fixture.store.compact({ revision: 4, physical: true })
        const past = new Client(fixture)
        past.create({ prevKv: true, startRevision: 4 })
        expect(await past.receive(2)).toEqual([
          '0 @5 created',
          '0 @5: put a=3 at 4, put a=4 at 5 (was 3)',
        ])
      }))

    test('gets a delete at the compacted revision (etcd #18089, #19179)', () =>
      withStore(async (fixture) => {
        await putAll(fixture, 'a', ['1'])
        await fixture.store.deleteRange({ key: bytes('a') })
        await putAll(fixture, 'b', ['1'])
        await fixture.store.compact({ revision: 3, physical: true })
        const past = new Client(fixture)
        past.create({ rangeEnd: 'z', startRevision: 3 })
        expect(await past.receive(2)).toEqual(['0 @4 created', '0 @4: delete a at 3, put b=1 at 4'])
      }))

    test('from a compacted revision is created and then canceled, and its id stays in use', () =>
      withStore(async (fixture) => {
        await putAll(fixture, 'a', ['1', '2', '3'])
        await fixture.store.compact({ revision: 3 })
        const client = new Client(fixture)
        client.create({ startRevision: 2, watchId: 7 })
        expect(await client.receive(2)).toEqual(['7 @4 created', '7 @0 canceled compacted 3'])
        client.create({ watchId: 7 })
        client.stream.cancel(7n)
        client.stream.cancel(7n)
        client.create({ watchId: 7, startRevision: 4 })
        expect(await client.receive(4)).toEqual([
          '-1 @4 created canceled because mvcc: duplicate watch ID provided on the WatchStream',
          '7 @4 canceled',
          '7 @4 created',
          '7 @4: put a=3 at 4',
        ])
      }))

    test('gets no events that its filters exclude, and no empty response', () =>
      withStore(async (fixture) => {
        const client = new Client(fixture)
        client.create({ filters: [FilterType.NOPUT] })
        client.create({ filters: [FilterType.NODELETE] })
        client.create({ filters: [FilterType.NOPUT, FilterType.NODELETE] })
        await putAll(fixture, 'a', ['1'])
        await fixture.store.deleteRange({ key: bytes('a') })
        expect((await client.receive(5)).slice(3)).toEqual([
          '1 @2: put a=1 at 2',
          '0 @3: delete a at 3',
        ])
      }))

    // A volatile store keeps nothing across a restart.
    if (kind !== 'volatile memory') {
      test('can resume from the next revision after a restart', () =>
        withStore(async (fixture) => {
          await putAll(fixture, 'a', ['1', '2'])
          const before = new Client(fixture)
          before.create({ startRevision: 2 })
          await before.receive(2)
          const seen = before.sink.responses.at(-1)?.header?.revision ?? 0
          await putAll(fixture, 'a', ['3'])
          await fixture.restart()
          await putAll(fixture, 'a', ['4'])
          const after = new Client(fixture)
          after.create({ startRevision: seen + 1 })
          await after.receive(2)
          expect(after.sink.eventsOf(0n)).toEqual(['put a=3 at 4', 'put a=4 at 5'])
        }))
    }

    test('does not delay a put response, even with 10,000 watches', () =>
      withStore(async (fixture) => {
        const { store } = fixture
        let events = 0
        const sink = {
          send: (response: { readonly events: readonly unknown[] }) => {
            events += response.events.length
            return true
          },
        }
        const streams = Array.from({ length: 10_000 }, () => store.watch(sink))
        for (const stream of streams) stream.create({ key: bytes('k') })
        await store.put({ key: bytes('k') })
        expect(events).toBeGreaterThan(0)
        expect(events).toBeLessThan(5000)
        await putAll(fixture, 'k', ['2', '3'])
        await waitFor('all events', () => events === 30_000)
        expect(store.watchStatus()).toEqual({ streams: 10_000, watchers: 10_000, behind: 0 })
        for (const stream of streams) stream.close()
        expect(store.watchStatus()).toEqual(none)
      }))

    test('ends when the store is closed', () =>
      withStore(async (fixture) => {
        await putAll(fixture, 'a', ['1'])
        const { store } = fixture
        for (const startRevision of [0, 1, 100]) new Client(fixture).create({ startRevision })
        expect(store.watchStatus().watchers).toBe(3)
        await store.close()
        expect(store.watchStatus()).toEqual(none)
      }))
  })
}
