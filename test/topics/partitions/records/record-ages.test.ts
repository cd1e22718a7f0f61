import { expect, test } from 'vitest'
import { RecordAges } from '../../../../src/topics/partitions/records/record-ages.js'
import { encodeGap } from '../../../../src/topics/partitions/records/record-batch.js'
import { OldBatchReader } from '../../../../src/topics/partitions/records/record-store.js'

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
  const start = () =>
    new RecordAges(records, { nowMs: () => at.ms }, () => 50 * yearMs + at.ms + at.errorMs)
  let ages = start()
  return {
    at,
    restart() {
      ages = start()
    },
    timestamp: () => ages.timestamp(),
    append: () =>
      batches.push({ baseOffset: batches.length, data: encodeGap(1, ages.timestamp()) }),
    async expiredAfter(hours: number) {
      at.ms += hours * hourMs
      const reader = new OldBatchReader(records.firstOffset, await ages.limit(10 * hourMs), 0)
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
    if (restarts) restart()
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
    if (restarts) restart()
    const expired = [await expiredAfter(0.1), await expiredAfter(9.8), await expiredAfter(0.3)]
    expect(expired).toEqual([0, 0, 1])
  },
)

test('a restart keeps the records that are dated before their predecessor', async () => {
  const { at, append, restart, expiredAfter } = partition()
  append()
  at.ms += 5 * hourMs
  at.errorMs = -yearMs
  append()
  at.errorMs = 0
  append()
  append()
  at.ms += 1000
  restart()
  const expired = []
  for (const hours of [0, 5.1, 4.8, 0.2]) expired.push(await expiredAfter(hours))
  expect(expired).toEqual([0, 1, 1, 4])
})

test('timestamps follow a clock that is corrected', () => {
  const { at, restart, timestamp } = partition()
  const trueMs = timestamp()
  at.errorMs = 2 * hourMs
  restart()
  at.errorMs = 0
  expect(timestamp()).toBe(trueMs)
})
