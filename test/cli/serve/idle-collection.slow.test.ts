import { expect, test } from 'vitest'
import { collectWhenIdle, v8Collector } from '../../../src/cli/serve/idle-collection.js'
import { FakeClock } from '../../support/fake-clock.js'

const mebibyte = 1024 * 1024
const longPause = Array<number>(60).fill(10)

function start(oldBytes: number, failure?: Error) {
  const clock = new FakeClock()
  let [busyMs, collections] = [0, 0]
  const store = { compactedRevision: 7, freedDeletions: 0 }
  const collector = {
    busyMs: () => busyMs,
    oldBytes: () => oldBytes,
    async collect() {
      collections++
      if (failure !== undefined) throw failure
    },
  }
  const timer = collectWhenIdle(clock, collector, store)
  /** Runs one interval per entry, busy for that long. Returns the number of collections so far. */
  const after = async (...intervals: number[]) => {
    for (const workMs of intervals) {
      busyMs += workMs
      await clock.advance(5000)
    }
    return collections
  }
  return { clock, timer, store, after }
}

test('collects once in a long pause that follows enough work', async () => {
  const { clock, timer, after } = start(80 * mebibyte)
  expect(await after(...longPause, ...longPause)).toBe(0)
  expect(await after(4000, 4000, 200)).toBe(0)
  expect(await after(...longPause, ...longPause)).toBe(1)
  expect(await after(600, ...longPause)).toBe(1)
  expect(await after(600, ...longPause)).toBe(2)
  timer.cancel()
  expect(clock.timerCount).toBe(0)
})

test('does not collect between the bursts of a recurring load', async () => {
  const { after } = start(80 * mebibyte)
  for (let burst = 0; burst < 5; burst++) expect(await after(4000, ...longPause.slice(1))).toBe(0)
})

test('collects in the first pause after a compaction, and only in that one', async () => {
  const { store, after } = start(80 * mebibyte)
  store.compactedRevision++
  expect(await after(4000, 4000)).toBe(0)
  expect(await after(10)).toBe(1)
  expect(await after(4000, 10, 10)).toBe(1)
})

test('collects again when deleted keys leave the index after the compaction', async () => {
  const { store, after } = start(80 * mebibyte)
  store.compactedRevision++
  expect(await after(4000, 10)).toBe(1)
  store.freedDeletions += 300_000
  expect(await after(300, 10, 10)).toBe(2)
  store.freedDeletions += 1000
  expect(await after(10)).toBe(2)
})

test('leaves a large heap alone', async () => {
  expect(await start(500 * mebibyte).after(4000, ...longPause)).toBe(0)
})

test('stops if the runtime cannot collect', async () => {
  expect(
    await start(0, new Error('no inspector')).after(4000, ...longPause, 4000, ...longPause),
  ).toBe(1)
})

test('a collection frees unreachable buffers', async () => {
  const buffer = new WeakRef(new ArrayBuffer(mebibyte))
  await v8Collector.collect()
  expect(buffer.deref()).toBeUndefined()
  expect(v8Collector.oldBytes()).toBeGreaterThan(mebibyte)
})
