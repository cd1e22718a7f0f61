import { describe, expect, test } from 'vitest'
import type { Store } from '../../src/store/index.js'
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
  describe(`the shared read memory limit: ${kind}`, () => {
    async function withBudget(
      maxReadBytes: number,
      work: (store: Store) => Promise<void>,
    ): Promise<void> {
      const fixture = await StoreFixture.create(kind, { maxReadBytes })
      try {
        await fill(fixture.store)
        await work(fixture.store)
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

    test('counts a sorted stream until it finishes', () =>
      withBudget(6_000_000, async (store) => {
        const backwards = { ...everything, sortOrder: SortOrder.DESCEND }
        for (let round = 0; round < 2; round++) {
          const stream = store.rangeStream(backwards)[Symbol.asyncIterator]()
          expect((await stream.next()).value?.kvs).toHaveLength(10)
          const another = store.rangeStream(backwards)[Symbol.asyncIterator]()
          await expect(another.next()).rejects.toMatchObject({
            code: 'too-many-requests',
            message: expect.stringContaining('not enough memory to buffer this sorted range'),
          })
          await stream.return?.()
        }
        expect((await store.range(everything)).kvs).toHaveLength(40)
      }))

    test('does not apply to counts, keys-only reads, single keys or key-ordered streams', () =>
      withBudget(50_000, async (store) => {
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

    test('does not apply to write transactions, which every member must apply', () =>
      withBudget(50_000, async (store) => {
        const { responses } = await store.txn({ success: [putOp('a', '1'), allKeys()] })
        expect(responses[1]?.responseRange?.kvs).toHaveLength(41)
        expect((await store.deleteRange({ ...everything, prevKv: true })).prevKvs).toHaveLength(41)
      }))

    test('still applies a write whose response is too large', () =>
      withBudget(50_000, async (store) => {
        const success = [...new Array(70).fill(allKeys()), putOp('done', '')]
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
