import { describe, expect, test } from 'vitest'
import { prefixRange } from '../../../src/base/encoding/bytes.js'
import { MetastoreError } from '../../../src/base/errors/errors.js'
import { readPages } from '../../../src/client/concurrency/index.js'
import type { RangeRequest, RangeResponse } from '../../../src/wire/index.js'
import { seededRandom } from '../../support/seeded-random.js'

interface Setup {
  readonly prefix?: string
  readonly pageSize?: number
  readonly entryBytes?: number
  /** Larger pages are rejected. */
  readonly maxLimit?: number
}

/** Pages through `keys`, and measures the work of a server that counts each requested range. */
async function pageThrough(keys: readonly string[], setup: Setup) {
  const { prefix = '', pageSize, entryBytes = 100, maxLimit = Number.POSITIVE_INFINITY } = setup
  const sorted = [...new Set(keys)].sort()
  const encoded = Buffer.alloc(entryBytes)
  const work = { requests: 0, counted: 0, largestPage: 0 }
  const indexOf = (key: Buffer | undefined): number => {
    const text = key?.toString('latin1') ?? ''
    let [low, high] = [0, sorted.length]
    while (low < high) {
      const middle = (low + high) >> 1
      if ((sorted[middle] as string) < text) low = middle + 1
      else high = middle
    }
    return low
  }
  const read = async ({ key, rangeEnd, limit = 0, revision }: Partial<RangeRequest>) => {
    if (limit > maxLimit) throw new MetastoreError('too-many-requests')
    if (revision !== (work.requests === 0 ? 0 : 1)) throw new Error(`read revision ${revision}`)
    const start = indexOf(key)
    const count = (rangeEnd?.equals(Buffer.of(0)) ? sorted.length : indexOf(rangeEnd)) - start
    const kvs = sorted
      .slice(start, start + Math.min(count, limit))
      .map((key) => ({ key: Buffer.from(key, 'latin1'), encoded }))
    work.counted += count
    work.largestPage = Math.max(work.largestPage, kvs.length)
    const header = { revision: ++work.requests }
    return { header, kvs, count, more: count > limit } as unknown as RangeResponse
  }
  const found: string[] = []
  for await (const { kvs } of readPages(read, prefixRange(prefix), { pageSize })) {
    for (const { key } of kvs) found.push(key.toString('latin1'))
  }
  expect(found.join()).toBe(sorted.filter((key) => key.startsWith(prefix)).join())
  return work
}

function keysOf(count: number, keyOf: (index: number) => string): string[] {
  return Array.from({ length: count }, (_, index) => keyOf(index))
}

describe('readPages', () => {
  const random = seededRandom(1)
  const edgeByte = () => '\x00\x01a\xfe\xff'.charAt(random.below(5))

  test.each<[string, string, (index: number) => string]>([
    ['padded numbers', 'users/', (index) => `users/${String(index).padStart(12, '0')}`],
    ['plain numbers', '', (index) => `users/${index}`],
    ['hashes', 'users/', () => `users/${random.below(2 ** 32).toString(16)}`],
    ['long paths', 'a/', (index) => `a/${index % 7}/${'folder/'.repeat(12)}${index}`],
    ['extreme bytes', '', () => keysOf(4 + random.below(8), edgeByte).join('')],
  ])('reads %s once each, without counting the rest for every page', async (_, prefix, keyOf) => {
    const keys = ['0', '~', ...keysOf(20_000, keyOf)]
    const { requests, counted } = await pageThrough(keys, { prefix, pageSize: 50 })
    // Requests for all the rest would count each key 200 times.
    expect(counted / keys.length).toBeLessThan(25)
    expect(requests).toBeLessThan(3 * 400)
  })

  test('grows pages of small values and shrinks pages of large ones', async () => {
    const keys = keysOf(2000, String)
    expect((await pageThrough(keys, {})).requests).toBeLessThan(6)
    const large = await pageThrough(keys.slice(0, 132), { entryBytes: 1024 * 1024 })
    expect(large.requests).toBe(1 + 100 / 2)
  })

  test('asks for less when the server lacks memory, and gives up at one key', async () => {
    const keys = keysOf(50, String)
    expect((await pageThrough(keys, { maxLimit: 5 })).largestPage).toBe(4)
    await expect(pageThrough(keys, { maxLimit: 0 })).rejects.toThrow('too many requests')
  })
})
