import { spawnSync } from 'node:child_process'
import { once } from 'node:events'
import { cpSync } from 'node:fs'
import { mkdir, rm, symlink, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { Worker } from 'node:worker_threads'
import { ClassicLevel } from 'classic-level'
import { afterEach, beforeEach, describe, expect, test } from 'vitest'
import { Metastore } from '../../../src/index.js'
import { DirectoryLock } from '../../../src/system/directory-lock.js'
import { type FileLocker, lockFile } from '../../../src/system/file-lock.js'
import { type TemporaryFolder, temporaryFolder } from '../../support/temporary-folder.js'

const builtEntry = fileURLToPath(new URL('../../../dist/index.js', import.meta.url))
const unsupported: FileLocker = async () => 'unsupported'

let folder: TemporaryFolder
let path: string
const held: { close(): Promise<void> }[] = []

beforeEach(async () => {
  folder = await temporaryFolder('lock')
  path = join(folder.path, 'long'.repeat(50), 'data')
  await mkdir(path, { recursive: true })
})

afterEach(async () => {
  await Promise.all(held.splice(0).map((lock) => lock.close()))
  await folder.remove()
})

async function acquire(directory: string, locker?: FileLocker): Promise<DirectoryLock | undefined> {
  const lock = await DirectoryLock.acquire(directory, locker)
  if (lock !== undefined) held.push(lock)
  return lock
}

/** Tries to acquire the lock from another process, as earlier releases do. */
function tryAsEarlierRelease(): string {
  const code = `new (require('classic-level').ClassicLevel)(process.argv[1]).open()
    .then(() => 'opened', (error) => error.cause.code).then(console.log)`
  const args = ['-e', code, join(path, 'lock')]
  return spawnSync(process.execPath, args, { encoding: 'utf8' }).stdout.trim()
}

describe.each([
  ['file lock', lockFile],
  ['LevelDB fallback', unsupported],
])('%s', (_, locker) => {
  test('survives a second attempt, also through a symlink', async () => {
    const lock = await acquire(path, locker)
    expect(lock?.isFragile).toBe(locker === unsupported)
    const link = join(folder.path, 'link')
    await symlink(path, link)
    expect(await acquire(path, locker)).toBeUndefined()
    expect(await acquire(link, locker)).toBeUndefined()
    expect(tryAsEarlierRelease()).toBe('LEVEL_LOCKED')
    await lock?.close()
    expect(tryAsEarlierRelease()).toBe('opened')
    expect(await acquire(link, locker)).toBeDefined()
  })

  const inFolder = (damage: (lock: string) => Promise<unknown>) => async (lock: string) => {
    await mkdir(lock)
    await damage(lock)
  }
  test.each<[string, (lock: string) => Promise<unknown>]>([
    ['is a file', (lock) => writeFile(lock, 'x')],
    ['is a dangling symlink', (lock) => symlink('nowhere', lock)],
    ['has a corrupt database', inFolder((lock) => writeFile(join(lock, 'CURRENT'), 'x'))],
    ['has LOCK as a folder', inFolder((lock) => mkdir(join(lock, 'LOCK/x'), { recursive: true }))],
    ['has LOCK as a symlink loop', inFolder((lock) => symlink('LOCK', join(lock, 'LOCK')))],
  ])('is acquired if the lock folder %s', async (_, damage) => {
    await damage(join(path, 'lock'))
    expect(await acquire(path, locker)).toBeDefined()
    expect(await acquire(path, locker)).toBeUndefined()
  })
})

test('the lock survives a copy of the directory, and the copy is not locked', async () => {
  await acquire(path)
  const copy = join(folder.path, 'copy')
  cpSync(path, copy, { recursive: true })
  expect(tryAsEarlierRelease()).toBe('LEVEL_LOCKED')
  expect(await acquire(copy)).toBeDefined()
})

test('the lock of an earlier release is respected', async () => {
  const database = new ClassicLevel(join(path, 'lock'))
  held.push(database)
  await database.open()
  expect(await acquire(path)).toBeUndefined()
})

test('a second copy of the package in a worker thread neither gets nor breaks the lock', async () => {
  await acquire(path)
  const code = `const { parentPort, workerData: [entry, dataDirectory] } = require('node:worker_threads')
    require(entry).Metastore.create({ dataDirectory })
      .then((server) => server.close(), (error) => error.message)
      .then((outcome) => parentPort.postMessage(outcome))`
  const worker = new Worker(code, { eval: true, workerData: [builtEntry, path] })
  const [outcome] = await once(worker, 'message')
  await worker.terminate()
  expect(outcome).toContain('is in use by another process')
  expect(tryAsEarlierRelease()).toBe('LEVEL_LOCKED')
})

test('deleting the lock folder does not let a second server start', async () => {
  const options = { dataDirectory: path, engine: 'memory' } as const
  held.push(await Metastore.create(options))
  await rm(join(path, 'lock'), { recursive: true })
  await expect(Metastore.create(options)).rejects.toThrow('is in use by another process')
})
