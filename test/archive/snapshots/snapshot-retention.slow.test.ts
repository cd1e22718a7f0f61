import { readFile, rm } from 'node:fs/promises'
import { brotliDecompressSync } from 'node:zlib'
import { expect, test } from 'vitest'
import { decodeBase, encodeBase, snapshotName } from '../../../src/archive/format/index.js'
import { SnapshotRetention } from '../../../src/archive/snapshots/index.js'
import { maxStallMs } from '../../../src/archive/snapshots/stall-limit.js'
import { openTarget } from '../../../src/archive/target/index.js'
import { systemFileSystem as files } from '../../../src/base/disk/file-system.js'
import { MetastoreError } from '../../../src/base/errors/errors.js'
import { ScheduledBackups } from '../../../src/extras/backup/scheduled-backups.js'
import { ExportRecordsResponse, MemberStatus, StatusResponse } from '../../../src/wire/index.js'
import { listArchive, putInArchive } from '../../support/archive-files.js'
import { withoutStallTimer } from '../../support/backup-clock.js'
import { FakeClock } from '../../support/fake-clock.js'
import { type Line, recordingLogger } from '../../support/recording-logger.js'
import { StoreFixture } from '../../support/store-fixture.js'
import { temporaryFolder } from '../../support/temporary-folder.js'
import { waitFor } from '../../support/wait-for.js'

const minuteMs = 60_000
const minutesOf = (names) => names.flatMap((name) => /T00-(\d\d)-.*\.db$/.exec(name)?.[1] ?? [])

async function openStore() {
  const fixture = await StoreFixture.create('volatile memory')
  return { store: fixture.store, [Symbol.asyncDispose]: () => fixture.dispose() }
}

/** Like S3, it names an object before it can be verified. `denies` stands for missing permissions. */
async function openBucket(path: string, denies = (_action: string, _name: string) => false) {
  const target = await openTarget(path)
  const [put, remove] = [target.put.bind(target), target.delete.bind(target)]
  const denied = () => Promise.reject(new MetastoreError('backup-denied', 'access denied'))
  return Object.assign(target, {
    put: (name, contents) => (denies('put', name) ? denied() : put(name, contents)),
    delete: (name) => (denies('delete', name) ? denied() : remove(name)),
  })
}

const archiveOf = (overrides = {}) => ({
  clusterId: '1',
  origin: () => ({ timeline: 'a'.repeat(16), writer: 'b'.repeat(16) }),
  beforeManifest: async () => {},
  onBase: () => {},
  ...overrides,
})

async function* damaged(responses) {
  for await (const { blob } of responses)
    yield { blob: blob.length === 32 ? Buffer.alloc(32) : blob }
}

/** A snapshot with one topic, whose partitions are empty. */
async function* topicSnapshot() {
  const path = `${import.meta.dirname}/../../topics/backup/fixtures/format-1.db.br`
  yield { blob: brotliDecompressSync(await readFile(path)) }
}
const topics = { exportRecords: async () => ExportRecordsResponse.create() }

const warningsOf = ({ lines }) => lines.filter(({ level }) => level === 'warn')

/** A one-member cluster that keeps one backup. */
async function startBackups(path: string, directoryId: bigint, snapshot, overrides = {}) {
  const clock = new FakeClock()
  const lines: Line[] = []
  const status = StatusResponse.create({ leader: 1n })
  const { startMs = 0, configuration, ...options } = overrides
  const backups = new ScheduledBackups({
    configuration: { everyMs: minuteMs, keep: 1, includesRecords: false, ...configuration },
    store: { getRaftStatus: () => ({ nodeId: 1n }), range: async () => {}, snapshot },
    target: await openTarget(path),
    owner: { directoryId, isOfCluster: (id) => id === directoryId },
    clusterStatus: async () => ({ members: [MemberStatus.create({ memberId: 1n, status })] }),
    clock: withoutStallTimer(clock),
    logger: recordingLogger(lines),
    dateMs: () => startMs + clock.nowMs(),
    ...options,
  })
  const idle = () => waitFor('the next check is scheduled', () => clock.timerCount === 1)
  const next = () => clock.advance(2 * minuteMs - 1).then(idle)
  return { backups, clock, lines, idle, next, [Symbol.asyncDispose]: () => backups.close() }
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
  expect(minutesOf(await listArchive(folder.path))).toEqual(['20'])
})

test('a clock that steps back is no gap in the backups, but their deletion afterwards is', async () => {
  await using folder = await temporaryFolder('bucket')
  await using server = await openStore()
  let nowMs = 30 * minuteMs
  let gaps = 0
  const options = { dateMs: () => nowMs, onGap: () => gaps++ }
  await using member = await startBackups(folder.path, 1n, () => server.store.snapshot(), options)
  await member.idle()
  nowMs = 10 * minuteMs
  await member.next()
  expect([gaps, minutesOf(await listArchive(folder.path))]).toEqual([0, ['10', '30']])
  for (const minute of [10, 30]) await rm(`${folder.path}/${snapshotName(minute * minuteMs)}`)
  await member.next()
  expect(gaps).toBe(1)
})

test('clusters that share a target keep their own backups, even with the same timestamp', async () => {
  await using folder = await temporaryFolder('bucket')
  await using server = await openStore()
  const snapshot = () => server.store.snapshot()
  const snapshots = async () => minutesOf(await listArchive(folder.path))
  await using first = await startBackups(folder.path, 1n, snapshot)
  await using second = await startBackups(folder.path, 2n, snapshot)
  await Promise.all([first.idle(), second.idle()])
  expect(await snapshots()).toEqual(['00', '00'])
  await first.next()
  await first.next()
  expect(await snapshots()).toEqual(['00', expect.not.stringMatching('00')])
})

test.each([
  ['directory', openTarget],
  ['bucket', openBucket],
])('failed and abandoned attempts leave nothing in a %s', async (_, open) => {
  await using folder = await temporaryFolder('bucket')
  await using server = await openStore()
  const abandoned = snapshotName(0)
  const target = await open(folder.path)
  await target.put(`owners/${abandoned}.1.part`, Buffer.of())
  await target.put(`owners/${abandoned}.1.5678.part`, Buffer.of())
  for (const suffix of ['', '.1234.part', '.records', '.records.1234.part']) {
    await target.put(`${abandoned}${suffix}`, Buffer.from('unverified'))
  }
  let isDamaged = true
  const snapshot = () => (isDamaged ? damaged(server.store.snapshot()) : server.store.snapshot())
  await using member = await startBackups(folder.path, 1n, snapshot, { target })
  await member.idle()
  expect(member.backups).toMatchObject({ isBackupFailing: true, lastBackupMs: undefined })
  expect(await listArchive(folder.path)).toEqual(['owners'])
  expect(await listArchive(folder.path, 'owners')).toEqual([])
  isDamaged = false
  await member.next()
  expect(minutesOf(await listArchive(folder.path))).toEqual(['01'])
  expect(await listArchive(folder.path, 'owners')).toEqual([expect.stringMatching(/\.db\.1$/)])
})

test("a member whose clock is far ahead leaves another's upload alone for an hour", async () => {
  await using folder = await temporaryFolder('bucket')
  const target = await openTarget(folder.path)
  const name = snapshotName(0)
  for (const key of [`owners/${name}.2.part`, name]) await target.put(key, Buffer.of())
  let nowMs = 0
  const retention = new SnapshotRetention({
    target,
    owner: { directoryId: 1n, isOfCluster: () => true },
    configuration: { everyMs: minuteMs, keep: 1 },
    clock: { nowMs: () => nowMs },
    dateMs: () => Date.UTC(2040, 0),
    signal: new AbortController().signal,
  })
  for (nowMs of [0, 59 * minuteMs, 60 * minuteMs]) {
    await retention.beforeAttempt()
    expect((await listArchive(folder.path)).includes(name)).toBe(nowMs < 60 * minuteMs)
  }
})

test('a target that hangs holds neither the snapshot nor the shutdown', async () => {
  await using folder = await temporaryFolder('bucket')
  const clock = new FakeClock()
  let state = 'new'
  async function* snapshot() {
    try {
      state = 'open'
      yield { blob: Buffer.alloc(1 << 20), remainingBytes: 1 }
    } finally {
      state = 'closed'
    }
  }
  const file = { write: () => new Promise(() => {}), close: async () => {} }
  const open = async (path, mode) =>
    path.endsWith('.part') && !/owners|encryption/.test(path) ? file : files.open(path, mode)
  const overrides = { target: await openTarget(folder.path, { files: { ...files, open } }), clock }
  const { backups } = await startBackups(folder.path, 1n, snapshot, overrides)
  await waitFor('the snapshot is open', () => state === 'open')
  await clock.advance(maxStallMs)
  expect(state).toBe('closed')
  await Promise.all([backups.close(), clock.advance(5000)])
})

test('a base outlives --backup-keep', async () => {
  await using folder = await temporaryFolder('bucket')
  await using server = await openStore()
  const { header } = await server.store.put({ key: Buffer.from('k'), value: Buffer.from('v') })
  const bases = []
  const archive = archiveOf({ onBase: (base) => bases.push(base) })
  const snapshotOf = (source) => (options) => source.store.snapshot(options)
  const writer = await startBackups(folder.path, 1n, snapshotOf(server), { archive })
  await writer.idle()
  const base = await writer.backups.takeBase()
  await writer.backups.close()
  expect(bases.map(({ snapshot }) => snapshot)).toEqual([expect.any(String), base.snapshot])
  const { key } = encodeBase(base, Buffer.of())
  const target = await openTarget(folder.path)
  expect(decodeBase(key, await target.get(key))).toEqual(base)
  const file = await target.get(base.snapshot)
  expect(base).toMatchObject({
    position: { revision: header.revision },
    sizeBytes: file.length,
    sha256: file.subarray(-32).toString('hex'),
    hashes: [
      { kind: 'keys', hash: (await server.store.hashKv({})).hash },
      { kind: 'all', hash: (await server.store.hash()).hash },
    ],
  })

  await putInArchive(folder.path, `${base.snapshot}.records`, 'records')
  await using empty = await openStore()
  const later = { startMs: 2 * minuteMs }
  await using successor = await startBackups(folder.path, 1n, snapshotOf(empty), later)
  await successor.idle()
  await successor.next()
  const names = await listArchive(folder.path)
  expect(minutesOf(names)).toEqual(['00', '00', '03'])
  expect(names).toContain(`${base.snapshot}.records`)
})

test("archives that share a directory leave each other's unfinished bases alone", async () => {
  await using folder = await temporaryFolder('bucket')
  await using server = await openStore()
  // Neither writer reserves this name, which would make the file its own.
  const part = `${snapshotName(1)}.1234.part`
  await putInArchive(folder.path, part, 'being written')
  const names = new Set()
  const start = (digit: string) => {
    const archive = {
      clusterId: digit,
      origin: () => ({ timeline: digit.repeat(16), writer: digit.repeat(16) }),
      beforeManifest: async () => {},
      onBase: ({ snapshot }) => names.add(snapshot),
    }
    const snapshot = (options) => server.store.snapshot(options)
    return startBackups(folder.path, BigInt(digit), snapshot, { archive })
  }
  const [one, other] = await Promise.all([start('1'), start('2')])
  await using first = one
  await using second = other
  await Promise.all([first.idle(), second.idle()])
  expect(await listArchive(folder.path)).toEqual([
    'continuous',
    ...[part, ...names].sort(),
    'owners',
  ])
  expect(names.size).toBe(2)
})

test('backups without an owner are kept and reported once, and do not delay the first backup', async () => {
  await using folder = await temporaryFolder('bucket')
  await using server = await openStore()
  const unowned = [snapshotName(1), `${snapshotName(1)}.records`, `${snapshotName(2)}.1234.part`]
  for (const name of unowned) await putInArchive(folder.path, name, 'of 0.4.0')
  const snapshot = () => server.store.snapshot()
  await using member = await startBackups(folder.path, 1n, snapshot, { startMs: 10 })
  await member.idle()
  expect(member.backups.lastBackupMs).toBe(10)
  await member.next()
  await member.next()
  expect(await listArchive(folder.path)).toEqual([
    ...unowned,
    expect.stringMatching(/db$/),
    'owners',
  ])
  expect(warningsOf(member)).toMatchObject([
    { message: expect.stringContaining('without a recorded owner'), fields: { count: 2 } },
  ])
})

test('a base of 0.4.0 has no marker, but counts for the schedule', async () => {
  await using folder = await temporaryFolder('bucket')
  await using server = await openStore()
  const snapshot = (options) => server.store.snapshot(options)
  for (const startMs of [5, 10]) {
    const options = { archive: archiveOf(), startMs }
    await using writer = await startBackups(folder.path, 1n, snapshot, options)
    await writer.idle()
    expect([writer.backups.lastBackupMs, warningsOf(writer)]).toEqual([5, []])
    await rm(`${folder.path}/owners`, { recursive: true, force: true })
  }
})

test('snapshots whose manifest failed neither pile up nor displace earlier backups', async () => {
  await using folder = await temporaryFolder('bucket')
  await using server = await openStore()
  const snapshot = (options) => server.store.snapshot(options)
  const configuration = { keep: 2 }
  const plain = await startBackups(folder.path, 1n, snapshot, { configuration })
  await plain.idle()
  await plain.backups.close()
  let isDenied = true
  const target = await openBucket(folder.path, (_, name) => isDenied && name.endsWith('.base'))
  const options = { configuration, target, archive: archiveOf(), startMs: 10 * minuteMs }
  await using writer = await startBackups(folder.path, 1n, snapshot, options)
  await writer.idle()
  for (let left = 3; left > 0; left--) await expect(writer.backups.takeBase()).rejects.toThrow()
  expect(minutesOf(await listArchive(folder.path))).toEqual(['00', '10', '10'])
  isDenied = false
  await writer.next()
  expect(minutesOf(await listArchive(folder.path))).toEqual(['00', '11'])
})

test('a missing delete permission is a warning, and retention catches up once it is granted', async () => {
  await using folder = await temporaryFolder('bucket')
  await using server = await openStore()
  let isDenied = true
  const target = await openBucket(folder.path, (action) => isDenied && action === 'delete')
  await using member = await startBackups(folder.path, 1n, () => server.store.snapshot(), {
    target,
  })
  await member.idle()
  await member.next()
  expect(minutesOf(await listArchive(folder.path))).toHaveLength(2)
  expect(member.backups.isBackupFailing).toBe(false)
  expect(member.lines.map(({ level }) => level)).toEqual(['info', 'warn', 'info', 'warn'])
  isDenied = false
  await member.next()
  expect(minutesOf(await listArchive(folder.path))).toHaveLength(1)
  expect(await listArchive(folder.path, 'owners')).toHaveLength(1)
})

test('attempts slow down while their files cannot be deleted', async () => {
  await using folder = await temporaryFolder('bucket')
  await using server = await openStore()
  let isDenied = true
  const target = await openBucket(folder.path, (action) => isDenied && action === 'delete')
  const snapshot = () => (isDenied ? damaged(server.store.snapshot()) : server.store.snapshot())
  const configuration = { everyMs: 600 * minuteMs }
  await using member = await startBackups(folder.path, 1n, snapshot, { target, configuration })
  await member.idle()
  for (let left = 12; left > 0; left--) await member.clock.advance(minuteMs).then(member.idle)
  expect(minutesOf(await listArchive(folder.path))).toEqual(['00', '01', '02', '03', '05', '09'])
  isDenied = false
  await member.clock.advance(minuteMs).then(member.idle)
  expect(minutesOf(await listArchive(folder.path))).toEqual(['13'])
})

test('in a directory, a snapshot gets its name after its records', async () => {
  await using folder = await temporaryFolder('bucket')
  const named: string[] = []
  const rename = (from, to) => files.rename(from, to).then(() => void named.push(to))
  const target = await openTarget(folder.path, { files: { ...files, rename } })
  const options = { target, topics, configuration: { includesRecords: true } }
  await using member = await startBackups(folder.path, 1n, topicSnapshot, options)
  await member.idle()
  const suffixes = named.flatMap((path) => /\.db(.*)/.exec(path)?.[1] ?? [])
  expect(suffixes).toEqual(['.1.part', '.records', '', '.1'])
})

test('a backup whose records fail stays reported, and does not replace a complete one', async () => {
  await using folder = await temporaryFolder('bucket')
  const failing = { ...topics }
  let nowMs = 0
  const options = { topics: failing, dateMs: () => nowMs, configuration: { includesRecords: true } }
  await using member = await startBackups(folder.path, 1n, topicSnapshot, options)
  await member.idle()
  const complete = await listArchive(folder.path)
  failing.exportRecords = () => Promise.reject(new MetastoreError('permission-denied'))
  nowMs = 10 * minuteMs
  await member.next()
  // No backup is due at this check.
  await member.next()
  expect(member.backups.isBackupFailing).toBe(true)
  expect(await listArchive(folder.path)).toEqual(expect.arrayContaining(complete))
})

test('a snapshot that a stale listing omits keeps its records and its marker', async () => {
  await using folder = await temporaryFolder('bucket')
  const target = await openTarget(folder.path)
  const options = { target, topics, configuration: { keep: 5, includesRecords: true } }
  await using member = await startBackups(folder.path, 1n, topicSnapshot, options)
  await member.idle()
  const before = await listArchive(folder.path)
  const list = target.list.bind(target)
  target.list = async (...given) =>
    (await list(...given)).filter((name) => name !== snapshotName(0))
  await member.next()
  const after = await listArchive(folder.path)
  expect(minutesOf(after)).toHaveLength(2)
  expect(after).toEqual(expect.arrayContaining(before))
})
