import { expect, test } from 'vitest'
import type { DiskCopy } from '../../../sim/simulated-disk.js'
import {
  group,
  inventoryPath,
  logFolder,
  range,
  recordFolder,
  StoredPartitions,
} from '../stored-partitions.js'

const copies = '/partitions/set-aside/0000000000000007'

function copyNames({ disk, clock }: StoredPartitions, folder = copies): Promise<string[]> {
  return clock.complete(disk.list(folder))
}

/** Puts a copy in the folder of an empty replica on another member, and salvages it. */
async function recover({ disk }: StoredPartitions, number: number) {
  const other = new StoredPartitions()
  await other.start(true)
  await other.open()
  await other.stop()
  const copy = `${copies}/${number}`
  const files: DiskCopy = new Map(
    [...disk.copy(copy)].map(([path, content]) => [path.replace(copy, recordFolder), content]),
  )
  await other.clock.complete(other.disk.makeDirectory(recordFolder))
  other.disk.restore(recordFolder, files)
  expect(await other.restart()).toBeDefined()
  await other.salvage()
  return other.read()
}

/** Rebuilds the replica from peers that have no records. */
async function rebuild(stored: StoredPartitions): Promise<void> {
  const { storage, clock } = stored
  await clock.complete(storage.markDamaged(group.id, { file: 'f', reason: 'suspected' }))
  await clock.complete(storage.reset(group.id))
  await clock.complete(storage.markRebuilt(group.id, 'repair'))
}

test('a rebuild keeps the old records, including those that were only in the log', async () => {
  const stored = await StoredPartitions.filled()
  await rebuild(stored)
  stored.losePower()
  expect(await stored.restart()).toBeUndefined()
  expect(await stored.read()).toEqual([])
  expect(await recover(stored, 1)).toEqual(range(0, 50))
})

test('a rebuild keeps a damaged shared log and what is readable in it', async () => {
  const stored = await StoredPartitions.filled()
  await stored.stop()
  stored.corrupt(logFolder, 15)
  await stored.restart()
  await rebuild(stored)
  expect(await copyNames(stored, '/partitions/set-aside/log')).toEqual(['1'])
  expect(await recover(stored, 1)).toEqual(range(0, 50))
})

test('repeated rebuilds keep the oldest copy and the two newest, but no empty one', async () => {
  const stored = await StoredPartitions.filled()
  for (let count = 1; count <= 5; count++) {
    await rebuild(stored)
    await rebuild(stored)
    await stored.open()
    await stored.append(count)
  }
  expect(await copyNames(stored)).toEqual(['1', '4', '5'])
  expect(await recover(stored, 1)).toEqual(range(0, 50))
  await stored.clock.complete(stored.storage.remove(group.id, 'moved'))
  expect(await copyNames(stored)).toEqual(['1', '4', '5'])
  await stored.clock.complete(stored.storage.remove(group.id, 'deleted'))
  expect(stored.disk.filesUnder(copies)).toEqual([])
})

test('rebuilds keep the copies of removals and of accepted losses', async () => {
  const stored = await StoredPartitions.filled()
  const { storage, clock } = stored
  const remove = () => clock.complete(storage.remove(group.id, 'unexplained'))
  const salvage = async () => {
    await clock.complete(storage.markDamaged(group.id, { file: 'f', reason: 'suspected' }))
    await stored.salvage()
  }
  for (const step of [rebuild, remove, salvage, rebuild, rebuild, rebuild]) {
    await step(stored)
    await stored.open()
    await stored.append(1)
  }
  expect(await copyNames(stored)).toEqual(['1', '2', '3', '5', '6'])
})

test('a power loss at any moment of an unexplained removal loses no record', async () => {
  for (let delayMs = 0, isDone = false; !isDone; delayMs += 2) {
    const stored = await StoredPartitions.filled()
    void stored.storage.remove(group.id, 'unexplained').then(() => {
      isDone = true
    })
    await stored.clock.advance(delayMs)
    stored.losePower()
    await stored.start()
    await stored.clock.complete(stored.storage.remove(group.id, 'unexplained'))
    expect(stored.storage.groupIds).toEqual([])
    expect(await recover(stored, 1)).toEqual(range(0, 50))
  }
})

test('record files that the log and the inventory do not know are kept', async () => {
  const stored = await StoredPartitions.filled()
  await stored.stop()
  const older = new StoredPartitions()
  await older.start(true)
  await older.stop()
  for (const path of [logFolder, inventoryPath]) stored.disk.restore(path, older.disk.copy(path))
  expect(await stored.restart()).toBeUndefined()
  await stored.append(1)
  await stored.checkpoint()
  expect(await recover(stored, 1)).toEqual(range(0, 30))
})
