import { describe, expect, onTestFinished, test, vi } from 'vitest'
import { MemoryBudget } from '../../src/base/budgets/memory-budget.js'
import { systemClock } from '../../src/base/time/clock.js'
import type { CallOptions, Store } from '../../src/store/index.js'
import { RangeRequest, RequestOp, SortOrder, SortTarget } from '../../src/wire/index.js'
import { bytes, putOp, rejection } from '../support/requests.js'
import { StoreFixture, storeKindsOfReads } from '../support/store-fixture.js'

const everything = { key: bytes('\0'), rangeEnd: bytes('\0') }
const allKeys = (init: Partial<RangeRequest> = {}): RequestOp =>
  RequestOp.create({ requestRange: RangeRequest.create({ ...everything, ...init }) })

/** Writes 40 keys of 100 KB each. */
async function fill(store: Store): Promise<void> {
  for (let index = 0; index < 40; index++) {
    const key = bytes(`key-${String(index).padStart(2, '0')}`)
    await store.put({ key, value: Buffer.alloc(100_000, index) })
  }
}

for (const kind of storeKindsOfReads) {
  describe(`the memory budget of reads: ${kind}`, () => {
    async function withBudget(
      maxResponseBytes: number,
      work: (store: Store, fixture: StoreFixture) => Promise<void>,
    ): Promise<void> {
      const budget = new MemoryBudget(systemClock, 2.5 * maxResponseBytes)
      const fixture = await StoreFixture.create(kind, { budget })
      try {
        await fill(fixture.store)
        await work(fixture.store, fixture)
        await expect.poll(() => budget.used, { interval: 1 }).toBe(0)
        expect(fixture.backgroundErrors).toEqual([])
      } finally {
        await fixture.dispose()
      }
    }

    test('rejects an oversized range and frees its memory', () =>
      withBudget(2_500_000, async (store) => {
        for (let round = 0; round < 3; round++) {
          expect(await rejection(store.range(everything))).toBe('too-many-requests')
          expect(await rejection(store.range({ ...everything, revision: 41, limit: 30 }))).toBe(
            'too-many-requests',
          )
          expect(await rejection(store.txn({ success: [allKeys()] }))).toBe('too-many-requests')
          expect((await store.range({ ...everything, limit: 20 })).kvs).toHaveLength(20)
        }
      }))

    test('serves many reads that each exceed the budget', () =>
      withBudget(4_500_000, async (store) => {
        const streamed = async (init: Partial<RangeRequest>, options: CallOptions) => {
          const keys: string[] = []
          for await (const { kvs } of store.rangeStream({ ...everything, ...init }, options)) {
            keys.push(...kvs.map(({ key }) => key.toString()))
          }
          return new Set(keys).size === keys.length ? keys : []
        }
        const reads = Array.from({ length: 4 }, (_, at) => {
          const options = { client: `client ${at % 3}` }
          const txn = { success: [allKeys({ limit: 1 }), allKeys()] }
          return [
            store.range(everything, options).then(({ kvs }) => kvs),
            store.txn(txn, options).then(({ responses }) => responses[1]?.responseRange?.kvs),
            store.changes({ ...everything, keysOnly: true }, options).then(({ events }) => events),
            streamed({}, options),
            streamed({ sortOrder: SortOrder.DESCEND }, options),
          ]
        })
        for (const found of await Promise.all(reads.flat())) expect(found).toHaveLength(40)
      }))

    test('lets an idle stream give up its view and memory, and continue at its revision', () =>
      withBudget(10_000_000, async (store, fixture) => {
        const schedule = vi.spyOn(systemClock, 'schedule')
        onTestFinished(() => schedule.mockRestore())
        const idle = async (sortOrder: number) => {
          const stream = store.rangeStream({ ...everything, sortOrder })[Symbol.asyncIterator]()
          const first = await stream.next()
          expect(fixture.openViews).toBe(1)
          schedule.mock.calls.findLast(([delayMs]) => delayMs === 5_000)?.[1]()
          expect(fixture.openViews).toBe(0)
          return { stream, keys: [...first.value.kvs] }
        }
        for (const sortOrder of [SortOrder.ASCEND, SortOrder.DESCEND]) {
          const whole = await store.range({ ...everything, sortOrder })
          const { stream, keys } = await idle(sortOrder)
          await store.deleteRange({ key: bytes(`key-2${sortOrder}`) })
          for await (const { kvs } of { [Symbol.asyncIterator]: () => stream }) keys.push(...kvs)
          expect(keys.map(({ key }) => `${key}`)).toEqual(whole.kvs.map(({ key }) => `${key}`))
        }
        const { stream } = await idle(SortOrder.NONE)
        const { header } = await store.put({ key: bytes('new') })
        await store.compact({ revision: header?.revision ?? 0, physical: true })
        expect(await rejection(stream.next())).toBe('compacted')
      }))

    test('has room for counts, keys-only reads, single keys and key-ordered streams', () =>
      withBudget(150_000, async (store) => {
        expect((await store.range({ ...everything, countOnly: true })).count).toBe(40)
        for (const sortTarget of [SortTarget.KEY, SortTarget.MOD]) {
          for (const revision of [0, 40]) {
            const sorted = { sortTarget, sortOrder: SortOrder.DESCEND, revision }
            const { kvs } = await store.range({ ...everything, ...sorted, keysOnly: true })
            expect(kvs[0]?.key.toString()).toBe(revision === 0 ? 'key-39' : 'key-38')
            expect(kvs.every(({ value }) => value.length === 0)).toBe(true)
          }
        }
        expect((await store.range({ key: bytes('key-07') })).kvs[0]?.value).toHaveLength(100_000)
        let streamed = 0
        for await (const { kvs } of store.rangeStream(everything)) streamed += kvs.length
        expect(streamed).toBe(40)
      }))

    test("counts a lease's keys and the list of leases", () =>
      withBudget(10_000, async (store) => {
        const { id } = await store.leaseGrant({ ttl: 60 })
        await store.put({ key: bytes('short'), lease: id })
        expect((await store.leaseTimeToLive({ id, keys: true })).keys).toHaveLength(1)
        await store.put({ key: Buffer.alloc(20_000, 'k'), lease: id })
        expect(await rejection(store.leaseTimeToLive({ id, keys: true }))).toBe('too-many-requests')
        expect((await store.leaseTimeToLive({ id })).grantedTtl).toBe(60)
        expect((await store.leaseLeases()).leases).toHaveLength(1)
        await Promise.all(Array.from({ length: 100 }, () => store.leaseGrant({ ttl: 60 })))
        expect(await rejection(store.leaseLeases())).toBe('too-many-requests')
      }))

    test('lets a write return as much as a read', () =>
      withBudget(4_500_000, async (store) => {
        const { responses } = await store.txn({ success: [putOp('a', '1'), allKeys()] })
        expect(responses[1]?.responseRange?.kvs).toHaveLength(41)
        expect((await store.deleteRange({ ...everything, prevKv: true })).prevKvs).toHaveLength(41)
      }))

    test('still applies a write whose response is too large', () =>
      withBudget(50_000, async (store) => {
        const success = [allKeys(), putOp('done', '')]
        expect(await rejection(store.txn({ success }))).toBe('response-too-large')
        expect((await store.range({ key: bytes('done') })).count).toBe(1)
      }))

    test('applies to all ranges of a transaction together', () =>
      withBudget(2_500_000, async (store) => {
        const thirteen = allKeys({ limit: 13 })
        expect((await store.txn({ success: [thirteen] })).responses).toHaveLength(1)
        expect(await rejection(store.txn({ success: [thirteen, thirteen] }))).toBe(
          'too-many-requests',
        )
      }))
  })
}
