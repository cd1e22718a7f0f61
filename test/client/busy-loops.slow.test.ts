import { afterAll, afterEach, beforeAll, describe, expect, test, vi } from 'vitest'
import { monotonicMs, nextTurn, setImmediate } from '../../src/base/time/timers.js'
import { turnIfDue } from '../../src/client/time-slice.js'
import { ServedClient, ways } from './client-fixture.js'

const itemCount = 24

/** Computes for 4 ms per item, and records the most items between two event loop turns. */
class Worker {
  count = 0
  longestRun = 0
  private run = 0

  work(): void {
    if (this.run++ === 0) setImmediate(() => (this.run = 0))
    this.longestRun = Math.max(this.longestRun, this.run)
    this.count++
    for (const endMs = monotonicMs() + 4; monotonicMs() < endMs;);
  }

  async consume(items: AsyncIterable<unknown>): Promise<void> {
    for await (const _ of items) {
      this.work()
      if (this.count === itemCount) break
    }
  }

  expectShortRuns(): void {
    expect(this.count).toBe(itemCount)
    // Three items fit into a slice, and a run can overlap two slices.
    expect(this.longestRun).toBeLessThanOrEqual(7)
  }
}

afterEach(() => void vi.useRealTimers())

test('a loop waits only once it has held up the event loop for 10 ms', async () => {
  let nowMs = 0
  const clock = { nowMs: () => nowMs } as never
  expect(turnIfDue(clock)).toBeUndefined()
  await nextTurn()
  const waits = [100, 109, 110].map((atMs) => {
    nowMs = atMs
    return turnIfDue(clock) !== undefined
  })
  expect(waits).toEqual([false, false, true])
})

describe.each(ways)('a busy loop lets the event loop run, %s', (way) => {
  let served: ServedClient
  beforeAll(async () => {
    served = await ServedClient.create(way)
    await served.client.topics.create('t')
    await using producer = served.client.topics.producer('t')
    const items = Array.from({ length: itemCount }, (_, n) => `k/${n}`)
    await Promise.all(items.flatMap((key) => [served.client.put(key, 'x'), producer.send(key)]))
  })
  afterAll(() => served[Symbol.asyncDispose]())

  test.each([
    ['watch', () => served.client.watch('k/', { from: 1 })],
    ['scan', () => served.client.scan('k/')],
    ['history', () => served.client.history({ prefix: 'k/' })],
    ['a consumer', () => served.client.topics.consumer('t')],
  ])('%s, under fake timers', async (_name, open) => {
    vi.useFakeTimers()
    const worker = new Worker()
    await worker.consume(open())
    worker.expectShortRuns()
  })

  test('a producer', async () => {
    const worker = new Worker()
    await using producer = served.client.topics.producer('t')
    while (worker.count < itemCount) {
      await producer.ready()
      worker.work()
      void producer.send('x')
    }
    worker.expectShortRuns()
  })

  test('the listener of a live map', async () => {
    const worker = new Worker()
    await using map = await served.client.live('live/')
    map.on('change', (changes) => {
      for (const _ of changes) worker.work()
    })
    const keys = Array.from({ length: itemCount }, (_, n) => `live/${n}`)
    await Promise.all(keys.map((key) => served.server.client.put(key, 'x')))
    await expect.poll(() => map.size, { timeout: 10_000 }).toBe(itemCount)
    worker.expectShortRuns()
  })
})
