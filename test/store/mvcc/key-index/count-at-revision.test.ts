import { expect, test, vi } from 'vitest'
import { imageOf, restoreImage } from '../../../../src/store/mvcc/key-index/index-image.js'
import { KeyIndex, type KeySpan } from '../../../../src/store/mvcc/key-index/key-index.js'
import { maxPastCounts } from '../../../../src/store/mvcc/key-index/leaf.js'

const all = { start: Buffer.alloc(0), end: undefined }

function name(key: number): Buffer {
  return Buffer.from(String(key).padStart(6, '0'))
}

function put(index: KeyIndex, key: number, main: number): void {
  index.put(name(key), { main, sub: 0, lease: 0n, valueBytes: 1 })
}

/** Counts in the smallest steps. Each step examines the keys of at most one leaf. */
function countAt(index: KeyIndex, { start, end }: KeySpan, revision: number) {
  const total = { count: 0, steps: 0 }
  for (let from: Uint8Array | undefined = start; from !== undefined; total.steps++) {
    const { count, next } = index.countAt({ start: from, end }, revision, 1)
    total.count += count
    from = next
  }
  return total
}

test('a count at an earlier revision examines only the leaves that changed since', () => {
  const index = new KeyIndex()
  for (let key = 0; key < 10_000; key++) put(index, 2 * key, 2)
  index.delete(name(10_000), 3, 0)
  // Each splits a full leaf, and the deleted key moves to a half that has no other change.
  put(index, 9731, 4)
  put(index, 15_001, 5)
  expect(countAt(index, all, 5)).toEqual({ count: 10_001, steps: 1 })
  expect(countAt(index, all, 4)).toEqual({ count: 10_000, steps: 1 })
  expect(countAt(index, all, 2)).toEqual({ count: 10_000, steps: 3 })
})

test('a count at an earlier revision survives the merging of leaves', () => {
  const index = new KeyIndex()
  for (let key = 0; key < 300; key++) put(index, key, 2)
  index.deleteSpan({ start: name(10), end: name(290) }, 3, 0, 300, () => {})
  put(index, 300, 5)
  index.sweep(4, 1000, () => {})
  index.forget(4, 1000)
  expect(countAt(index, all, 4).count).toBe(20)
})

test('a count agrees with a walk at every revision, also in a restored index', () => {
  const index = new KeyIndex()
  const newest = 3000
  for (let main = 2; main <= newest; main++) {
    const key = (main * 37) % 1201
    if (main % 3 > 0 || index.delete(name(key), main, 0) === 0) put(index, key, main)
  }
  const restored = new KeyIndex()
  expect(
    restoreImage(
      restored,
      Array.from(imageOf(index, newest), (piece) => new Uint8Array(piece)),
    ),
  ).toBe(true)
  for (let revision = newest; revision > 0; revision -= 13) {
    for (const span of [all, { start: name(revision % 700), end: name(revision % 1100) }]) {
      let walked = 0
      index.walk(span, { revision, limit: newest }, () => ++walked > 0)
      expect(countAt(index, span, revision).count).toBe(walked)
      expect(countAt(restored, span, revision).count).toBe(walked)
    }
  }
})

test('a count at an earlier revision examines no key after updates alone', () => {
  const index = new KeyIndex()
  for (const main of [2, 3]) for (let key = 0; key < 1000; key++) put(index, key, main)
  const examined = vi.spyOn(index, 'versionAt')
  expect(countAt(index, { start: name(10), end: name(990) }, 2).count).toBe(980)
  expect(examined).not.toHaveBeenCalled()
})

test('concurrent lists in pages examine each key at most twice, from whichever page they start', () => {
  const index = new KeyIndex()
  const [keys, pageKeys] = [10_000, 500]
  const revisions = Array.from({ length: maxPastCounts }, (_, at) => 2 + at)
  for (let key = 0; key < keys; key++) put(index, key, 2)
  index.deleteSpan(all, 100, 0, keys, () => {})
  let examined = 0
  const versionAt = index.versionAt.bind(index)
  index.versionAt = (record, revision) => {
    examined++
    return versionAt(record, revision)
  }
  for (let first = 0; first < keys; first += pageKeys) {
    // Later lists have read their first pages on another member.
    for (const revision of revisions.filter((each) => first >= (each - 2) * pageKeys)) {
      const { count } = countAt(index, { start: name(first), end: undefined }, revision)
      expect(count).toBe(keys - first)
    }
  }
  expect(examined).toBeLessThan(2 * keys * revisions.length)
})

test('a leaf keeps the counts of a bounded number of revisions', () => {
  const index = new KeyIndex()
  put(index, 0, 100)
  for (let revision = 0; revision <= maxPastCounts; revision++) countAt(index, all, revision)
  const examined = vi.spyOn(index, 'versionAt')
  countAt(index, all, 1)
  expect(examined).not.toHaveBeenCalled()
  countAt(index, all, 0)
  expect(examined).toHaveBeenCalledOnce()
})
