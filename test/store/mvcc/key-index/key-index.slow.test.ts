import * as fc from 'fast-check'
import { describe, expect, test } from 'vitest'
import { imageOf, restoreImage } from '../../../../src/store/mvcc/key-index/index-image.js'
import {
  KeyIndex,
  type KeySpan,
  versionCost,
} from '../../../../src/store/mvcc/key-index/key-index.js'
import { cases } from '../../../support/effort.js'

/** The state of a key after a change. */
interface Version {
  readonly main: number
  readonly sub: number
  readonly createRevision: number
  readonly version: number
  readonly lease: bigint
  readonly valueBytes: number
}

interface Found {
  readonly key: string
  readonly main: number
  readonly sub: number
}

/** Reference implementation: each key with all of its changes. */
class PlainIndex {
  readonly changes = new Map<string, Version[]>()

  put(key: string, main: number, sub: number, lease: bigint, valueBytes: number): Version {
    const last = this.changes.get(key)?.at(-1)
    const isNew = last === undefined || last.createRevision === 0
    const createRevision = isNew ? main : last.createRevision
    const version = isNew ? 1 : last.version + 1
    return this.#add(key, { main, sub, createRevision, version, lease, valueBytes })
  }

  delete(key: string, main: number, sub: number): void {
    const nothing = { createRevision: 0, version: 0, lease: 0n, valueBytes: 0 }
    this.#add(key, { main, sub, ...nothing })
  }

  at(key: string, revision: number): Version | undefined {
    const version = this.changes.get(key)?.findLast(({ main }) => main <= revision)
    return version?.createRevision === 0 ? undefined : version
  }

  in(start: string, end: string | undefined, revision: number): Found[] {
    return [...this.changes.keys()]
      .filter((key) => key >= start && (end === undefined || key < end))
      .sort()
      .flatMap((key) => {
        const version = this.at(key, revision)
        return version === undefined ? [] : [{ key, main: version.main, sub: version.sub }]
      })
  }

  /** The changes that can still be read once `compacted` is compacted. */
  readable(compacted: number): string[] {
    const places: string[] = []
    for (const versions of this.changes.values()) {
      for (const [at, { main, sub, createRevision }] of versions.entries()) {
        const isReplaced = (versions[at + 1]?.main ?? Number.POSITIVE_INFINITY) <= compacted
        const isOver = createRevision === 0 ? main < compacted : isReplaced
        if (!isOver) places.push(`${main}.${sub}`)
      }
    }
    return places.sort()
  }

  #add(key: string, version: Version): Version {
    const versions = this.changes.get(key)
    if (versions === undefined) this.changes.set(key, [version])
    else versions.push(version)
    return version
  }
}

/** A small set, so that keys change often. Includes long keys and keys that prefix others. */
const someKeys = fc.oneof(
  fc.constantFrom(
    '',
    'a',
    'a\0',
    'a\0\0',
    'a\0b',
    'ab',
    'abcd',
    'abcde',
    'b',
    '\u00ff',
    '\u00ff\u00ff',
  ),
  fc.integer({ min: 0, max: 2000 }).map((number) => `/registry/pods/default/${number}`),
  fc.constantFrom('x'.repeat(300), 'x'.repeat(301), `${'x'.repeat(300)}\0`),
)
const someEnd = fc.option(someKeys, { nil: undefined })

type Operation =
  | { readonly kind: 'put'; readonly key: string; readonly lease: bigint; readonly bytes: number }
  | { readonly kind: 'delete'; readonly key: string; readonly end: string | undefined }
  | { readonly kind: 'compact'; readonly back: number; readonly limit: number }
  /** Rebuilds the index from an older image plus the later changes. */
  | { readonly kind: 'restore'; readonly back: number }

const someOperation: fc.Arbitrary<Operation> = fc.oneof(
  {
    weight: 20,
    arbitrary: fc.record({
      kind: fc.constant('put' as const),
      key: someKeys,
      lease: fc.constantFrom(0n, 0n, 1n, -1n, 2n ** 63n - 1n, -(2n ** 63n), 2n ** 32n),
      bytes: fc.nat({ max: 2 ** 31 }),
    }),
  },
  {
    weight: 2,
    arbitrary: fc.record({ kind: fc.constant('delete' as const), key: someKeys, end: someEnd }),
  },
  {
    weight: 1,
    arbitrary: fc.record({
      kind: fc.constant('compact' as const),
      back: fc.nat({ max: 8 }),
      limit: fc.integer({ min: 1, max: 20 }),
    }),
  },
  {
    weight: 1,
    arbitrary: fc.record({ kind: fc.constant('restore' as const), back: fc.nat({ max: 30 }) }),
  },
)

function bytes(text: string): Buffer {
  return Buffer.from(text, 'latin1')
}

function span(start: string, end: string | undefined): KeySpan {
  return { start: bytes(start), end: end === undefined ? undefined : bytes(end) }
}

/** Applies the same changes to an index and its model. */
class Pair {
  index = new KeyIndex()
  readonly plain = new PlainIndex()
  revision = 1
  compacted = -1
  /** Positions of all changes that the index has not discarded. */
  readonly places = new Set<string>()

  run(operation: Operation): void {
    if (operation.kind === 'put') this.#put(operation.key, operation.lease, operation.bytes)
    else if (operation.kind === 'delete') this.#delete(operation.key, operation.end)
    else if (operation.kind === 'restore') this.#restore(this.revision - operation.back)
    else this.#compact(this.revision - operation.back, operation.limit)
  }

  found(start: string, end: string | undefined, revision: number, limit: number, reverse = false) {
    const { records, past } = this.index
    const found: Found[] = []
    let from = bytes(start)
    let to = end === undefined ? undefined : bytes(end)
    for (;;) {
      const next = this.index.walk(
        { start: from, end: to },
        { revision, limit, reverse },
        (record, version) => {
          const key = records.key(record).toString('latin1')
          const [main, sub] =
            version === 0
              ? [records.main(record), records.sub(record)]
              : [past.main(version), past.sub(version)]
          found.push({ key, main, sub })
          return true
        },
      )
      if (next === undefined) return reverse ? found.reverse() : found
      if (reverse) to = next
      else from = next
    }
  }

  #put(key: string, lease: bigint, valueBytes: number): void {
    const main = ++this.revision
    const record = this.index.put(bytes(key), { main, sub: 0, lease, valueBytes })
    const expected = this.plain.put(key, main, 0, lease, valueBytes)
    const { records } = this.index
    expect({
      main: records.main(record),
      sub: records.sub(record),
      createRevision: records.createRevision(record),
      version: records.version(record),
      lease: records.lease(record),
      valueBytes: records.valueBytes(record),
    }).toEqual(expected)
    this.places.add(`${main}.0`)
  }

  #delete(start: string, end: string | undefined): void {
    const main = this.revision + 1
    const expected = this.plain.in(start, end, this.revision)
    const deleted: string[] = []
    let from: Buffer | undefined = bytes(start)
    while (from !== undefined) {
      const rest: KeySpan = { start: from, end: end === undefined ? undefined : bytes(end) }
      from = this.index.deleteSpan(rest, main, deleted.length, 3, (record) => {
        deleted.push(this.index.records.key(record).toString('latin1'))
      })
    }
    expect(deleted).toEqual(expected.map(({ key }) => key))
    for (const [sub, key] of deleted.entries()) {
      this.plain.delete(key, main, sub)
      this.places.add(`${main}.${sub}`)
    }
    if (deleted.length > 0) this.revision = main
  }

  #restore(back: number): void {
    const revision = Math.max(back, this.compacted)
    const restored = new KeyIndex()
    expect(
      restoreImage(
        restored,
        Array.from(imageOf(this.index, revision), (piece) => new Uint8Array(piece)),
      ),
    ).toBe(true)
    const changes = [...this.plain.changes].flatMap(([key, versions]) =>
      versions.filter(({ main }) => main > revision).map((version) => ({ key, version })),
    )
    changes.sort((a, b) => a.version.main - b.version.main || a.version.sub - b.version.sub)
    for (const { key, version } of changes) restored.restore(bytes(key), version)
    this.index = restored
  }

  #compact(revision: number, limit: number): void {
    this.compacted = Math.max(this.compacted, revision)
    while (this.index.canSweep(this.compacted)) {
      this.index.sweep(this.compacted, limit, (main, sub) => {
        expect(this.places.delete(`${main}.${sub}`)).toBe(true)
      })
    }
    while (this.index.canForget(this.compacted)) this.index.forget(this.compacted, limit)
    expect([...this.places].sort()).toEqual(this.plain.readable(this.compacted))
  }
}

describe('the key index', () => {
  test('matches the reference implementation for lookups, counts and compaction', async () => {
    await fc.assert(
      fc.property(
        fc.array(someOperation, { minLength: 1, maxLength: 1000, size: 'max' }),
        fc.array(fc.tuple(someKeys, someEnd, fc.nat({ max: 20 })), { minLength: 5, maxLength: 5 }),
        (operations, reads) => {
          const pair = new Pair()
          for (const operation of operations) pair.run(operation)
          const { index, plain, revision, compacted } = pair
          for (const [start, end, back] of reads) {
            const present = plain.in(start, end, revision)
            expect(index.count(span(start, end))).toBe(present.length)
            for (const at of [revision, Math.max(revision - back, compacted)]) {
              const expected = plain.in(start, end, at)
              expect(pair.found(start, end, at, 7)).toEqual(expected)
              expect(pair.found(start, end, at, 7, true)).toEqual(expected)
            }
          }
          const all = plain.in('', undefined, revision)
          expect(index.liveCount).toBe(all.length)
          const costs = all.map(({ key }) =>
            versionCost(key.length, plain.at(key, revision)?.valueBytes ?? 0),
          )
          expect(index.liveBytes).toBe(costs.reduce((sum, cost) => sum + cost, 0))
        },
      ),
      { numRuns: cases(30) },
    )
  })

  test('tracks and discards a million versions of one key', () => {
    const index = new KeyIndex()
    const key = bytes('hot')
    const changes = 2_000_002
    for (let main = 2; main < changes; main += 2)
      index.put(key, { main, sub: 0, lease: 0n, valueBytes: 1 })
    const record = index.find(key)
    for (let revision = 2; revision < changes; revision += 97) {
      const version = index.versionAt(record, revision)
      const main = version === 0 ? index.records.main(record) : index.past.main(version)
      expect(main).toBe(revision - (revision % 2))
    }
    expect(index.versionAt(record, 1)).toBe(-1)
    const replacedBytes = index.past.replacedBytesAt(50_000)
    expect(replacedBytes).toBe(24_999 * versionCost(3, 1))
    while (index.canSweep(50_000)) index.sweep(50_000, 1000, () => {})
    while (index.canForget(50_000)) index.forget(50_000, 1000)
    expect(index.past.size).toBe(999_999 - 24_999)
    expect(index.past.replacedBytesAt(50_000)).toBe(replacedBytes)
    expect(index.past.main(index.versionAt(record, 50_001))).toBe(50_000)
  })

  test('reuses the memory of discarded keys, even for other key lengths', () => {
    const index = new KeyIndex()
    for (let main = 2; main < 400; main += 2) {
      const key = Buffer.alloc(100_000 + 4 * main)
      index.put(key, { main, sub: 0, lease: 0n, valueBytes: 0 })
      index.delete(key, main + 1, 0)
      index.sweep(main + 2, 2, () => {})
      index.forget(main + 2, 2)
    }
    expect(index.records.memoryBytes).toBeLessThan(300_000)
  })

  test.each(['built', 'restored'])('releases the memory of compacted keys: %s index', (kind) => {
    const mebibyte = 1024 * 1024
    const keys = Array.from({ length: 3_000 }, (_, at) => Buffer.from(`${at}`.padEnd(2_000, '.')))
    const kept = keys[1_500] as Buffer
    let index = new KeyIndex()
    for (let main = 2; main < 8; main += 2) {
      for (const [sub, key] of keys.entries())
        index.put(key, { main, sub, lease: 0n, valueBytes: 0 })
      if (kind === 'restored' && main === 2) {
        const image = Array.from(imageOf(index, main), (piece) => new Uint8Array(piece))
        index = new KeyIndex()
        restoreImage(index, image)
      }
      expect(keys.every((key) => index.records.key(index.find(key)).equals(key))).toBe(true)
      expect(index.records.memoryBytes).toBeGreaterThan(6 * mebibyte)
      expect(index.records.memoryBytes).toBeLessThan(7 * mebibyte)

      for (const [sub, key] of keys.entries()) if (key !== kept) index.delete(key, main + 1, sub)
      index.sweep(main + 2, 3 * keys.length, () => {})
      index.forget(main + 2, 3 * keys.length)
      // What remains are the segment of the kept key and the one that is being filled.
      expect(index.records.memoryBytes).toBeLessThanOrEqual(2 * mebibyte)
      expect(keys.filter((key) => index.has(key))).toEqual([kept])
    }
  })

  test('a walk is unaffected by changes between its steps', () => {
    const index = new KeyIndex()
    const put = (key: number, main: number) =>
      index.put(bytes(String(key).padStart(6, '0')), { main, sub: 0, lease: 0n, valueBytes: 1 })
    for (let key = 0; key < 2000; key += 2) put(key, key + 2)
    let from: Buffer | undefined = bytes('')
    let main = 10_000
    const found: number[] = []
    while (from !== undefined) {
      from = index.walk(
        { start: from, end: undefined },
        { revision: 9999, limit: 50 },
        (record, past) => {
          found.push(past === 0 ? index.records.main(record) : index.past.main(past))
          return true
        },
      )
      for (let key = 0; key < 2000; key += 7) put(key, main++)
      index.deleteSpan({ start: bytes('0005'), end: bytes('0015') }, main++, 0, 2000, () => {})
    }
    expect(found).toEqual(Array.from({ length: 1000 }, (_, at) => at * 2 + 2))
  })
})
