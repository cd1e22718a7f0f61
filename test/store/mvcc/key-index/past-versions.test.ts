import { expect, test, vi } from 'vitest'
import { PastVersions } from '../../../../src/store/mvcc/key-index/past-versions.js'

const versionAt = (main, putCount) => ({ main, sub: 0, until: main + 1, bytes: 300, putCount })

test('a put count that does not fit is unknown, not truncated', () => {
  const past = new PastVersions()
  const counts = [1, 2 ** 25, 2 ** 26 - 1, 2 ** 26, 2 ** 26 + 1, 2 ** 40 + 1]
  const versions = counts.map((count, at) => past.add(at, versionAt(at + 2, count)))
  expect(versions.map((each) => past.putCount(each))).toEqual([1, 2 ** 25, 2 ** 26 - 1, 0, 0, 0])
})

test('finds any version of a key in logarithmic time', () => {
  const past = new PastVersions()
  let newest = 0
  for (let main = 1; main <= 10_000; main++) newest = past.add(newest, versionAt(main, main))
  const main = vi.spyOn(past, 'main')
  for (let revision = 1; revision <= 10_000; revision += 97) {
    main.mockClear()
    expect(past.find(newest, revision)).toBe(revision)
    expect(main.mock.calls.length).toBeLessThan(80)
  }
})
