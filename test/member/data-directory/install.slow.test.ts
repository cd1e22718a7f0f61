import { mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { afterEach, beforeEach, describe, expect, test } from 'vitest'
import { DataDirectory } from '../../../src/member/data-directory/data-directory.js'
import { installData } from '../../../src/member/data-directory/install.js'
import { inspectDisk } from '../../../src/member/decide/inspect-disk.js'
import { systemDisk } from '../../../src/system/disk.js'
import { filesIn } from '../../storage/file-kinds.js'
import { type TemporaryFolder, temporaryFolder } from '../../support/temporary-folder.js'

const identity = {
  engine: 'level',
  clusterId: 1n,
  memberId: 2n,
  name: 'a',
  initialMembers: [],
} as const
let folder: TemporaryFolder
const at = (path: string) => join(folder.path, path)

beforeEach(async () => {
  folder = await temporaryFolder('install')
})
afterEach(() => folder.remove())

function optionsOf(wal: string | undefined, disk = systemDisk) {
  return { disk, dataDirectory: at('data'), walDirectory: wal && at(wal), engine: identity.engine }
}

/** A disk that rejects every change from the first one that `isLast` accepts, like a killed process. */
function dyingDisk(isLast: (method: string, paths: string[]) => boolean) {
  const fileSystem = { ...systemDisk.fileSystem, syncDirectory: async () => {} }
  let isDead = false
  for (const method of ['makeDirectory', 'rename', 'remove'] as const) {
    fileSystem[method] = async (...paths) => {
      isDead ||= isLast(method, paths)
      if (isDead) throw new Error('killed')
      return systemDisk.fileSystem[method](...paths)
    }
  }
  return { ...systemDisk, fileSystem }
}

const dyingAfter = (steps: number) => dyingDisk(() => steps-- === 0)
const dyingAtCommit = () => dyingDisk((_, [, to]) => to === at('data/member.json'))

function write(path: string, text = 'real data'): void {
  mkdirSync(dirname(path), { recursive: true })
  writeFileSync(path, text)
}

const build = (location, fill) => installData(location, (create) => create(identity, fill))

async function restore(options, text: string): Promise<void> {
  await build(options, async ({ levelFolder, storage }) => {
    write(join(levelFolder, text), text)
    write(join(storage.directory, 'log', text), text)
  })
}

const succeeds = (work: Promise<unknown>) => work.then(() => true).catch(() => false)
const contents = () => filesIn(folder.path).map((path) => `${path}=${readFileSync(at(path))}`)

describe.each([undefined, 'wal', 'data/wal'])('with WAL directory %s', (wal) => {
  async function expectOnly(text: string): Promise<void> {
    await (await DataDirectory.open(optionsOf(wal))).close()
    const files = filesIn(folder.path).filter((path) => !/(LOCK|member\.json)$/.test(path))
    expect(files).toEqual([`data/level/${text}`, `${wal ?? 'data'}/log/${text}`])
  }

  test.each(['first', 'repeated'])('a %s restore can be killed at any step', async (kind) => {
    for (let steps = 0, isDone = false; !isDone; steps++) {
      for (const name of ['data', 'wal']) rmSync(at(name), { recursive: true, force: true })
      if (kind === 'repeated') await succeeds(restore(optionsOf(wal, dyingAtCommit()), 'older'))
      isDone = await succeeds(restore(optionsOf(wal, dyingAfter(steps)), 'old'))
      if (filesIn(folder.path).includes('data/member.json')) {
        await expect(restore(optionsOf(wal), 'new')).rejects.toThrow('already contains member data')
        await expectOnly('old')
        continue
      }
      if (kind === 'repeated' || filesIn(folder.path).some((path) => !path.endsWith('LOCK'))) {
        expect(await inspectDisk(optionsOf(wal))).toEqual({ kind: 'interrupted' })
      }
      await restore(optionsOf(wal), 'new')
      await expectOnly('new')
    }
  })

  test('a failed restore leaves nothing, but does not hide an unfinished one', async () => {
    const fail = () => build(optionsOf(wal), () => Promise.reject(new Error('bad')))
    await expect(fail()).rejects.toThrow('bad')
    expect(await systemDisk.fileSystem.list(folder.path)).toEqual([])
    await succeeds(restore(optionsOf(wal, dyingAtCommit()), 'old'))
    await expect(fail()).rejects.toThrow('bad')
    expect(await inspectDisk(optionsOf(wal))).toEqual({ kind: 'interrupted' })
  })
})

test('a second restore is rejected while the first one runs', async () => {
  await build(optionsOf(undefined), async ({ levelFolder }) => {
    write(join(levelFolder, 'first'))
    await expect(restore(optionsOf(undefined), 'second')).rejects.toThrow('in use')
  })
  expect(filesIn(at('data/level'))).toEqual(['first'])
})

describe('a restore changes nothing in', () => {
  async function expectRejected(wal?: string): Promise<void> {
    const before = contents()
    await expect(restore(optionsOf(wal), 'new')).rejects.toMatchObject({
      code: 'data-directory-unusable',
    })
    expect(contents()).toEqual(before)
  }

  test.each([
    ['a directory that lost its record', []],
    ['the same with the rest of a finished restore', ['restoring/lock/LOCK']],
    ['the same with a restore that moved nothing', ['restoring/member.json', 'restoring/log/1']],
    ['the same after a member has run', ['restoring/member.json', 'min-version']],
    ["a directory with somebody's file", ['restoring/member.json', 'notes.txt']],
  ])('%s', async (_, paths) => {
    for (const path of ['log/1', 'level/1', ...paths]) write(at(`data/${path}`))
    await expectRejected()
  })

  test("another member's WAL directory, when it is repeated with that", async () => {
    await restore({ ...optionsOf('other-wal'), dataDirectory: at('other-data') }, 'other')
    await succeeds(restore(optionsOf('wal', dyingAtCommit()), 'old'))
    await expectRejected('other-wal')
  })
})
