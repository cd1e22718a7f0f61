import { expect, onTestFinished, test, vi } from 'vitest'
import { segmentKey } from '../../../src/archive/format/files/names.js'
import { recordRunKey } from '../../../src/archive/format/index.js'
import { DirectoryTarget } from '../../../src/archive/target/directory-target.js'
import { openTarget } from '../../../src/archive/target/index.js'
import { backupFiles } from '../../../src/archive/writer/backup-files.js'
import { LogReader } from '../../../src/archive/writer/log-reader.js'
import { hasSameHistory } from '../../../src/archive/writer/starting-point.js'
import { readWholeFile, replaceFile } from '../../../src/base/disk/file-system.js'
import { readArchive } from '../../../src/extras/backup/read-archive.js'
import { AppliedLog } from '../../../src/store/index.js'
import { thisRelease } from '../../../src/store/mvcc/index.js'
import { AuthUserAddRequest, Command } from '../../../src/wire/index.js'
import { MemoryFiles } from '../../consensus/driver/memory-files.js'
import { backgroundErrorLogger } from '../../support/listening-logger.js'
import { openMemberStore } from '../../support/member-store.js'
import { seededRandom } from '../../support/seeded-random.js'
import { turnOnAuth } from '../../support/users.js'
import { id, position } from '../format/sample-archive.js'

test('archived entries hold no password or token', async () => {
  const store = await openMemberStore(
    { appliedLogBytes: 2 ** 20, logger: backgroundErrorLogger(expect.unreachable) },
    { tickMs: 1 },
  )
  onTestFinished(() => store.close())
  await turnOnAuth(store)
  const unused = { name: 'bob', password: 'unused', options: { noPassword: true } }
  await store.auth.change({ userAdd: AuthUserAddRequest.create(unused) })
  const { token } = await store.auth.authenticate({ name: 'root', password: 'secret' })

  const read = await new LogReader(store.appliedLog as AppliedLog).read(0, 2 ** 20)
  const commands = read?.entries.map(({ data }) => Buffer.from(data)) ?? []
  expect(Command.decode(commands.at(-1) as Buffer).grantToken?.user).toBe('root')
  const secrets = ['secret', 'unused', token.split('.')[0] as string]
  expect(secrets.filter((secret) => Buffer.concat(commands).includes(secret))).toEqual([])
})

test.each([
  ['0.11.0', true],
  ['0.12.0', false],
])('with a member on %s, a deletion of nothing stays whole: %s', async (version, isWhole) => {
  const release = { ...thisRelease, version }
  const store = await openMemberStore({ appliedLogBytes: 2 ** 20, release }, { tickMs: 1 })
  onTestFinished(() => store.close())
  const log = store.appliedLog as AppliedLog
  await store.publish({ id: 7n, name: 'a', peerUrls: [], clientUrls: [] })
  // The first write raises the required version.
  await store.put({ key: Buffer.from('a') })
  const key = Buffer.alloc(1000, 'k')
  await store.deleteRange({ key })
  const { entries = [] } = (await log.read(0, 2 ** 20)) ?? {}
  expect(entries.some(({ data }) => Buffer.from(data).includes(key))).toBe(isWhole)
})

test("a copy's archive is not continued if only the time of its revision differs", async () => {
  const log = new AppliedLog({ maxBytes: 4096, readWal: () => undefined })
  log.append(1, Buffer.of(), 2, 50)
  const isSame = (timeMs: number) =>
    hasSameHistory({ position: { ...log.last, timeMs }, entry: undefined }, log, new LogReader(log))
  expect([await isSame(50), await isSame(51)]).toEqual([true, false])
})

test('a hung backup directory takes only two threads', async () => {
  const disk = new MemoryFiles()
  const hung: (() => void)[] = []
  disk.exists = () => new Promise((resolve) => hung.push(() => resolve(true)))
  const files = backupFiles(disk, [])
  const calls = ['/a', '/b', '/c'].map((path) => files.exists(path))
  await new Promise(setImmediate)
  expect(hung).toHaveLength(2)
  hung[0]?.()
  await calls[0]
  await new Promise(setImmediate)
  expect(hung).toHaveLength(3)
})

test('the check for an unmounted backup directory counts towards those threads', async () => {
  const hang = vi.fn(() => new Promise<never>(() => {}))
  const fileSystem = Object.assign(new MemoryFiles(), { exists: hang })
  const target = await openTarget('/backups', { files: backupFiles(fileSystem, []) })
  const startup = { configuration: {}, environment: { disk: { fileSystem, checkWritable: hang } } }
  for (let read = 0; read < 4; read++) void readArchive(startup, target)
  await new Promise(setImmediate)
  expect(hang).toHaveBeenCalledTimes(2)
})

test("backups leave room on the member's own disk, but may fill another", async () => {
  const low = { totalBytes: 2 ** 34, freeBytes: 2 ** 29 }
  let own = low
  const space = async (directory: string) => (directory === '/data' ? own : low)
  const files = backupFiles(Object.assign(new MemoryFiles(), { space }), ['/data'])
  await expect(replaceFile(files, '/backup', Buffer.of(1))).rejects.toThrow("member's own disk")
  own = { ...low, freeBytes: 2 ** 33 }
  await replaceFile(files, '/backup', Buffer.of(1))
  expect(await readWholeFile(files, '/backup')).toEqual(Buffer.of(1))
})

test("backups leave inodes on the member's own disk, except to merge segments", async () => {
  const inodes = { total: 524_288, free: 16_384 }
  const space = async () => ({ totalBytes: 2 ** 33, freeBytes: 2 ** 32, inodes })
  const files = backupFiles(Object.assign(new MemoryFiles(), { space }), ['/data'])
  const target = new DirectoryTarget('/backup', files, seededRandom(1))
  const put = (firstIndex: number, index: number) => {
    const run = { timeline: id('1'), writer: id('a'), afterIndex: 0 }
    return target.put(segmentKey({ run, firstIndex, last: position(index) }), Buffer.of(1))
  }
  await put(1, 1)
  await put(2, 2)
  inodes.free--
  await expect(put(3, 3)).rejects.toThrow('last 16384 inodes')
  await expect(files.makeDirectory('/backup/run')).rejects.toThrow('last 16384 inodes')
  await put(1, 2)
})

test("topic records leave room for keys on the backup's disk", async () => {
  let freeBytes = 2 ** 30
  const space = async () => ({ totalBytes: 2 ** 34, freeBytes })
  const files = backupFiles(Object.assign(new MemoryFiles(), { space }), ['/data'])
  const target = new DirectoryTarget('/backup', files, seededRandom(1))
  const run = { timeline: id('1'), writer: id('a'), afterIndex: 0, startMs: 1 }
  await expect(target.put(recordRunKey(run), Buffer.of(1))).rejects.toThrow('kept for keys')
  await target.put(segmentKey({ run, firstIndex: 1, last: position(1) }), Buffer.of(1))
  freeBytes *= 2
  await target.put(recordRunKey(run), Buffer.of(1))
})
