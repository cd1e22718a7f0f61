import { expect, test } from 'vitest'
import { withoutRewound } from '../../../../src/topics/controller/recovery/rewinds.js'
import { encodeRecords } from '../../../../src/topics/partitions/records/record-batch.js'

const groupId = 1n

/** A partition with one record for each date. */
const spanOf = (dates: number[]) => ({
  firstOffset: 0,
  endOffset: dates.length,
  missing: 0,
  lastMs: dates.at(-1),
})

test.each([
  ['it continues the disk', [10, 20, 30], [10, 20], true],
  ['it continues the disk after the clock was set back', [10, 90, 30], [10, 90], true],
  ["it has overwritten the disk's last append", [10, 20, 30], [10, 15], true],
  ['no quorum vouches for a disk', [10, 20, 30], undefined, true],
  ['the disk has had appends since its rewind', [10, 20, 30], [10, 40], false],
])('whether the backup counts if %s', async (_, savedDates, diskDates, counts) => {
  const origin = { producerId: 0n, sequence: 0 }
  const batches = savedDates.map((dateMs) => encodeRecords([Buffer.from('x')], origin, dateMs))
  const saved = {
    spans: new Map([[groupId, { ...spanOf(savedDates), term: 0 }]]),
    source: (add) => add({ groupId, offset: 0, batches }),
  }
  const vouched = new Map(diskDates && [[groupId, spanOf(diskDates)]])
  expect((await withoutRewound(saved, vouched)).spans.has(groupId)).toBe(counts)
})
