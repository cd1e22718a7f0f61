import { expect, test } from 'vitest'
import { collectWhenIdle, v8Collector } from '../../src/cli/serve/idle-collection.js'
import { FakeClock } from '../support/fake-clock.js'

const mebibyte = 1024 * 1024

function start(oldBytes: number, failure?: Error) {
  const clock = new FakeClock()
  let [busyMs, collections] = [0, 0]
  const timer = collectWhenIdle(clock, {
    busyMs: () => busyMs,
    oldBytes: () => oldBytes,
    async collect() {
      collections++
      if (failure !== undefined) throw failure
    },
  })
  /** Runs one interval per entry, busy for that long. Returns the number of collections so far. */
  const after = async (...intervals: number[]) => {
    for (const workMs of intervals) {
      busyMs += workMs
      await clock.advance(5000)
    }
    return collections
  }
  return { clock, timer, after }
}

test('collects once after each burst of work, and never during one', async () => {
  const { clock, timer, after } = start(80 * mebibyte)
  expect(await after(...Array<number>(50).fill(50))).toBe(0)
  expect(await after(4000, 4000, 200)).toBe(0)
  expect(await after(10, 10, 10)).toBe(1)
  expect(await after(600, 10)).toBe(1)
  expect(await after(600, 10)).toBe(2)
  timer.cancel()
  expect(clock.timerCount).toBe(0)
})

test('leaves a large heap alone', async () => {
  expect(await start(500 * mebibyte).after(4000, 0, 0)).toBe(0)
})

test('stops if the runtime cannot collect', async () => {
  expect(await start(0, new Error('no inspector')).after(4000, 0, 4000, 0)).toBe(1)
})

test('a collection frees unreachable buffers', async () => {
  const buffer = new WeakRef(new ArrayBuffer(mebibyte))
  await v8Collector.collect()
  expect(buffer.deref()).toBeUndefined()
  expect(v8Collector.oldBytes()).toBeGreaterThan(mebibyte)
})
