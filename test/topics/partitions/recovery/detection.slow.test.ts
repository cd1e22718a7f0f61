import { expect, test } from 'vitest'
import { encodeRemoval } from '../../../../src/topics/partitions/records/record-batch.js'
import { failed } from '../../../sim/simulated-disk.js'
import {
  group,
  inventoryPath,
  logFolder,
  range,
  recordFolder,
  StoredPartitions,
} from '../stored-partitions.js'

const recordFile = (offset: number) =>
  `${recordFolder}/${offset.toString(16).padStart(16, '0')}.records`
const segment = (sequence: number) => `${logFolder}/000000000000000${sequence}.log`
const erase = (path: string) => (stored: StoredPartitions) => stored.disk.erase(path)
const truncate = (path: string) => (stored: StoredPartitions) =>
  stored.change(path, (bytes) => bytes.subarray(0, -1))
const asideFiles = ({ disk }: StoredPartitions) =>
  disk
    .filesUnder('/partitions')
    .filter((path) => path.endsWith('.aside') && !path.includes('/set-aside/'))

type Loss = [
  name: string,
  inject: (stored: StoredPartitions) => unknown,
  file: string,
  salvaged: [number, number][],
  endOffset: number,
]

/** A segment holds seven records. */
const losses: Loss[] = [
  ['the partitions folder', erase('/partitions'), logFolder, [], 0],
  ['the log folder', erase(logFolder), logFolder, range(0, 30), 30],
  ['the oldest segment', erase(segment(1)), segment(1), range(0, 50), 50],
  ['a middle segment', erase(segment(3)), segment(4), range(0, 50), 50],
  ['the newest segment', erase(segment(8)), segment(8), range(0, 49), 49],
  ['the end of a segment', truncate(segment(6)), segment(6), range(0, 50), 50],
  ['the record folder', erase(recordFolder), recordFolder, range(30, 50), 50],
  ['the first record file', erase(recordFile(0)), recordFolder, range(10, 50), 50],
  [
    'a middle record file',
    erase(recordFile(10)),
    recordFile(0),
    [...range(0, 10), ...range(20, 50)],
    50,
  ],
  [
    'the last record file',
    erase(recordFile(20)),
    recordFile(20),
    [...range(0, 20), ...range(30, 50)],
    50,
  ],
  [
    'the end of a full record file',
    truncate(recordFile(0)),
    recordFile(0),
    [...range(0, 9), ...range(10, 50)],
    50,
  ],
  [
    'the end of the last record file',
    truncate(recordFile(20)),
    recordFile(20),
    [...range(0, 29), ...range(30, 50)],
    50,
  ],
]

test.each(losses)('losing %s is detected, and the rest is salvaged', async (_, ...loss) => {
  const [inject, file, salvaged, endOffset] = loss
  const stored = await StoredPartitions.filled()
  await stored.stop()
  inject(stored)
  const damage = await stored.restart()
  expect(damage?.file).toBe(file)
  // A rebuild that finds no source must leave everything in place.
  for (let attempt = 0; attempt < 2; attempt++) {
    await stored.clock.complete(stored.storage.reset(group.id))
    stored.losePower()
    expect(await stored.restart()).toEqual(damage)
  }
  expect(await stored.clock.complete(stored.storage.remains(group.id))).toMatchObject({ endOffset })
  await stored.salvage()
  await stored.append(1)
  stored.losePower()
  expect(await stored.restart()).toBeUndefined()
  expect(await stored.read()).toEqual([...salvaged, [endOffset, endOffset]])
  expect(asideFiles(stored)).toEqual([])
})

test('records after a corrupt log entry are salvaged at offsets that were never used', async () => {
  const stored = await StoredPartitions.filled()
  await stored.stop()
  const file = stored.corrupt(logFolder, 40)
  expect(await stored.restart()).toMatchObject({ file })
  await stored.salvage()
  const moved = range(41, 50).map(([offset, number]) => [offset - 1 + 2 ** 21, number])
  expect(await stored.read()).toEqual([...range(0, 40), ...moved])
})

test.each(['/partitions', logFolder])('an older copy of %s is detected', async (path) => {
  for (const stop of ['shutdown', 'power loss']) {
    const stored = await StoredPartitions.filled()
    const copy = stored.disk.copy(path)
    await stored.append(1)
    if (stop === 'shutdown') await stored.stop()
    else await stored.clock.advance(200)
    stored.losePower()
    stored.disk.restore(path, copy)
    expect((await stored.restart())?.reason).toContain('the log ends early')
  }
})

test('the oldest segment may be reclaimed, but not lost', async () => {
  const stored = new StoredPartitions()
  await stored.start(true, 30 * 1024)
  await stored.open()
  const oldInventory = stored.disk.copy(inventoryPath)
  for (let round = 0; round < 20; round++) {
    await stored.append(3)
    await stored.checkpoint()
  }
  await stored.stop()
  expect(stored.segments()).not.toContain(segment(1))
  stored.disk.restore(inventoryPath, oldInventory)
  expect(await stored.restart()).toBeUndefined()
  await stored.stop()
  const [oldest = ''] = stored.segments()
  stored.disk.erase(oldest)
  expect(await stored.restart()).toEqual({ file: oldest, reason: 'the segment is missing' })
})

test('a replica is damaged if its log is set aside by an old inventory that does not list it', async () => {
  const stored = new StoredPartitions()
  await stored.start(true)
  await stored.stop()
  const oldInventory = stored.disk.copy(inventoryPath)
  stored.disk.erase(segment(1))
  await stored.start(false)
  await stored.open()
  await stored.append(3)
  await stored.stop()
  stored.disk.restore(inventoryPath, oldInventory)
  expect(await stored.restart()).toMatchObject({
    reason: 'the log is damaged or does not match the inventory',
  })
})

test('a power loss during creation, appends, retention or reclaiming is not damage', async () => {
  for (let seed = 1; seed <= 25; seed++) {
    const stored = new StoredPartitions(seed)
    await stored.start(true, 12 * 1024)
    void stored.storage.open(group)
    await stored.clock.advance(seed / 2)
    stored.losePower()
    expect(await stored.restart()).toBeUndefined()
    stored.losePower()
    await stored.start(false, 12 * 1024)
    await stored.open()
    const work = async () => {
      for (const { records } = stored.replica; ;) {
        await stored.appendOne()
        await stored.appendOne()
        const to = Math.max(0, records.endOffset - (seed % 4))
        records.add(encodeRemoval({ from: records.firstOffset, to, bytes: 0 }))
        await stored.makeCheckpoint()
      }
    }
    void work()
    await stored.clock.advance(200 + 13 * seed)
    stored.losePower()
    expect([seed, await stored.restart()]).toEqual([seed, undefined])
  }
})

test.each([
  ['lost', erase(inventoryPath)],
  ['corrupt', (stored: StoredPartitions) => stored.change(inventoryPath, (bytes) => bytes.fill(1))],
])('an inventory that is %s is re-created from the data', async (_, inject) => {
  const stored = await StoredPartitions.filled()
  await stored.stop()
  inject(stored)
  expect(await stored.restart()).toBeUndefined()
  expect(await stored.read()).toEqual(range(0, 50))
  await stored.clock.complete(stored.storage.markDamaged(group.id, { file: 'f', reason: 'r' }))
  await stored.clock.complete(stored.storage.reset(group.id))
  await stored.stop()
  inject(stored)
  expect((await stored.restart())?.reason).toContain('while the replica was being rebuilt')
})

test('without data or inventory, only a replica that had a leader is damaged', async () => {
  const stored = await StoredPartitions.filled()
  await stored.stop()
  stored.disk.erase('/partitions')
  stored.disk.erase(inventoryPath)
  await stored.start()
  stored.losePower()
  expect(await stored.restart()).toMatchObject({ file: logFolder })
  const opened = await stored.clock.complete(stored.storage.open({ id: 8n, replicas: [1n] }))
  expect(opened).toMatchObject({ isNew: true })
})

test('a corrupt log is salvaged without an inventory', async () => {
  const stored = await StoredPartitions.filled()
  await stored.stop()
  stored.disk.erase(inventoryPath)
  stored.corrupt(logFolder, 3)
  expect(await stored.restart()).toBeDefined()
  await stored.salvage()
  expect(await stored.read()).toEqual(range(0, 50))
  await stored.clock.advance(80_000)
  expect(asideFiles(stored)).toEqual([])
})

test('the scrub finds a corrupt record, and is not misled by a lack of descriptors', async () => {
  const stored = await StoredPartitions.filled()
  stored.disk.readFailure = (path) => failed('EMFILE', path)
  await stored.clock.advance(40_000)
  stored.disk.readFailure = () => undefined
  await stored.clock.advance(20_000)
  expect([stored.reported, stored.rewrites]).toEqual([[], []])
  const file = stored.corrupt(recordFolder, 15)
  await stored.clock.until(() => stored.reported.length > 0, 20_000)
  expect(stored.reported).toMatchObject([{ file }])
  await stored.salvage()
  expect(await stored.read()).toEqual([...range(0, 15), ...range(16, 50)])
})

test.each<[string, (stored: StoredPartitions) => unknown]>([
  ['a corrupt full segment', (stored) => stored.corrupt(logFolder, 35)],
  ['a corrupt current segment', (stored) => stored.corrupt(logFolder, 49)],
  ['a lost log folder', erase(logFolder)],
])('the scrub repairs %s without loss', async (_, inject) => {
  const stored = await StoredPartitions.filled()
  await stored.append(3)
  inject(stored)
  await stored.clock.until(() => stored.rewrites.length > 0, 20_000)
  stored.losePower()
  expect(await stored.restart()).toBeUndefined()
  expect(await stored.read()).toEqual(range(0, 53))
})

test('a flush reports a record file that was truncated or deleted meanwhile', async () => {
  for (const inject of [truncate(recordFile(0)), erase(recordFile(0))]) {
    const stored = new StoredPartitions()
    await stored.start(true, 1024 * 1024, 1024 * 1024)
    await stored.open()
    await stored.append(1)
    await stored.checkpoint()
    inject(stored)
    await stored.append(1)
    await expect(stored.checkpoint()).rejects.toMatchObject({ code: 'data-corrupt' })
    expect(stored.reported).toMatchObject([{ file: recordFile(0) }])
  }
})
