import { mkdir, readdir, readFile, rename, rm, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { afterEach, beforeEach, describe, expect, test } from 'vitest'
import type { FileSystem } from '../../../src/base/disk/file-system.js'
import { DataCopies, type NewCopy } from '../../../src/member/data-directory/data-copies.js'
import { DataDirectory } from '../../../src/member/data-directory/data-directory.js'
import { install } from '../../../src/member/data-directory/install.js'
import type { DirectoryLocation } from '../../../src/member/data-directory/location.js'
import { inspectDisk } from '../../../src/member/decide/inspect-disk.js'
import { systemDisk } from '../../../src/system/disk.js'
import { createMetastore } from '../../support/embedded-server.js'
import { snapshotCommand } from '../../support/snapshot-command.js'
import { type TemporaryFolder, temporaryFolder } from '../../support/temporary-folder.js'

let folder: TemporaryFolder

beforeEach(async () => {
  folder = await temporaryFolder('copies')
})

afterEach(() => folder.remove())

const identity = {
  engine: 'level',
  clusterId: 1n,
  memberId: 2n,
  name: 'a',
  initialMembers: [],
} as const

async function setAside(location: DirectoryLocation, setsAside = 'repair'): Promise<NewCopy> {
  const copies: NewCopy[] = []
  const options = { setsAside, onSetAside: (copy) => copies.push(copy) }
  await (await install(location, identity, options)).close()
  return copies[0]
}

function optionsIn(root: string, wal: string | undefined): DirectoryLocation {
  return {
    disk: systemDisk,
    dataDirectory: join(folder.path, root, 'data'),
    walDirectory: wal && join(folder.path, root, wal),
    engine: 'level',
  }
}

function withFiles(options: DirectoryLocation, changes: Partial<FileSystem>) {
  const fileSystem = { ...systemDisk.fileSystem, ...changes }
  return { ...options, disk: { ...systemDisk, fileSystem } }
}

function copyOf(options: DirectoryLocation, number: number): DirectoryLocation {
  const inside = (path: string) => join(path, 'set-aside', String(number))
  const { dataDirectory, walDirectory } = options
  return {
    ...options,
    dataDirectory: inside(dataDirectory),
    walDirectory: walDirectory && inside(walDirectory),
  }
}

function dataFiles({ dataDirectory, walDirectory = dataDirectory }: DirectoryLocation) {
  return [
    join(dataDirectory, 'level', 'rows'),
    join(dataDirectory, 'index-7'),
    join(walDirectory, 'log', 'entries'),
    join(walDirectory, 'partitions.inventory'),
  ]
}

async function fill(options: DirectoryLocation, text: string): Promise<void> {
  if ((await inspectDisk(options)).kind === 'empty')
    await (await install(options, identity)).close()
  for (const path of dataFiles(options)) await writeFile(path, text, { flag: 'wx' })
}

async function expectData(options: DirectoryLocation, text: string): Promise<void> {
  expect(await inspectDisk(options)).toMatchObject({ identity: { memberId: 2n } })
  for (const path of dataFiles(options)) expect(await readFile(path, 'utf8')).toBe(text)
}

const copiesIn = (directory: string) => readdir(join(directory, 'set-aside'))

describe.each([undefined, 'wal', 'data/wal'])('with the WAL in %s', (wal) => {
  test('a copy is a usable directory, and no file leaves its directory', async () => {
    const options = optionsIn('member', wal)
    const roots = [options.walDirectory, options.dataDirectory].filter((root) => root !== undefined)
    const rootOf = (path: string) => roots.find((root) => path.startsWith(join(root, '/')))
    await fill(options, 'old')
    await mkdir(join(options.dataDirectory, 'tls'))
    await writeFile(join(options.dataDirectory, 'reserve-start'), 'padding')
    const mounted = withFiles(options, {
      rename: (from, to) => {
        expect(rootOf(to) ?? 'outside').toBe(rootOf(from))
        return rename(from, to)
      },
    })
    const { paths } = await setAside(mounted)
    expect(paths).toEqual(roots.map((root) => join(root, 'set-aside', '1')))
    await expectData(copyOf(options, 1), 'old')
    expect(await readdir(options.dataDirectory)).toContain('tls')
    expect(await readdir(copyOf(options, 1).dataDirectory)).not.toContain('reserve-start')
    expect(await readdir(join(options.dataDirectory, 'level'))).toEqual([])
  })

  test('the oldest copy and the two newest are kept', async () => {
    const options = optionsIn('member', wal)
    for (let number = 1; number <= 5; number++) {
      await fill(options, `data ${number}`)
      await setAside(options)
    }
    for (const number of [1, 4, 5]) await expectData(copyOf(options, number), `data ${number}`)
    expect(await copiesIn(options.dataDirectory)).toEqual(['1', '4', '5'])
    expect(await copiesIn(options.walDirectory ?? options.dataDirectory)).toEqual(['1', '4', '5'])
  })

  test('a repair neither deletes nor counts on the space of any other copy', async () => {
    const options = optionsIn('member', wal)
    for (const origin of ['other', 'repair', 'other', 'repair', 'other', 'repair', 'other']) {
      await fill(options, 'x'.repeat(10_000))
      expect((await setAside(options, origin)).deleted).toEqual([])
    }
    await fill(options, 'x'.repeat(10_000))
    const full = withFiles(options, { space: async () => ({ totalBytes: 1e6, freeBytes: 100 }) })
    await new DataCopies(full).requireRoom('repair')
    await expect(new DataCopies(full).requireRoom('other')).rejects.toThrow('no space')
    await setAside(options)
    expect(await copiesIn(options.dataDirectory)).toEqual(['1', '2', '3', '5', '6', '7', '8'])
  })

  test.each([
    ['repair', undefined, true],
    ['repair', 'other', false],
    ['other', undefined, false],
  ])('a move that %s begins and %s finishes can be pruned: %s', async (first, last, isMarked) => {
    const options = optionsIn('member', wal)
    await fill(options, 'old')
    const failing = withFiles(options, { rename: () => Promise.reject(new Error('killed')) })
    await expect(new DataCopies(failing).add(first)).rejects.toThrow('killed')
    const { paths } = await new DataCopies(options).add(last)
    for (const path of paths)
      expect((await readdir(path)).includes('made-by-repair')).toBe(isMarked)
  })

  test('data that 0.3.0 was about to delete is set aside', async () => {
    const options = optionsIn('member', wal)
    await fill(options, 'old')
    await writeFile(join(options.walDirectory ?? options.dataDirectory, 'discarded'), '')
    expect(await inspectDisk(options)).toEqual({ kind: 'empty' })
    await fill(options, 'new')
    await expectData(options, 'new')
    await expectData(copyOf(options, 1), 'old')
  })

  test('the data must fit a second time', async () => {
    const options = optionsIn('member', wal)
    await fill(options, 'x'.repeat(10_000))
    const check = (freeBytes: number) => {
      const space = async () => ({ totalBytes: 1e6, freeBytes })
      return new DataCopies(withFiles(options, { space })).requireRoom('repair')
    }
    await check(42_000)
    await expect(check(39_000)).rejects.toThrow(/no space to keep .* 39000 free.*--replace/)
  })
})

test('a copy that is renamed or in use is never deleted', async () => {
  const options = optionsIn('member', undefined)
  const add = async () => {
    await fill(options, 'data')
    return setAside(options)
  }
  for (let count = 0; count < 3; count++) await add()
  await mkdir(join(options.dataDirectory, 'set-aside', '2-keep'))
  const running = await DataDirectory.open(copyOf(options, 2))
  const { deleted } = await add().finally(() => running.close())
  expect(deleted).toEqual([])
  expect(await copiesIn(options.dataDirectory)).toEqual(['1', '2', '2-keep', '3', '4'])
  expect((await add()).deleted).toHaveLength(2)
  expect(await copiesIn(options.dataDirectory)).toEqual(['1', '2-keep', '4', '5'])
})

test("a running member's data is not set aside, even without its lock folder", async () => {
  const options = optionsIn('member', undefined)
  await fill(options, 'old')
  const running = await DataDirectory.open(options)
  await rm(join(options.dataDirectory, 'lock'), { recursive: true })
  await expect(setAside(options).finally(() => running.close())).rejects.toThrow('is in use')
  await expectData(options, 'old')
  const successor = await install(options, identity, { setsAside: 'repair' })
  const copy = await DataDirectory.open(copyOf(options, 1)).finally(() => successor.close())
  await copy.close()
})

test('a restore finishes an interrupted move first, and leaves the copies alone', async () => {
  await using server = await createMetastore()
  const file = join(folder.path, 'backup.db')
  await snapshotCommand('save', file, '--endpoints', server.endpoints.join())
  const options = optionsIn('member', undefined)
  await fill(options, 'oldest')
  await setAside(options)
  await fill(options, 'old')
  await writeFile(join(options.dataDirectory, 'setting-aside-2'), '')
  const [code, output] = await snapshotCommand('restore', file, '--data-dir', options.dataDirectory)
  expect(code, output).toBe(0)
  expect(await inspectDisk(options)).toMatchObject({ identity: { name: 'default' } })
  await expectData(copyOf(options, 1), 'oldest')
  await expectData(copyOf(options, 2), 'old')
})
