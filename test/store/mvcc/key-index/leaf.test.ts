import { expect, test } from 'vitest'
import { KeyIndex } from '../../../../src/store/mvcc/key-index/key-index.js'
import { seededRandom } from '../../../support/seeded-random.js'

test('walks find every key among many deleted ones, while leaves change, split and merge', () => {
  const random = seededRandom(1)
  const index = new KeyIndex()
  const live = new Set<string>()
  const name = (): string => `${1000 + random.below(3000)}`
  const walked = (start: string, revision: number, reverse: boolean): string[] => {
    const keys: string[] = []
    const span = { start: Buffer.from(start), end: undefined }
    index.walk(span, { revision, reverse, limit: 10_000 }, (record) => {
      keys.push(index.records.key(record).toString())
      return true
    })
    return reverse ? keys.reverse() : keys
  }
  for (let main = 2; main < 2000; main++) {
    const before = [...live].sort()
    const key = name()
    index.put(Buffer.from(key), { main, sub: 0, lease: 0n, valueBytes: 0 })
    live.add(key)
    const deleted = before[random.below(before.length + 1)] ?? key
    if (live.size > 30 && deleted !== key && live.delete(deleted))
      index.delete(Buffer.from(deleted), main, 1)
    const start = name()
    const reverse = main % 2 === 0
    expect(walked(start, main, reverse)).toEqual([...live].filter((each) => each >= start).sort())
    expect(walked('0', main - 1, reverse)).toEqual(before)
    if (main % 700 > 0) continue
    index.sweep(main - 100, 10_000, () => {})
    index.forget(main - 100, 10_000)
  }
})
