import * as nodeFiles from 'node:fs/promises'
import { join } from 'node:path'
import { expect, test, vi } from 'vitest'
import { createFileSystem } from '../../../src/base/disk/file-system.js'
import { type FilePrimitives, PlatformFiles } from '../../../src/base/disk/platform-files.js'
import { stopSignals } from '../../../src/cli/stop-signals.js'
import { MemoryDisk } from '../../../src/embed/testing/memory-disk.js'
import { socketPathProblem } from '../../../src/net/rpc/listeners.js'
import { LevelFolders } from '../../../src/store/engine/level/level-folders.js'
import { temporaryFolder } from '../../support/temporary-folder.js'
import { WindowsFiles } from '../../support/windows-files.js'

test('Windows: a file is written, renamed while open and made durable', async () => {
  await using folder = await temporaryFolder('platform')
  const files = createFileSystem(new PlatformFiles('win32', new WindowsFiles()))
  const [temporary, final] = [join(folder.path, 'next.tmp'), join(folder.path, 'segment')]
  const file = await files.open(temporary, 'create')
  await file.writeSynced(Buffer.from('a'), 0)
  await files.rename(temporary, final)
  await files.syncDirectory(folder.path)
  await file.writeSynced(Buffer.from('b'), 1)
  await file.close()
  expect(await nodeFiles.readFile(final, 'utf8')).toBe('ab')
})

test('Windows: a replacement database is activated while LevelDB holds its lock', async () => {
  await using root = await temporaryFolder('platform')
  const folders = new LevelFolders(root.path, new PlatformFiles('win32', new WindowsFiles()))
  for (const folder of [folders.next(), folders.next()]) {
    await nodeFiles.mkdir(folder)
    for (const name of ['CURRENT', 'LOCK']) await nodeFiles.writeFile(join(folder, name), '')
    await folders.activate(folder)
    expect(await folders.active()).toBe(folder)
  }
})

test('Windows: open, rename and remove wait for another process to release the file', async () => {
  await using folder = await temporaryFolder('platform')
  const windows = new WindowsFiles()
  const release = vi.fn(async () => windows.held.clear())
  const files = new PlatformFiles('win32', windows, release)
  const [from, to] = [join(folder.path, 'from'), join(folder.path, 'to')]
  windows.held.add(from)
  await (await files.open(from, 'w')).close()
  windows.held.add(to)
  await files.rename(from, to)
  windows.held.add(to)
  await files.remove(to)
  expect(release).toHaveBeenCalledTimes(3)
  expect(await nodeFiles.readdir(folder.path)).toEqual([])
})

test.each([
  { platform: 'win32', code: 'EBUSY', waits: 9 },
  { platform: 'win32', code: 'ENOSPC', waits: 0 },
  { platform: 'linux', code: 'EBUSY', waits: 0 },
] as const)('$platform: a persistent $code fails after $waits waits', async (expected) => {
  const { platform, code, waits } = expected
  const wait = vi.fn(async () => {})
  const rename = () => Promise.reject(Object.assign(new Error(code), { code }))
  const files = new PlatformFiles(platform, { ...nodeFiles, rename }, wait)
  await expect(files.rename('a', 'b')).rejects.toMatchObject({ code })
  expect(wait).toHaveBeenCalledTimes(waits)
})

test('macOS: every synced write and every removal flushes the drive cache', async () => {
  await using folder = await temporaryFolder('platform')
  const calls: string[] = []
  const primitives: FilePrimitives = {
    rename: nodeFiles.rename,
    rm: async () => void calls.push('rm'),
    async open(path, flags) {
      const handle = await nodeFiles.open(path, flags)
      handle.sync = async () => void calls.push('flush')
      handle.datasync = handle.sync
      return handle
    },
  }
  const files = createFileSystem(new PlatformFiles('darwin', primitives))
  const path = join(folder.path, 'segment')
  const file = await files.open(path, 'create')
  await file.writeSynced(Buffer.from('a'), 0)
  await file.close()
  expect(calls.splice(0)).toEqual(['flush'])
  await files.remove(path)
  expect(calls).toEqual(['flush', 'rm'])
})

test('the in-memory disk accepts Windows separators', async () => {
  const disk = new MemoryDisk()
  await disk.makeDirectory('\\log')
  await disk.open('\\log\\next.tmp', 'create')
  await disk.rename('/log/next.tmp', '\\log\\segment')
  expect(await disk.list('\\log')).toEqual(['segment'])
  await disk.remove('\\log')
  expect(await disk.exists('/log/segment')).toBe(false)
})

test('socket paths are checked against platform limits', () => {
  expect(socketPathProblem(String.raw`\\.\pipe\metastore`, 'win32')).toBeUndefined()
  expect(socketPathProblem('/run/metastore.sock', 'win32')).toContain('named pipe')
  expect(socketPathProblem('a'.repeat(104), 'linux')).toBeUndefined()
  expect(socketPathProblem('a'.repeat(104), 'darwin')).toContain('103 bytes')
})

test('Ctrl+Break and a closing console request a shutdown only on Windows', () => {
  const names = (platform: NodeJS.Platform) => stopSignals(platform).map(([name]) => name)
  expect(names('win32')).toEqual(['SIGTERM', 'SIGINT', 'SIGBREAK', 'SIGHUP'])
  expect(names('linux')).toEqual(['SIGTERM', 'SIGINT'])
})
