import { expect, test } from 'vitest'
import { ClockSteps } from '../../../../src/topics/partitions/records/clock-steps.js'
import { RecordAges } from '../../../../src/topics/partitions/records/record-ages.js'
import { encodeGap } from '../../../../src/topics/partitions/records/record-batch.js'
import { OldBatchReader } from '../../../../src/topics/partitions/records/record-store.js'
import { seededRandom } from '../../../support/seeded-random.js'

const hourMs = 3_600_000
const yearMs = 8760 * hourMs

/** A partition that retains ten hours. */
function partition() {
  const at = { ms: 0, errorMs: 0 }
  const batches = []
  const records = {
    firstOffset: 0,
    get endOffset() {
      return batches.length
    },
    async readInto(reader) {
      while (!reader.isFull && batches[reader.nextOffset]) reader.add(batches[reader.nextOffset])
    },
  }
  const clock = { nowMs: () => at.ms, dateMs: () => 50 * yearMs + at.ms + at.errorMs }
  const writes = []
  const store = async (periods) => void writes.push(periods)
  const start = (stored) => {
    const dates = new ClockSteps({ ...clock, stored, store })
    return { dates, ages: new RecordAges(records, clock, dates) }
  }
  let run = start([])
  return {
    at,
    writes,
    async restart() {
      await run.dates.idle
      run = start(writes.at(-1) ?? [])
    },
    /** Continues on a member that has not seen the clock. */
    move() {
      run = start([])
    },
    timestamp: () => run.dates.read(),
    append: () =>
      batches.push({ baseOffset: batches.length, data: encodeGap(1, run.dates.read()) }),
    /** Applies a batch that the leader has dated. */
    follow(dateMs: number) {
      run.dates.read()
      batches.push({ baseOffset: batches.length, data: encodeGap(1, dateMs) })
    },
    dateMs: clock.dateMs,
    async expiredAfter(hours: number) {
      at.ms += hours * hourMs
      const reader = new OldBatchReader(records.firstOffset, await run.ages.limit(10 * hourMs), 0)
      await records.readInto(reader)
      records.firstOffset = reader.nextOffset
      return reader.nextOffset
    },
  }
}

test.each([false, true])(
  'a clock that is ahead removes nothing (restart: %s)',
  async (restarts) => {
    const { at, append, restart, expiredAfter } = partition()
    append()
    at.errorMs = yearMs
    if (restarts) await restart()
    append()
    expect([await expiredAfter(0), await expiredAfter(9)]).toEqual([0, 0])
    at.errorMs = 0
    expect(await expiredAfter(2)).toBe(2)
  },
)

test.each([false, true])(
  'a record written while the clock was behind is kept for the whole period (restart: %s)',
  async (restarts) => {
    const { at, append, restart, expiredAfter } = partition()
    await expiredAfter(0)
    at.errorMs = -yearMs
    append()
    at.errorMs = 0
    at.ms += 1000
    if (restarts) await restart()
    const expired = [await expiredAfter(0.1), await expiredAfter(9.8), await expiredAfter(0.3)]
    expect(expired).toEqual([0, 0, 1])
  },
)

test('a restart keeps misdated records, although the partition does not show the step', async () => {
  const { at, append, restart, expiredAfter } = partition()
  at.errorMs = -yearMs
  append()
  at.errorMs = 0
  append()
  at.ms += 1000
  const expired = []
  // No run lasts for the retention period, so only the dates can expire the records.
  for (const hours of [0, 5, 4.9, 0.2]) {
    await restart()
    expired.push(await expiredAfter(hours))
    append()
    at.ms += 1000
  }
  expect(expired).toEqual([0, 0, 0, 3])
})

test('a follower that notices the step late keeps the misdated records', async () => {
  const { at, append, follow, dateMs, expiredAfter } = partition()
  at.ms += 30 * hourMs
  at.errorMs = -24 * hourMs
  const misdatedMs = dateMs()
  at.ms += hourMs
  follow(misdatedMs)
  at.errorMs = 0
  append()
  const expired = [await expiredAfter(0), await expiredAfter(8.9), await expiredAfter(0.2)]
  expect(expired).toEqual([0, 0, 1])
})

test('a restart while the clock is still behind keeps the misdated records', async () => {
  const { at, append, restart, expiredAfter } = partition()
  at.errorMs = -24 * hourMs
  append()
  await restart()
  at.errorMs = 0
  append()
  at.ms += 1000
  await restart()
  const expired = [await expiredAfter(0), await expiredAfter(9.9), await expiredAfter(0.2)]
  expect(expired).toEqual([0, 0, 2])
})

test('a step back delays expiry by no more than its size', async () => {
  const { at, append, restart, expiredAfter } = partition()
  at.errorMs = -hourMs
  append()
  at.ms += 9 * hourMs
  append()
  at.ms += 1000
  await restart()
  expect([await expiredAfter(1.9), await expiredAfter(0.2)]).toEqual([0, 1])
})

test.for([
  { aheadMs: 2 * hourMs, expected: [0, 0, 1, 3, 5] },
  { aheadMs: yearMs, expected: [0, 0, 0, 1, 3] },
])(
  'a clock that is $aheadMs ms ahead at every start does not stop expiry',
  async ({ aheadMs, expected }) => {
    const { at, append, restart, expiredAfter } = partition()
    const expired = []
    for (let run = 0; run < 5; run++) {
      at.errorMs = aheadMs
      await restart()
      at.errorMs = 0
      append()
      expired.push(await expiredAfter(4.5))
      append()
    }
    expect(expired).toEqual(expected)
  },
)

test('jitter is no step, and a drifting clock is stored once per second of drift', async () => {
  const { at, writes, append, restart } = partition()
  for (; at.errorMs >= -1000; at.errorMs -= 10) append()
  await restart()
  expect(writes).toEqual([])
  for (; at.errorMs >= -4500; at.errorMs -= 10) append()
  await restart()
  // The last write ends the period.
  expect(writes).toHaveLength(3 + 1)
})

test('another member keeps the records that are dated before their predecessor', async () => {
  const { at, append, move, expiredAfter } = partition()
  append()
  at.ms += 5 * hourMs
  at.errorMs = -yearMs
  append()
  at.errorMs = 0
  append()
  append()
  at.ms += 1000
  move()
  const expired = []
  for (const hours of [0, 5.1, 4.8, 0.2]) expired.push(await expiredAfter(hours))
  expect(expired).toEqual([0, 1, 1, 4])
})

test('timestamps follow a clock that is corrected', async () => {
  const { at, restart, timestamp } = partition()
  const trueMs = timestamp()
  at.errorMs = 2 * hourMs
  await restart()
  at.errorMs = 0
  expect(timestamp()).toBe(trueMs)
})

test('if each start has the right time, steps back neither expire a record early nor stop expiry', async () => {
  for (let seed = 1; seed <= 500; seed++) {
    const random = seededRandom(seed)
    const { at, append, restart, expiredAfter } = partition()
    const appendedMs = []
    const steps = [
      () => {
        appendedMs.push(at.ms)
        append()
      },
      () => (at.errorMs = -[0, hourMs, 24 * hourMs, yearMs][random.below(4)]),
      () => {
        at.errorMs = 0
        return restart()
      },
    ]
    for (let step = 0; step < 30; step++) {
      await steps[random.below(steps.length)]()
      const expired = await expiredAfter([0.001, 1, 4][random.below(3)])
      const ageMs = at.ms - (appendedMs[expired - 1] ?? Number.NEGATIVE_INFINITY)
      expect(ageMs, `seed ${seed}`).toBeGreaterThanOrEqual(10 * hourMs)
    }
    await expiredAfter(0.1)
    expect(await expiredAfter(10), `seed ${seed}`).toBe(appendedMs.length)
  }
})
