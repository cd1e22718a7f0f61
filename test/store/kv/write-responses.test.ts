import { expect, test } from 'vitest'
import { MemoryBudget } from '../../../src/base/budgets/memory-budget.js'
import { Reservation } from '../../../src/base/budgets/response-memory.js'
import { systemClock } from '../../../src/base/time/clock.js'
import { WriteResponses } from '../../../src/store/kv/write-responses.js'

const mebibyte = 1024 * 1024

/** One response may take 204.8 MiB, and the pool of large ones has 48 MiB. */
function open() {
  const memory = new MemoryBudget(systemClock, 512 * mebibyte).responses
  const writes = new WriteResponses(memory, async () => {})
  return { memory, writes, read: new Reservation(memory, { client: 'reader' }) }
}

test("a write's response may be as large as a read's, and large reads wait for it", async () => {
  const { memory, writes, read } = open()
  expect(writes.tryGrow(100 * mebibyte)).toBe(true)
  expect(writes.tryGrow(204 * mebibyte)).toBe(true)
  expect(writes.tryGrow(205 * mebibyte)).toBe(false)
  const waiting = read.reserve(100 * mebibyte)
  writes.handOver()
  expect(memory.waitingCount).toBe(1)
  await waiting
  expect(memory.used).toBe(100 * mebibyte)
})

test('gets only what a large read has left', () => {
  const { writes, read } = open()
  read.resize(200 * mebibyte)
  expect(writes.tryGrow(50 * mebibyte)).toBe(true)
  expect(writes.tryGrow(60 * mebibyte)).toBe(false)
})

test('evicts a slow reader rather than fail', () => {
  const { memory, writes, read } = open()
  read.resize(200 * mebibyte)
  memory.large.evictables.add({ evict: () => read.release() })
  expect(writes.tryGrow(200 * mebibyte)).toBe(true)
})

test('is never too large with only one key', () => {
  const { writes, read } = open()
  read.resize(500 * mebibyte)
  expect(writes.tryGrow(1.5 * mebibyte)).toBe(true)
})
