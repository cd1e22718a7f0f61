import { expect, test } from 'vitest'
import {
  maxLeadFrames,
  maxWaitMs,
  SharedSnapshotStream,
} from '../../../src/consensus/driver/snapshots/shared-snapshot.js'
import { decodeSnapshotStream } from '../../../src/consensus/driver/snapshots/snapshot-store.js'
import { configurationOf } from '../../../src/consensus/raft/index.js'
import { SimulatedClock } from '../../sim/simulated-clock.js'

const metadata = { index: 7, term: 2, configuration: configurationOf([1n, 2n, 3n]) }
const texts = Array.from({ length: 100 }, (_, at) => `chunk ${at}`)

/** `chunkOf` gets the number of the capture and that of the chunk. */
function setUp(chunkOf = (_capture: number, at: number) => texts[at]) {
  const clock = new SimulatedClock()
  const counts = { scanned: 0, scanning: 0, open: 0 }
  async function* chunksOf(capture: number) {
    counts.scanning++
    try {
      for (const at of texts.keys()) {
        counts.scanned++
        yield Buffer.from(chunkOf(capture, at))
      }
    } finally {
      counts.scanning--
    }
  }
  const capture = () => ({ index: 7, chunks: chunksOf(counts.open++), close: () => counts.open-- })
  const shared = new SharedSnapshotStream(metadata, capture, clock)
  /** A follower that takes `delayOf` for each chunk. Resolves with the time at which it is done. */
  async function receive(delayOf: (at: number) => number) {
    const frames = shared.open()
    const received = []
    try {
      for await (const chunk of decodeSnapshotStream(
        metadata,
        frames.read(() => {}),
      )) {
        const delayMs = delayOf(received.length)
        received.push(chunk.toString())
        await new Promise((resolve) => clock.schedule(delayMs, resolve))
      }
    } finally {
      frames.close()
    }
    expect(received).toEqual(texts)
    return clock.nowMs()
  }
  const both = (...delays) => clock.complete(Promise.allSettled(delays.map(receive)))
  return { shared, counts, both }
}

const arrived = { status: 'fulfilled' }

test('two followers that keep pace share one scan', async () => {
  const { counts, both } = setUp()
  const unevenly = (at) => (at % 20 === 0 ? 500 : 80)
  expect(await both(() => 100, unevenly)).toMatchObject([arrived, arrived])
  expect(counts).toEqual({ scanned: 100, scanning: 0, open: 0 })
})

test.each([
  ['is slow', () => 400],
  ['stalls', (at) => (at === 50 ? 30_000 : 100)],
])('a follower that %s scans for itself, and hardly delays the other', async (_, delayOf) => {
  const { counts, both } = setUp()
  const [slow, fast] = await both(delayOf, () => 100)
  expect(slow).toMatchObject(arrived)
  expect(fast.value).toBeLessThan(100 * 100 + 2 * maxWaitMs)
  expect(counts).toEqual({ scanned: 200, scanning: 0, open: 0 })
})

test('a follower that fails does not affect the other', async () => {
  const { counts, both } = setUp()
  const failing = (at) => (at < 9 ? 100 : expect.unreachable())
  expect(await both(failing, () => 100)).toMatchObject([{ status: 'rejected' }, arrived])
  expect(counts).toEqual({ scanned: 100, scanning: 0, open: 0 })
})

test('a failed scan fails both transfers', async () => {
  const { counts, both } = setUp((_, at) => (at < 9 ? texts[at] : expect.unreachable('no disk')))
  const failed = { reason: { message: expect.stringContaining('no disk') } }
  expect(
    await both(
      () => 100,
      () => 110,
    ),
  ).toMatchObject([failed, failed])
  expect(counts).toMatchObject({ scanning: 0, open: 0 })
})

test('the receiver rejects a spare capture that differs in a byte that it already has', async () => {
  const { both } = setUp((capture, at) => (capture === 1 && at === 0 ? 'chunk 1' : texts[at]))
  const rejected = { reason: { code: 'data-corrupt' } }
  expect(
    await both(
      () => 400,
      () => 100,
    ),
  ).toMatchObject([rejected, arrived])
})

test('a second follower can join only while the first frame is kept', async () => {
  const { shared, counts } = setUp()
  const frames = shared.open()
  const reading = frames.read(() => {})
  for (let count = 0; count < maxLeadFrames; count++) await reading.next()
  expect(shared.isJoinable).toBe(true)
  await reading.next()
  expect(shared.isJoinable).toBe(false)
  await reading.return(undefined)
  frames.close()
  frames.close()
  expect(counts).toMatchObject({ scanning: 0, open: 0 })
})
