import { expect, test } from 'vitest'
import { CancelSource } from '../../../../src/base/async/cancel-signal.js'
import { contradicts, findRewound } from '../../../../src/topics/controller/recovery/rewinds.js'
import { encodeGap, encodeRecords } from '../../../../src/topics/partitions/records/record-batch.js'
import { PartitionCopy } from '../../../../src/wire/index.js'

const groupId = 1n
const record = (dateMs) =>
  encodeRecords([Buffer.from('x')], { producerId: 0n, sequence: 0 }, dateMs)

/** A partition is given as the dates of its records. In the backup, they begin at `offset`. */
async function isRewound({
  saved = [10, 20, 30],
  offset = 0,
  batches = saved.map(record),
  disk = [10, 40],
  committedOffset = disk.length,
  voters = 3,
}) {
  const endOffset = offset + saved.length
  const span = { firstOffset: offset, endOffset, missing: 0, lastMs: saved.at(-1) ?? 0, term: 0 }
  const copy = PartitionCopy.create({
    groupId,
    endOffset: disk.length,
    committedOffset,
    lastMs: disk.at(-1),
    voterSets: [{ voters: Array(voters).fill({ brokerId: 1n }) }],
  })
  const source = (add) => add({ groupId, offset, batches })
  return (await findRewound({ spans: new Map([[groupId, span]]), source }, [copy])).has(groupId)
}

test.each([
  ['a committed append', {}],
  ["a sole voter's append", { committedOffset: 1, voters: 1 }],
])('%s in place of an archived one shows a rewind', async (_, given) => {
  expect(await isRewound(given)).toBe(true)
})

test.each([
  ['the backup continues the disk', { disk: [10, 20] }],
  ['the backup continues it after the clock was set back', { saved: [10, 40, 30] }],
  ["the disk's last append was overwritten", { disk: [10, 15] }],
  ["the disk's last append may not have committed", { committedOffset: 1 }],
  ["all of the backup's records have expired", { saved: [], offset: 1000 }],
  ["retention has passed the disk's last record", { offset: 5 }],
  ['the backup has a gap in its place', { batches: [record(10), encodeGap(1, 20), record(30)] }],
])('there is no rewind if %s', async (_, given) => {
  expect(await isRewound(given)).toBe(false)
})

test.each([
  ['a later append in its place', true, { disk: [10, 40] }],
  ['an earlier one that has committed', true, { disk: [10, 15, 17], committedOffset: 2 }],
  ['an earlier one that was overwritten', false, { disk: [10, 15] }],
  ['the same batch', false, { disk: [10, 20.5, 30] }],
  ['fewer records', false, { disk: [10] }],
  ['only later offsets', false, { disk: [30], offset: 2 }],
  ['a gap in its place', false, { batches: [record(10), encodeGap(1, 40)] }],
])("a copy with %s contradicts the named backup's last batch: %s", async (_, expected, given) => {
  const { disk = [], batches = disk.map(record), offset = 0, committedOffset = 1 } = given
  const copy = {
    committedOffset,
    async *batches() {
      for (const [at, data] of batches.entries()) yield { baseOffset: offset + at, data }
    },
  }
  expect(await contradicts(copy, { endOffset: 2, lastMs: 20 }, new CancelSource())).toBe(expected)
})
