import { appendFileSync, readdirSync, statSync } from 'node:fs'
import { stat } from 'node:fs/promises'
import { join } from 'node:path'
import { afterEach, beforeEach, expect, test, vi } from 'vitest'
import type { Clock } from '../../../../src/base/time/clock.js'
import { FolderSize } from '../../../../src/store/engine/level/folder-size.js'
import {
  createLevelDatabase,
  type LevelDatabase,
  liveTableSizes,
} from '../../../../src/store/engine/level/level-database.js'
import { TemporaryFolders } from '../../../support/level-engine.js'

const statFile = vi.fn((path: string) => stat(path))
const clock: Clock = { nowMs: () => 0, schedule: () => ({ cancel: () => {} }) }
const tuning = {
  maxOpenFiles: 100,
  cacheSizeBytes: 0,
  writeBufferSizeBytes: 2 ** 20,
  compression: true,
}
const folders = new TemporaryFolders()
let folder: string
let database: LevelDatabase
let size: FolderSize

beforeEach(async () => {
  folder = await folders.make()
  database = createLevelDatabase(folder, tuning)
  await database.open()
  size = new FolderSize(database, folder, clock, statFile)
})

afterEach(async () => {
  await database.close()
  await folders.removeAll()
})

async function writeTable(key: string): Promise<void> {
  await database.put(key, Buffer.alloc(1000))
  await database.compactRange(key, key)
}

function tableCount(): number {
  return readdirSync(folder).filter((name) => name.endsWith('.ldb')).length
}

/** Returns the number of `stat` calls that the measurement made. */
async function expectExactSize(): Promise<number> {
  statFile.mockClear()
  await size.measure()
  const sizes = readdirSync(folder).map((name) => statSync(join(folder, name)).size)
  expect(size.current().totalBytes).toBe(sizes.reduce((sum, bytes) => sum + bytes))
  return statFile.mock.calls.length
}

test('more tables take no more stat calls', async () => {
  const calls = await expectExactSize()
  expect(calls).toBeGreaterThan(0)
  for (const key of 'abcde') await writeTable(key)
  expect(tableCount()).toBe(5)
  expect(await expectExactSize()).toBe(calls)
})

test('follows an unfinished table and the log without listing the live tables again', async () => {
  await writeTable('a')
  const getProperty = vi.spyOn(database, 'getProperty')
  for (const key of 'bcd') {
    appendFileSync(join(folder, '000999.ldb'), 'a block')
    await database.put(key, Buffer.alloc(10))
    await expectExactSize()
  }
  expect(getProperty).toHaveBeenCalledTimes(1)
})

test('counts an obsolete table until LevelDB deletes it', async () => {
  await writeTable('a')
  await expectExactSize()
  const reader = database.iterator()
  await writeTable('a')
  expect([tableCount(), liveTableSizes(database).size]).toEqual([2, 1])
  await expectExactSize()
  await reader.close()
  await writeTable('a')
  expect(tableCount()).toBe(1)
  await expectExactSize()
})

test('does not mistake a key or a stray copy for a live table', async () => {
  await writeTable('\n 999:1[')
  const [number] = liveTableSizes(database).keys()
  for (const name of ['000999.ldb', `${number}.ldb.bak`])
    appendFileSync(join(folder, name), 'a block')
  await expectExactSize()
})
