import { createHash } from 'node:crypto'
import { cp, mkdir, readdir, readFile, rm, stat, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { ClassicLevel } from 'classic-level'
import { afterEach, beforeEach, describe, expect, test } from 'vitest'
import { systemFileSystem } from '../../../src/base/disk/file-system.js'
import { crc32c } from '../../../src/base/encoding/crc32c.js'
import { metastoreVersion } from '../../../src/base/version.js'
import { SnapshotStore } from '../../../src/consensus/driver/snapshots/snapshot-store.js'
import { configurationOf } from '../../../src/consensus/raft/index.js'
import { MinVersion } from '../../../src/member/data-directory/min-version.js'
import { checkVersions } from '../../../src/member/data-directory/version-check.js'
import { peekRows } from '../../../src/store/engine/index.js'
import { RowChecksum } from '../../../src/store/engine/level/level-database.js'
import { systemDisk } from '../../../src/system/disk.js'
import { createMetastore } from '../../support/embedded-server.js'
import { serveMember } from '../../support/served-member.js'
import { type TemporaryFolder, temporaryFolder } from '../../support/temporary-folder.js'

const segment = join('log', '0000000000000001.log')
const snapshot = join('snapshots', '0000000000000001.snapshot')
const needsNine = `needs metastore 9.1.0 or later, and this is ${metastoreVersion}`
const needsNewer = (file: string, format: string, known: number): string =>
  `needs a release of metastore newer than ${metastoreVersion}: ${file} has ${format}, and this release reads up to ${known}`

let folder: TemporaryFolder
let data: string

beforeEach(async () => {
  folder = await temporaryFolder('newer')
  data = join(folder.path, 'data')
})

afterEach(() => folder.remove())

async function run(): Promise<void> {
  const server = await createMetastore({ dataDirectory: data, engine: 'level' })
  await server.close()
}

async function serve(...flags: string[]): Promise<void> {
  const urls = [
    '--listen-client-urls',
    'http://127.0.0.1:0',
    '--listen-peer-urls',
    'http://127.0.0.1:0',
  ]
  const { member } = await serveMember('--engine', 'level', '--data-dir', data, ...urls, ...flags)
  await member.close()
}

/** Removes the lock folder first, so that taking the lock shows as a change. */
async function expectRejectedUntouched(message: string, start = run): Promise<void> {
  await rm(join(data, 'lock'), { recursive: true, force: true })
  const before = await hashTree()
  await expect(start()).rejects.toMatchObject({ message })
  expect(await hashTree()).toEqual(before)
}

async function hashTree(): Promise<Record<string, string>> {
  const hashes: Record<string, string> = {}
  for (const name of await readdir(folder.path, { recursive: true })) {
    const path = join(folder.path, name)
    const stats = await stat(path)
    const bytes = stats.isFile() ? await readFile(path) : ''
    hashes[name] = `${stats.mtimeMs} ${createHash('sha1').update(bytes).digest('hex')}`
  }
  return hashes
}

async function patch(path: string, change: (bytes: Buffer) => void): Promise<void> {
  const bytes = await readFile(path)
  change(bytes)
  await writeFile(path, bytes)
}

function setSegmentFormat(path: string, format: number): Promise<void> {
  return patch(path, (bytes) => {
    bytes.writeUInt32LE(format, 8)
    bytes.writeUInt32LE(crc32c(bytes, crc32c(bytes, 0, 0, 16), 20, 4096), 16)
  })
}

async function putRow(key: string, value: Buffer): Promise<void> {
  const database = new ClassicLevel<string, Buffer>(join(data, 'level'), {
    valueEncoding: 'buffer',
  })
  await database.put(key, Buffer.from(new RowChecksum().encode(key.replace('\u0100', ''), value)))
  await database.close()
}

/** Writes a snapshot with one chunk per row. */
async function putSnapshot(rows: Record<string, string>): Promise<void> {
  const directory = join(data, 'snapshots')
  const options = { fileSystem: systemFileSystem, directory, groupId: 1n, memberId: 1n }
  async function* chunks(): AsyncGenerator<Buffer> {
    for (const [key, value] of Object.entries(rows)) {
      yield Buffer.from(`\x01\0\0\0${key}${String.fromCharCode(value.length)}\0\0\0${value}`)
    }
  }
  const metadata = { index: 1, term: 1, configuration: configurationOf([1n]) }
  await (await SnapshotStore.open(options)).save(
    { index: 1, chunks: chunks(), close() {} },
    metadata,
  )
}

const kinds: [string, () => Promise<void>, string][] = [
  ['min-version', () => writeFile(join(data, 'min-version'), '9.1.0\nmore\n'), needsNine],
  [
    'member.json',
    () => writeFile(join(data, 'member.json'), '{"formatVersion": 2}'),
    needsNewer('member.json', 'member record format 2', 1),
  ],
  ['required version', () => putRow('r', Buffer.from('9.1.0')), needsNine],
  ['rows', () => putRow('m', Buffer.of(8)), needsNewer('level', 'row format 8', 7)],
  [
    'engine',
    () => putRow('\u0100format', Buffer.from('metastore level engine 2')),
    needsNewer('level', 'LevelDB engine format 2', 1),
  ],
  [
    'snapshot metadata',
    () => putRow('o', Buffer.of(2, 0, 0, 0)),
    needsNewer('level', 'snapshot metadata format 2', 1),
  ],
  ['WAL', () => setSegmentFormat(join(data, segment), 3), needsNewer(segment, 'WAL format 3', 2)],
  [
    'WAL with another header layout',
    () => writeFile(join(data, segment), `MSTRWAL\n\x03\0\0\0${'x'.repeat(50)}`),
    needsNewer(segment, 'WAL format 3', 2),
  ],
  [
    'partition log',
    async () => {
      await mkdir(join(data, 'partitions', 'log'), { recursive: true })
      await writeFile(join(data, 'partitions', segment), `MSTRWAL\n\x03\0\0\0${'x'.repeat(50)}`)
    },
    needsNewer(join('partitions', segment), 'WAL format 3', 2),
  ],
  [
    'snapshot',
    () => writeFile(join(data, snapshot), '\x0c\0\0\0....MSTRSNP\n\x03\0\0\0'),
    needsNewer(snapshot, 'snapshot format 3', 2),
  ],
  [
    'rows in a snapshot',
    () => putSnapshot({ m: '\x08', v: '' }),
    needsNewer(snapshot, 'row format 8', 7),
  ],
  [
    'required version in a snapshot',
    () => putSnapshot({ m: '\x03', r: '9.1.0', v: '' }),
    needsNine,
  ],
]

describe('newer data is rejected untouched', () => {
  test.each(kinds)('%s', async (_kind, makeNewer, problem) => {
    await run()
    await makeNewer()
    await expectRejectedUntouched(`data directory ${data}: ${problem}`)
  })

  test('in a WAL directory', async () => {
    const walDirectory = join(folder.path, 'wal')
    const start = (): Promise<void> => serve('--wal-dir', walDirectory)
    await start()
    expect(await readFile(join(walDirectory, 'min-version'), 'utf8')).toBe('0.1.0\n')
    await setSegmentFormat(join(walDirectory, segment), 3)
    const problem = needsNewer(segment, 'WAL format 3', 2)
    await expectRejectedUntouched(`log directory ${walDirectory}: ${problem}`, start)
  })

  test.each(['--force-new-cluster', '--replace=a', '--auto-replace'])(
    'with %s, although its WAL looks corrupt',
    async (flag) => {
      await run()
      await writeFile(join(data, segment), 'unknown')
      await putRow('r', Buffer.from('9.1.0'))
      const cluster = [
        '--name=a',
        '--initial-advertise-peer-urls=http://127.0.0.1:1',
        '--initial-cluster=a=http://127.0.0.1:1,b=http://127.0.0.1:2',
        '--initial-cluster-state=existing',
      ]
      await expectRejectedUntouched(`data directory ${data}: ${needsNine}`, () =>
        serve(...cluster, flag),
      )
    },
  )
})

test('older formats, a damaged version field and an unknown saved index pass the check', async () => {
  await run()
  await putRow('m', Buffer.of(2))
  await writeFile(join(data, 'index-7'), 'unknown')
  await cp(join(data, segment), join(data, 'log', '0000000000000002.log'))
  await setSegmentFormat(join(data, segment), 1)
  await patch(join(data, 'log', '0000000000000002.log'), (bytes) => bytes.writeUInt32LE(66, 8))
  const checked = checkVersions({
    disk: systemDisk,
    dataDirectory: data,
    walDirectory: undefined,
    engine: 'level',
  })
  await expect(checked).resolves.toBeUndefined()
})

test('min-version records the required release, never decreases, and is repaired', async () => {
  const recorded = (): Promise<string> => readFile(join(data, 'min-version'), 'utf8')
  await run()
  expect(await recorded()).toBe('0.1.0\n')
  await writeFile(join(data, 'min-version'), '\0\0')
  await putRow('r', Buffer.from('0.1.1'))
  await run()
  expect(await recorded()).toBe('0.1.1\n')
  await new MinVersion(systemFileSystem, [data]).raise('0.1.0')
  expect(await recorded()).toBe('0.1.1\n')
})

test.each([false, true])('peekRows agrees with LevelDB (compression: %s)', async (compression) => {
  const options = { valueEncoding: 'buffer', compression, writeBufferSize: 65_536 }
  const keys = ['a', 'm', 'r', 'z']
  const expected = new Map<string, Buffer>()
  for (let round = 0; round < 12; round++) {
    const database = new ClassicLevel<string, Buffer>(data, options)
    await database.open()
    const batch = database.batch()
    for (let row = 0; row < 400; row++) batch.put(`h${round}/${row}`, Buffer.alloc(200, `${row}`))
    const key = keys[round % 3] ?? ''
    if (round % 5 === 4) {
      batch.del(key)
      expected.delete(key)
    } else {
      const value = Buffer.alloc(100, `round ${round}`)
      batch.put(key, Buffer.from(new RowChecksum().encode(key, value)))
      expected.set(key, value)
    }
    await batch.write()
    if (round % 4 === 3) await database.compactRange('a', 'z')
    await database.close()
    expect((await peekRows(systemFileSystem, data, keys)).rows).toEqual(expected)
  }
  await rm(join(data, 'CURRENT'))
  expect((await peekRows(systemFileSystem, data, keys)).rows).toEqual(expected)
})
