import { expect, test } from 'vitest'
import { PipelineCapacity } from '../../../../src/consensus/driver/proposals/pipeline-capacity.js'
import { WriteThrottle } from '../../../../src/consensus/driver/proposals/write-throttle.js'
import { SimulatedClock } from '../../../sim/simulated-clock.js'

const megabyte = 1_000_000

/** Sends 20 bursts of 32 large writes through a bottleneck, followed by a round trip. */
async function run(roundTripMs: number, msPerMegabyte: number, hasNeighbor: boolean) {
  const clock = new SimulatedClock()
  const create = (sizeBytes: number, done: () => void) => {
    return { sizeBytes, done, place: undefined, admittedMs: 0, loadBytes: 0, reject: done }
  }
  type Write = ReturnType<typeof create>
  const admit = () => {
    const admitted: Write[] = []
    throttle.tick(clock.nowMs())
    throttle.admitWaiting(admitted)
    admitted.forEach(send)
  }
  const limits = { storage: undefined, maxCount: 1000, isOverloaded: () => false }
  const capacity = new PipelineCapacity()
  const throttle = new WriteThrottle<Write>({ ...limits, clock, capacity, onWork: admit })
  let busyUntilMs = 0
  const send = (write: Write) => {
    const transferMs = (write.sizeBytes / megabyte) * msPerMegabyte
    busyUntilMs = Math.max(busyUntilMs, clock.nowMs()) + transferMs
    clock.schedule(busyUntilMs + roundTripMs - clock.nowMs(), () => {
      throttle.applied(write)
      throttle.remove(write)
      write.done()
      admit()
    })
  }
  const put = (client: string, sizeBytes: number) =>
    new Promise<number>((resolve) => {
      const startMs = clock.nowMs()
      const write = create(sizeBytes, () => resolve(clock.nowMs() - startMs))
      if (throttle.enter(write, client)) send(write)
      else admit()
    })
  const tinyMs: number[] = []
  const putTiny = () => {
    void put('tiny', 10).then((ms) => tinyMs.push(ms))
    clock.schedule(2000, putTiny)
  }
  if (hasNeighbor) putTiny()
  let largeMs = 0
  for (let burst = 0; burst < 20; burst++) {
    const puts = Array.from({ length: 32 }, () => put('large', megabyte))
    largeMs += Math.max(...(await clock.complete(Promise.all(puts))))
  }
  return { largeMs, tinyMs }
}

test.each([
  [1, 10],
  [20, 2],
  [50, 20],
  [100, 5],
  [400, 1],
  [400, 80],
])('tiny writes do not slow large ones: %d ms round trip, %d ms per MB', async (...link) => {
  const alone = await run(...link, false)
  expect((await run(...link, true)).largeMs).toBeLessThan(alone.largeMs * 1.02)
})

test('between close members, a tiny write waits for two large ones at most', async () => {
  const { tinyMs } = await run(1, 10, true)
  expect(tinyMs).toHaveLength(4)
  expect(Math.max(...tinyMs)).toBeLessThan(22)
})

test('higher latency is taken for distance only when idle or after a leader change', () => {
  const after = (event: (capacity: PipelineCapacity) => void) => {
    const capacity = new PipelineCapacity()
    capacity.record(1, 10)
    event(capacity)
    capacity.record(110, 2 * megabyte)
    return capacity.bytes
  }
  const slowWrites = (count: number, loadBytes: number) => (capacity: PipelineCapacity) => {
    for (let left = count; left > 0; left--) capacity.record(100, loadBytes)
  }
  expect(after(slowWrites(100, 2 * megabyte))).toBe(1024 * 1024)
  expect(after(slowWrites(1, 10))).toBe(1024 * 1024)
  expect(after(slowWrites(6, 10))).toBeGreaterThan(16 * megabyte)
  expect(after((capacity) => capacity.leaderChanged())).toBeGreaterThan(16 * megabyte)
})
