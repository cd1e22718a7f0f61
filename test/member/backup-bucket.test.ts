import { readdir, readFile, writeFile } from 'node:fs/promises'
import { expect, test } from 'vitest'
import { WorkCounts } from '../../src/api/http/index.js'
import { decodeBase, encodeBase, snapshotName } from '../../src/archive/format/index.js'
import { openTarget } from '../../src/archive/target/index.js'
import { systemFileSystem as files } from '../../src/base/disk/file-system.js'
import { ScheduledBackups } from '../../src/member/backup/scheduled-backups.js'
import { maxStallMs } from '../../src/member/backup/stall-limit.js'
import { MemberStatus, StatusResponse } from '../../src/wire/index.js'
import { withoutStallTimer } from '../support/backup-clock.js'
import { FakeClock } from '../support/fake-clock.js'
import { type Line, recordingLogger } from '../support/recording-logger.js'
import { StoreFixture } from '../support/store-fixture.js'
import { temporaryFolder } from '../support/temporary-folder.js'
import { waitFor } from '../support/wait-for.js'

const minuteMs = 60_000
const minutesOf = (names) => names.flatMap((name) => /T00-(\d\d)-.*\.db$/.exec(name)?.[1] ?? [])

async function openStore() {
  const fixture = await StoreFixture.create('volatile memory')
  return { store: fixture.store, [Symbol.asyncDispose]: () => fixture.dispose() }
}

/** A one-member cluster that keeps one backup. A directory target stands in for the bucket. */
async function startBackups(path: string, directoryId: bigint, snapshot, overrides = {}) {
  const clock = new FakeClock()
  const lines: Line[] = []
  const work = new WorkCounts()
  const status = StatusResponse.create({ leader: 1n })
  const { directory = 's3://bucket', startMs = 0, ...options } = overrides
  const backups = new ScheduledBackups({
    configuration: { directory, everyMs: minuteMs, keep: 1, includesRecords: false },
    store: { getRaftStatus: () => ({ nodeId: 1n }), range: async () => {}, snapshot },
    target: await openTarget(path),
    owner: { directoryId, isOfCluster: (id) => id === directoryId },
    clusterStatus: async () => ({ members: [MemberStatus.create({ memberId: 1n, status })] }),
    files,
    clock: withoutStallTimer(clock),
    work,
    logger: recordingLogger(lines),
    dateMs: () => startMs + clock.nowMs(),
    ...options,
  })
  const idle = () => waitFor('the next check is scheduled', () => clock.timerCount === 1)
  const next = () => clock.advance(2 * minuteMs - 1).then(idle)
  return { backups, work, lines, idle, next, [Symbol.asyncDispose]: () => backups.close() }
}

test('a replacement applies retention to the backups of a removed member', async () => {
  await using folder = await temporaryFolder('bucket')
  await using server = await openStore()
  for (const directoryId of [1n, 2n]) {
    const isOfCluster = (id) => id === directoryId || id === 9n
    const owner = { directoryId, bootstrap: { directoryId: 9n }, isOfCluster }
    const options = { owner, startMs: Number(directoryId) * 10 * minuteMs }
    await using member = await startBackups(folder.path, 0n, () => server.store.snapshot(), options)
    await member.idle()
  }
  expect(minutesOf(await readdir(folder.path))).toEqual(['20'])
})

test('clusters that share a bucket keep their own backups, even with the same timestamp', async () => {
  await using folder = await temporaryFolder('bucket')
  await using server = await openStore()
  const snapshot = () => server.store.snapshot()
  const snapshots = async () => minutesOf(await readdir(folder.path))
  await using first = await startBackups(folder.path, 1n, snapshot)
  await using second = await startBackups(folder.path, 2n, snapshot)
  await Promise.all([first.idle(), second.idle()])
  expect(await snapshots()).toEqual(['00', '00'])
  await first.next()
  await first.next()
  expect(await snapshots()).toEqual(['00', expect.not.stringMatching('00')])
})

test('an upload that fails verification or was abandoned is not a backup', async () => {
  await using folder = await temporaryFolder('bucket')
  await using server = await openStore()
  const abandoned = 'metastore-1970-01-01T00-00-00.000Z.db'
  const target = await openTarget(folder.path)
  await target.put(`owners/${abandoned}.1.part`, Buffer.of())
  await target.put(abandoned, Buffer.from('unverified'))
  let isDamaged = true
  async function* snapshot() {
    for await (const { blob } of server.store.snapshot()) {
      yield { blob: isDamaged && blob.length === 32 ? Buffer.alloc(32) : blob }
    }
  }
  await using member = await startBackups(folder.path, 1n, snapshot)
  await member.idle()
  expect(member.work).toMatchObject({ isBackupFailing: true, lastBackupMs: undefined })
  expect(await readdir(folder.path)).toEqual([abandoned, 'owners'])
  isDamaged = false
  await member.next()
  expect(minutesOf(await readdir(folder.path))).toEqual(['01'])
  expect(await readdir(`${folder.path}/owners`)).toEqual([expect.stringMatching(/\.db\.1$/)])
})

test('a target that hangs holds neither the snapshot nor the shutdown', async () => {
  await using folder = await temporaryFolder('bucket')
  const clock = new FakeClock()
  let state = 'new'
  async function* snapshot() {
    try {
      state = 'open'
      yield { blob: Buffer.of(1), remainingBytes: 1 }
    } finally {
      state = 'closed'
    }
  }
  const file = { write: () => new Promise(() => {}), close: async () => {} }
  const hung = { ...files, open: async () => file }
  const overrides = { directory: folder.path, files: hung, clock }
  const { backups } = await startBackups(folder.path, 1n, snapshot, overrides)
  await waitFor('the snapshot is open', () => state === 'open')
  await clock.advance(maxStallMs)
  expect(state).toBe('closed')
  await Promise.all([backups.close(), clock.advance(5000)])
})

test.each(['directory', 'bucket'])('a base in a %s outlives --backup-keep', async (kind) => {
  await using folder = await temporaryFolder('bucket')
  await using server = await openStore()
  const { header } = await server.store.put({ key: Buffer.from('k'), value: Buffer.from('v') })
  const directory = kind === 'directory' ? folder.path : undefined
  const origin = { timeline: 'a'.repeat(16), writer: 'b'.repeat(16) }
  const bases = []
  const archive = {
    clusterId: '1',
    origin: () => origin,
    beforeManifest: async () => {},
    onBase: (base) => bases.push(base),
  }
  const snapshotOf = (source) => (options) => source.store.snapshot(options)
  const writer = await startBackups(folder.path, 1n, snapshotOf(server), { directory, archive })
  await writer.idle()
  const base = await writer.backups.takeBase()
  await writer.backups.close()
  expect(bases.map(({ snapshot }) => snapshot)).toEqual([expect.any(String), base.snapshot])
  const { key } = encodeBase(base, Buffer.of())
  expect(decodeBase(key, await readFile(`${folder.path}/${key}`))).toEqual(base)
  const file = await readFile(`${folder.path}/${base.snapshot}`)
  expect(base).toMatchObject({
    position: { revision: header.revision },
    sizeBytes: file.length,
    sha256: file.subarray(-32).toString('hex'),
    hashes: [
      { kind: 'keys', hash: (await server.store.hashKv({})).hash },
      { kind: 'all', hash: (await server.store.hash()).hash },
    ],
  })

  await writeFile(`${folder.path}/${base.snapshot}.records`, 'records')
  await using empty = await openStore()
  const later = { directory, startMs: 2 * minuteMs }
  await using successor = await startBackups(folder.path, 1n, snapshotOf(empty), later)
  await successor.idle()
  await successor.next()
  const names = await readdir(folder.path)
  expect(minutesOf(names)).toEqual(['00', '00', '03'])
  expect(names).toContain(`${base.snapshot}.records`)
})

test("archives that share a directory leave each other's unfinished bases alone", async () => {
  await using folder = await temporaryFolder('bucket')
  await using server = await openStore()
  const part = 'metastore-1970-01-01T00-00-00.000Z.db.1234.part'
  await writeFile(`${folder.path}/${part}`, 'being written')
  const names = new Set()
  const start = (digit: string) => {
    const archive = {
      clusterId: digit,
      origin: () => ({ timeline: digit.repeat(16), writer: digit.repeat(16) }),
      beforeManifest: async () => {},
      onBase: ({ snapshot }) => names.add(snapshot),
    }
    const snapshot = (options) => server.store.snapshot(options)
    return startBackups(folder.path, 1n, snapshot, { directory: folder.path, archive })
  }
  const [one, other] = await Promise.all([start('1'), start('2')])
  await using first = one
  await using second = other
  await Promise.all([first.idle(), second.idle()])
  expect(await readdir(folder.path)).toEqual(['continuous', part, ...[...names].sort()])
  expect(names.size).toBe(2)
})

test('an archive in a directory removes only the plain snapshots that it wrote', async () => {
  await using folder = await temporaryFolder('bucket')
  await using server = await openStore()
  await using other = await openStore()
  await other.store.put({ key: Buffer.from('k'), value: Buffer.from('v') })
  const directory = folder.path
  await using plain = await startBackups(directory, 2n, () => other.store.snapshot(), { directory })
  await plain.idle()
  for (const name of [snapshotName(1), snapshotName(2), `${snapshotName(3)}.records`]) {
    await writeFile(`${directory}/${name}`, 'foreign')
  }
  const foreign = await readdir(directory)
  await writeFile(`${directory}/${snapshotName(4)}.1234.part`, 'left by a crash')

  const archive = {
    clusterId: '1',
    origin: () => ({ timeline: 'a'.repeat(16), writer: 'b'.repeat(16) }),
    beforeManifest: () => Promise.reject(new Error('no manifest')),
  }
  const snapshot = (options) => server.store.snapshot(options)
  const overrides = { directory, archive, startMs: 120 * minuteMs }
  await using writer = await startBackups(directory, 1n, snapshot, overrides)
  await writer.idle()
  await writer.next()
  expect(await readdir(directory)).toEqual([...foreign, expect.stringMatching(/T02-01-.*\.db$/)])
})
