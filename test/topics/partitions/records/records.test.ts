import { expect, test } from 'vitest'
import {
  encodeExpiry,
  encodeRecords,
  encodeRemoval,
} from '../../../../src/topics/partitions/records/record-batch.js'
import {
  MemoryRecordStore,
  type RecordReader,
} from '../../../../src/topics/partitions/records/record-store.js'
import { Records } from '../../../../src/topics/partitions/records/records.js'

const batch = (sequence: number) =>
  encodeRecords([Buffer.alloc(1000)], { producerId: 1n, sequence }, 0)

/** Breaks a busy loop that would block the test timeout. */
class CountingStore extends MemoryRecordStore {
  #reads = 0

  override read(reader: RecordReader, endOffset: number): Promise<void> {
    if (++this.#reads > 100) throw new Error('the reads never end')
    return super.read(reader, endOffset)
  }
}

test.each([2, 3])(
  'a transfer fails when %i of its 3 batches are removed concurrently',
  async (to) => {
    const records = new Records(new CountingStore())
    for (const sequence of [0, 1, 2]) records.add(batch(sequence))
    const transfer = records.batches(0, 3, 1)
    await transfer.next()
    records.add(encodeRemoval({ from: 0, to, bytes: 0 }))
    await records.flush(() => {})
    await records.reclaimBefore(to)
    await expect(transfer.next()).rejects.toMatchObject({ code: 'offset-out-of-range' })
  },
)

test('duplicate and rejected appends count towards a checkpoint', async () => {
  const records = new Records(new MemoryRecordStore())
  for (const sequence of [0, 0, 7]) records.add(batch(sequence))
  expect(records.newBytes).toBeGreaterThan(3000)
  await records.flush(() => {})
  expect([records.newBytes, records.endOffset]).toEqual([0, 1])
})

test('a transfer whose summary is past its end is rejected as corrupt, and changes nothing', async () => {
  const source = new Records(new MemoryRecordStore())
  for (const sequence of [0, 1]) source.add(batch(sequence))
  const records = new Records(new MemoryRecordStore())
  const beginning = records.beginTransfer({ offset: 0, endOffset: 1, summary: source.summary })
  await expect(beginning).rejects.toMatchObject({ code: 'data-corrupt' })
  expect(records.add(batch(0))).toBe(0)
})

test('a store that skips offsets violates an invariant at the next flush', async () => {
  const store = new MemoryRecordStore()
  const records = new Records(store)
  records.add(batch(0))
  store.skipTo(5)
  await expect(records.flush(() => {})).rejects.toMatchObject({ code: 'invariant-violated' })
})

test('an expiry forgets the oldest idle producers, down to its count', () => {
  const records = new Records(new MemoryRecordStore())
  const ids = [1n, 2n, 3n, 4n]
  for (const producerId of ids)
    records.add(encodeRecords([Buffer.alloc(1)], { producerId, sequence: 0 }, Number(producerId)))
  const known = () => ids.filter((id) => records.producers.has(id))
  // Format 1 of { idleSinceMs: 1, keptCount: 2 }.
  records.add(Buffer.from('00000000000000000000f0bf000000000000f03f0000000000000040', 'hex'))
  expect(known()).toEqual([2n, 3n, 4n])
  records.add(encodeExpiry({ idleSinceMs: 4, keptCount: 2 }))
  expect(known()).toEqual([3n, 4n])
  expect([records.firstOffset, records.endOffset]).toEqual([0, 4])
})
