import { expect, test } from 'vitest'
import { HeapEstimator } from '../../src/schema/heap-estimate.js'
import { divideMemory } from '../../src/schema/thread-memory.js'
import { schemaMemoryOf } from '../../src/store/index.js'

const mebibyte = 2 ** 20

function threadsOf(mebibytes: number, heapBytes = Number.POSITIVE_INFINITY) {
  const availableBytes = mebibytes * mebibyte
  const rowCacheBytes = Math.min(availableBytes / 8, 512 * mebibyte)
  const memory = schemaMemoryOf({ availableBytes, heapBytes, rowCacheBytes })
  return { ...divideMemory(memory), total: memory.totalBytes / mebibyte }
}

test.each([
  [256, 64, 26, 16],
  [512, 128, 77, 16],
  [1024, 256, 159, 36],
  [4096, 768, 384, 221],
  [Number.POSITIVE_INFINITY, 768, 384, 221],
])('a member of %d MiB has %d MiB for heaps of %d and %d MiB', (available, ...expected) => {
  const { total, main, spare } = threadsOf(available)
  expect([total, main.heapMebibytes, spare.heapMebibytes]).toEqual(expected)
})

test('the remedy names what limits the heap', () => {
  expect(threadsOf(512, 259 * mebibyte).main.remedy).toBe('give the member more memory')
  expect(threadsOf(4096, 128 * mebibyte).main).toMatchObject({
    heapMebibytes: 64,
    remedy: 'raise --max-old-space-size',
  })
  expect(threadsOf(4096).main.remedy).toBeUndefined()
})

test.each([
  [256, 5000],
  [512, 20_000],
])('a member of %d MiB has room for %d JSON settings of 420 bytes', (available, count) => {
  const hosts = Array.from({ length: 9 }, (_, port) => ({ name: 'a.example', port, weight: 0.5 }))
  const setting = { key: 'p/region/service-12345', value: JSON.stringify({ hosts }) }
  expect(setting.key.length + setting.value.length).toBeGreaterThan(400)
  const estimator = new HeapEstimator('p/')
  estimator.heapBytesOf(setting)
  expect(count * estimator.heapBytesOf(setting)).toBeLessThan(threadsOf(available).main.roomBytes)
})

test('brackets in text cost nothing, unlike those of JSON', () => {
  const list = JSON.stringify(Array(10_000).fill({}))
  const perByte = (value: string) =>
    new HeapEstimator('').heapBytesOf({ key: '', value }) / value.length
  expect(perByte(list)).toBeGreaterThan(22)
  for (const text of [`x${list}`, JSON.stringify(list), JSON.stringify([`"${list}`])]) {
    expect(perByte(text)).toBeLessThan(2.1)
  }
})
