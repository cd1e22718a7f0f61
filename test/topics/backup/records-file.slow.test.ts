import { readdir, readFile, rm, writeFile } from 'node:fs/promises'
import { basename, dirname } from 'node:path'
import { Readable } from 'node:stream'
import { brotliDecompressSync } from 'node:zlib'
import { expect, test } from 'vitest'
import {
  encrypt,
  generateBackupKey,
  openDecrypted,
  openTarget,
  parseBackupKeys,
} from '../../../src/archive/target/index.js'
import { abortable } from '../../../src/base/async/cancel-signal.js'
import { systemFileSystem as files, readingFile } from '../../../src/base/disk/file-system.js'
import { MetastoreError } from '../../../src/base/errors/errors.js'
import { recordsWaitMs, ScheduledBackups } from '../../../src/extras/backup/scheduled-backups.js'
import { uploadBackup } from '../../../src/extras/backup/upload-backup.js'
import { recordFileName } from '../../../src/member/data-directory/entries.js'
import { saveBackup } from '../../../src/topics/backup/index.js'
import { RecordsFileReader } from '../../../src/topics/backup/records-file.js'
import { groupIdOf } from '../../../src/topics/controller/index.js'
import {
  encodeRecords,
  encodeRemoval,
} from '../../../src/topics/partitions/records/record-batch.js'
import { exportPage } from '../../../src/topics/partitions/records/record-export.js'
import { MemoryRecordStore } from '../../../src/topics/partitions/records/record-store.js'
import { Records } from '../../../src/topics/partitions/records/records.js'
import { TopicsService } from '../../../src/wire/generated/services.js'
import {
  AppendRequest,
  ExportRecordsResponse,
  MemberStatus,
  ReadRequest,
  StatusResponse,
} from '../../../src/wire/index.js'
import { withoutStallTimer } from '../../support/backup-clock.js'
import { createMetastore } from '../../support/embedded-server.js'
import { FakeClock } from '../../support/fake-clock.js'
import { type Line, recordingLogger } from '../../support/recording-logger.js'
import { serveMember } from '../../support/served-member.js'
import { snapshotCommand } from '../../support/snapshot-command.js'
import { temporaryFolder } from '../../support/temporary-folder.js'
import { waitFor } from '../../support/wait-for.js'
import { TopicsClient } from '../controller/topics-cluster.js'
import { savedPartitions } from './records-backup.js'

/**
 * Format 1. Topic `orders` (ID 4) has two partitions. The first has offsets 2 and 3, which producer
 * 7 appended with sequence number 1; retention removed the rest. The second is empty.
 */
const fixture = `${import.meta.dirname}/fixtures/format-1.db`
const snapshot = brotliDecompressSync(await readFile(`${fixture}.br`))
const records = await readFile(`${fixture}.records`)

async function backupFolder(recordsFile: Buffer = records) {
  const folder = await temporaryFolder('records')
  const file = `${folder.path}/backup.db`
  await writeFile(file, snapshot)
  await writeFile(`${file}.records`, recordsFile)
  return Object.assign(folder, { file })
}

test('format 1 is restored with its offsets, timestamps and producers', async () => {
  await using folder = await backupFolder()
  const { file } = folder
  const [, status] = await snapshotCommand('status', file)
  expect(status).toContain(`topics: 1\nrecords: 2 in ${file}.records (checksum valid)\n`)
  const dataDirectory = `${folder.path}/data`
  expect(await snapshotCommand('restore', file, '--data-dir', dataDirectory)).toEqual([
    0,
    expect.stringContaining('restored 2 records in 1 topic'),
  ])
  await using server = await createMetastore({ dataDirectory })
  using client = new TopicsClient(server.endpoints[0] ?? '')
  const read = ReadRequest.create({ topic: 'orders', earliest: true })
  const found = await client.raw.call(TopicsService.read, read)
  expect([found.firstOffset, found.records.map(String)]).toEqual([2, ['two', 'three']])
  const retry = { topic: 'orders', records: found.records, producerId: 7n, sequence: 1 }
  const { baseOffset } = await client.raw.call(TopicsService.append, AppendRequest.create(retry))
  expect(baseOffset).toBe(2)
  expect(await client.append('orders', 1, 'first')).toBe(0)

  const again = `${folder.path}/again.db`
  expect(await snapshotCommand('save', again, '--endpoints', server.endpoints.join())).toEqual([
    0,
    expect.stringContaining('saved 3 records'),
  ])
  expect((await savedPartitions(again))[0]).toEqual((await savedPartitions(file))[0])
})

test('every truncation, changed byte and missing frame is detected', async () => {
  const check = async (bytes: Buffer) => {
    const file = {
      read: async (length: number, at: number) => bytes.subarray(at, at + length),
      size: async () => bytes.length,
    }
    const reader = new RecordsFileReader(file as never, 'the-file')
    const groupIds = [groupIdOf(4, 0), groupIdOf(4, 1)]
    for await (const _ of reader.partitions(snapshot.subarray(-32), groupIds));
    return reader.checksum
  }
  expect(await check(records)).toEqual(records.subarray(-32))
  for (const [at, byte] of records.entries()) {
    await expect(check(records.subarray(0, at))).rejects.toThrow(
      `the-file: truncated at byte ${at}`,
    )
    const changed = Buffer.from(records).fill(byte ^ 1, at, at + 1)
    await expect(check(changed)).rejects.toMatchObject({ code: 'data-corrupt' })
  }
  const [headerBytes, frameHeaderBytes] = [44, 9]
  for (let start = headerBytes; start < records.length;) {
    const end = start + frameHeaderBytes + records.readUInt32LE(start)
    const rest = Buffer.concat([records.subarray(0, start), records.subarray(end)])
    await expect(check(rest)).rejects.toMatchObject({ code: 'data-corrupt' })
    start = end
  }
})

const withByte = (at: number, byte: number) => Buffer.from(records).fill(byte, at, at + 1)

test.each([
  ['truncated at byte 100', records.subarray(0, 100)],
  ['damaged at byte 44: checksum mismatch', withByte(70, 0xff)],
  ['belongs to another snapshot', withByte(20, ~records.readUInt8(20))],
  ['needs a release of metastore newer', withByte(8, 2)],
  ['not a metastore records file', snapshot],
  ['damaged at byte', Buffer.concat([records, records])],
])('a records file is rejected and nothing is restored: %s', async (problem, bytes) => {
  await using folder = await backupFolder(bytes)
  const failure = [1, expect.stringContaining(`${folder.file}.records: ${problem}`)]
  const flags = ['--data-dir', `${folder.path}/data`]
  expect(await snapshotCommand('restore', folder.file, ...flags)).toEqual(failure)
  expect(await snapshotCommand('status', folder.file)).toEqual(failure)
  expect(await readdir(folder.path)).toEqual(['backup.db', 'backup.db.records'])
})

test('members that are restored with and without records belong to different clusters', async () => {
  await using folder = await backupFolder()
  const urls = { a: 'http://127.0.0.1:1', b: 'http://127.0.0.1:2', c: 'http://127.0.0.1:3' }
  const restore = async (name: keyof typeof urls, order: (keyof typeof urls)[]) => {
    const [, printed] = await snapshotCommand(
      'restore',
      folder.file,
      '--name',
      name,
      '--data-dir',
      `${folder.path}/${name}`,
      '--initial-advertise-peer-urls',
      urls[name],
      '--initial-cluster',
      order.map((each) => `${each}=${urls[each]}`).join(),
    )
    const record = await readFile(`${folder.path}/${name}/${recordFileName}`, 'utf8')
    return { printed, clusterId: JSON.parse(record).clusterId }
  }
  const [a, b] = [await restore('a', ['a', 'b', 'c']), await restore('b', ['c', 'b', 'a'])]
  await rm(`${folder.file}.records`)
  const c = await restore('c', ['a', 'b', 'c'])
  expect(c.printed).toContain('the records of 1 topic are left out')
  expect(c.printed).toMatch(/came back empty.*: orders/)
  expect(a.printed).not.toContain('came back')
  expect(b.clusterId).toBe(a.clusterId)
  expect(c.clusterId).not.toBe(a.clusterId)
})

/** Saves the fixture's snapshot with a first partition of four large appends. */
function saveWith(
  path: string,
  beforePage: (page: number, records: Records) => 'deleted' | undefined,
  save = saveBackup,
) {
  const [full, empty] = [new Records(new MemoryRecordStore()), new Records(new MemoryRecordStore())]
  for (const letter of 'abcd') {
    full.add(encodeRecords([Buffer.alloc(1 << 20, letter)], { producerId: 0n, sequence: 0 }, 5))
  }
  let pages = 0
  return save({
    files,
    path,
    responses: Readable.from([{ blob: snapshot, remainingBytes: 0 }]),
    exportRecords: async (request) =>
      ExportRecordsResponse.create(
        beforePage(pages++, full) === 'deleted'
          ? { topicDeleted: true }
          : await exportPage(request.partition === 0 ? full : empty, request),
      ),
  })
}

const upload = async ({ path, ...source }) =>
  uploadBackup(await openTarget(dirname(path)), basename(path), source, {})

/** Decrypts both files afterwards. */
async function saveEncrypted(options) {
  const keys = await parseBackupKeys(await generateBackupKey(), 'key')
  const decrypt = (file) => openDecrypted(file, keys, 'file')
  await saveBackup({ ...options, encryption: { encrypt: (all) => encrypt(keys, all), decrypt } })
  for (const path of [options.path, `${options.path}.records`]) {
    const read = async (file) => (await decrypt(file)).read(await file.size(), 0)
    await writeFile(path, await readingFile(files, path, read))
  }
}

test.each([
  ['save', saveBackup],
  ['encrypted save', saveEncrypted],
  ['upload', upload],
])('a partition is read again if retention overtakes the %s', async (_, save) => {
  await using folder = await backupFolder()
  await saveWith(
    folder.file,
    (page, partition) => {
      if (page === 2) partition.add(encodeRemoval({ from: 0, to: 3, bytes: 0 }))
    },
    save,
  )
  const [first] = await savedPartitions(folder.file)
  expect([first?.offset, first?.records.map((record) => record[0])]).toEqual([3, ['d']])
})

test('a topic that is deleted during the save is reported and restored empty', async () => {
  await using folder = await backupFolder()
  const saved = await saveWith(folder.file, (page) => (page === 1 ? 'deleted' : undefined))
  expect(saved).toMatchObject({ deletedTopics: ['orders'], records: { records: 0 } })
  const restored = await snapshotCommand('restore', folder.file, '--data-dir', `${folder.path}/d`)
  expect(restored).toEqual([0, expect.stringContaining('restored 0 records')])
})

test('a failed save names the partition and keeps the previous backup', async () => {
  await using folder = await backupFolder()
  const saving = saveWith(folder.file, (page) => {
    if (page === 1) throw new MetastoreError('no-leader')
  })
  await expect(saving).rejects.toThrow('partition 0 of topic orders: etcdserver: no leader')
  expect(await readdir(folder.path)).toEqual(['backup.db', 'backup.db.records'])
  expect(await readFile(`${folder.file}.records`)).toEqual(records)
})

test('scheduled backups prune records with their snapshot, but keep the last complete backup', async () => {
  await using folder = await temporaryFolder('records')
  const clock = new FakeClock()
  const lines: Line[] = []
  const status = StatusResponse.create({ leader: 1n })
  const empty = new Records(new MemoryRecordStore())
  const configuration = { directory: folder.path, everyMs: 1000, keep: 1, includesRecords: true }
  let isOffline = false
  const backups = new ScheduledBackups({
    configuration,
    store: {
      getRaftStatus: () => ({ nodeId: 1n }),
      range: async () => {},
      snapshot: () => Readable.from([{ blob: snapshot, remainingBytes: 0 }]),
    } as never,
    topics: {
      exportRecords: async (request) => {
        if (isOffline) throw new MetastoreError('partition-leaderless')
        return ExportRecordsResponse.create(await exportPage(empty, request))
      },
    },
    clusterStatus: async () =>
      ({ members: [MemberStatus.create({ memberId: 1n, status })] }) as never,
    target: await openTarget(folder.path),
    owner: { directoryId: 1n, isOfCluster: () => true },
    clock: withoutStallTimer(clock),
    logger: recordingLogger(lines),
    dateMs: () => clock.nowMs(),
  })
  const isIdle = () => waitFor('the next check is scheduled', () => clock.timerCount === 1)
  const next = async () => {
    await clock.advance(1000)
    await isIdle()
    const names = (await readdir(folder.path)).filter((name) => name !== 'owners')
    return names.map((name) => name.replace(/.*-0(\d)\.000Z/, '$1'))
  }
  await isIdle()
  expect(await next()).toEqual(['1.db', '1.db.records'])
  isOffline = true
  await next()
  expect(await next()).toEqual(['1.db', '1.db.records', '3.db'])
  expect(backups.isBackupFailing).toBe(true)
  isOffline = false
  expect(await next()).toEqual(['4.db', '4.db.records'])
  expect(backups.isBackupFailing).toBe(false)
  configuration.includesRecords = false
  expect(await next()).toEqual(['5.db'])
  expect(lines.at(-1)?.message).toBe('saved backup')
  await backups.close()
})

test('slow records hold up neither their own base nor the next, and follow later', async () => {
  await using folder = await temporaryFolder('records')
  const clock = new FakeClock()
  const lines: Line[] = []
  const empty = new Records(new MemoryRecordStore())
  let finish: () => void
  const slow = new Promise<void>((resolve) => {
    finish = resolve
  })
  await using served = await serveMember(
    `--data-dir=${folder.path}/data`,
    '--listen-client-urls=http://127.0.0.1:0',
    '--listen-peer-urls=http://127.0.0.1:0',
  )
  let exports = 0
  const backups = new ScheduledBackups({
    configuration: { directory: folder.path, everyMs: 3_600_000, keep: 5, includesRecords: true },
    store: {
      range: async () => {},
      async *snapshot(options) {
        for await (const _ of served.member.store.snapshot(options));
        yield { blob: snapshot, remainingBytes: 0 }
      },
    },
    topics: {
      exportRecords: async (request, { signal }) => {
        exports++
        await abortable(slow, signal)
        return ExportRecordsResponse.create(await exportPage(empty, request))
      },
    },
    archive: {
      clusterId: '1',
      origin: () => ({ timeline: 'a'.repeat(16), writer: 'b'.repeat(16) }),
      beforeManifest: async () => {},
      onBase: () => {},
    },
    target: await openTarget(folder.path),
    owner: { directoryId: 1n, isOfCluster: () => true },
    clock,
    logger: recordingLogger(lines),
    dateMs: () => clock.nowMs(),
  } as never)
  await waitFor('the scheduled export', () => exports === 1)
  await clock.advance(recordsWaitMs)
  const request = new AbortController()
  const taking = backups.takeBase(request.signal)
  await waitFor('the requested export', () => exports === 2)
  await clock.advance(recordsWaitMs)
  const second = (await taking).snapshot
  request.abort()
  finish()
  await waitFor('the records', () => lines.some(({ message }) => message === 'saved topic records'))
  await backups.close()
  const names = (await readdir(folder.path)).filter((name) => name.includes('.db'))
  expect(names).toEqual([expect.stringMatching(/\.db$/), second, `${second}.records`])
})
