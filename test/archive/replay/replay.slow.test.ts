import { expect, test, vi } from 'vitest'
import { applyRetention, type Point, readCatalogue } from '../../../src/archive/format/index.js'
import {
  describeUncertainty,
  lastMomentOf,
  replayArchive,
  verifyArchive,
} from '../../../src/archive/replay/index.js'
import { SpillingEngine } from '../../../src/archive/replay/spilling-engine.js'
import { openTarget } from '../../../src/archive/target/index.js'
import { MetastoreError } from '../../../src/base/errors/errors.js'
import { MemoryEngine } from '../../../src/store/engine/index.js'
import {
  ChangeAuth,
  ClockGlitch,
  Command,
  CommandHeader,
  PutRequest,
  RangeRequest,
  SetQuota,
} from '../../../src/wire/index.js'
import { SimulatedDisk } from '../../sim/simulated-disk.js'
import { operation } from '../../store/mvcc/state-harness.js'
import { everything, rollback } from '../../store/mvcc/writes/rollback-commands.js'
import { seededRandom } from '../../support/seeded-random.js'
import { ArchivedState, at, noPause } from '../archived-state.js'

const put = (timeMs: number, key = 'k', value = `${timeMs}`, lease = 0n) =>
  at(timeMs, operation.put(key, value, lease))
const withHeader = (command: Command, header) => ({
  ...command,
  header: CommandHeader.create(header),
})
const noChange = (timeMs: number) => at(timeMs, operation.deleteRange('absent', ''))

const instantClock = {
  now: () => 0,
  schedule: (_, run) => ({ cancel: () => {}, done: queueMicrotask(run) }),
}

async function setUp() {
  const files = new SimulatedDisk(instantClock, seededRandom(1))
  const target = await openTarget('/archive', { files })
  const cluster = await ArchivedState.open(target)
  const replay = (point?: Point) =>
    replayArchive({
      target,
      point,
      workspace: { engine: new MemoryEngine() },
    })
  const replayTo = (timeMs: number) => replay({ kind: 'time', timeMs })
  return { target, cluster, replay, replayTo }
}

test('commands have the outcomes that they had in the cluster, also where a snapshot lacks the cause', async () => {
  const { cluster, replay } = await setUp()
  const setQuota = Command.create({ setQuota: SetQuota.create({ bytes: 3000 }) })
  const expiry = (id: bigint, grantIndex: number) =>
    at(20, withHeader(operation.revoke(id), { expiredGrant: { grantIndex } }))
  await cluster.apply(put(1), operation.grant(1n), operation.grant(2n), setQuota)
  await cluster.apply(put(2, 'a', '', 1n), put(3, 'b', '', 2n), put(4), operation.compact(4))
  await cluster.apply(put(5, 'large', 'x'.repeat(3000)))
  await cluster.base()
  await cluster.segment(put(6, 'rejected by the alarm'), expiry(1n, 0), expiry(2n, 3))
  await cluster.segment(
    put(21, 'fits'),
    put(22, 'too large', 'x'.repeat(3000)),
    operation.compact(6),
  )
  await cluster.apply(at(23, rollback(everything, 5)), put(24, '__metastore/x'))
  await cluster.apply(at(25, rollback(everything, 6), { reason: 'undo' }))
  cluster.hashes.push(await cluster.hashAll())
  await cluster.segment()
  const { state, revision, timeMs, checkedHashes } = await replay()
  expect(state.leases.ids()).toEqual([1n])
  expect([revision, timeMs, checkedHashes]).toEqual([8, 25, 3])
  expect(state.revisionInfo(8)).toMatchObject({ author: 'ann', reason: 'undo' })
  expect(state.quota).toEqual(cluster.state.quota)
  expect(state.canSweep).toBe(false)
})

test('rows stay in memory until they outgrow it, and then move to disk', async () => {
  const { target, cluster } = await setUp()
  const replayKind = async () => {
    cluster.hashes.push(await cluster.hashAll())
    await cluster.segment()
    const disk = new MemoryEngine()
    const workspace = { engine: new SpillingEngine(disk, 150_000) }
    const { state } = await replayArchive({ target, workspace })
    expect(await state.hashAll(noPause)).toEqual(await cluster.state.hashAll(noPause))
    return disk.sizes().totalBytes > 0 ? 'disk' : 'memory'
  }
  await cluster.base()
  await cluster.apply(put(1, 'old'))
  for (let revision = 3; revision < 20; revision++) {
    await cluster.apply(put(revision, 'k', 'x'.repeat(30_000)), operation.compact(revision))
  }
  expect(await replayKind()).toBe('memory')
  await cluster.segment(put(20, 'large', 'x'.repeat(150_000)))
  await cluster.apply(put(21), operation.compact(21))
  expect(await replayKind()).toBe('disk')
})

test('a revision is the state right after its entry, and the latest state includes what follows', async () => {
  const { cluster, replay } = await setUp()
  await cluster.base()
  await cluster.segment(put(1), operation.grant(1n), put(2), operation.grant(2n))
  const leasesAt = async (point?: Point) => (await replay(point)).state.leases.ids()
  expect(await leasesAt({ kind: 'revision', revision: 2 })).toEqual([])
  expect(await leasesAt({ kind: 'revision', revision: 3 })).toEqual([1n])
  expect(await leasesAt()).toEqual([1n, 2n])
})

test('a time resolves as in the cluster, although stamps are out of order and history is compacted', async () => {
  const { cluster, replayTo } = await setUp()
  await cluster.base()
  await cluster.segment(put(10), noChange(30))
  await cluster.segment(put(20), put(50, 'other'))
  await cluster.segment(put(40), operation.grant(1n))
  await cluster.apply(put(60))
  const times = [5, 10, 19, 20, 35, 45, 50, 59, 60]
  const expected: unknown[] = []
  for (const timeMs of times) {
    const revision = cluster.state.revisionTimes.revisionAt(timeMs) as number
    expected.push([revision, (await cluster.state.hashKeyValues(revision, noPause)).hash])
  }
  await cluster.segment(operation.compact(6))
  for (const [place, timeMs] of times.entries()) {
    const { state, revision } = await replayTo(timeMs)
    expect([revision, (await state.hashKeyValues(0, noPause)).hash]).toEqual(expected[place])
  }
  const other = RangeRequest.create({ key: Buffer.from('other') })
  expect((await (await replayTo(45)).state.range(other)).count).toBe(0)
  // The grant may have come after this time.
  expect((await replayTo(59)).state.leases.size).toBe(0)
})

const addRole = (name: string) =>
  Command.create({ changeAuth: ChangeAuth.create({ roleAdd: { name } }) })

test('roles and leases are as they were at a time, even if a later snapshot has its revision', async () => {
  const { target, cluster, replayTo } = await setUp()
  await cluster.base()
  await cluster.segment(put(10), at(20, addRole('a')))
  await cluster.segment(at(30, operation.grant(1n)), at(40, addRole('b')))
  await cluster.base()
  await cluster.segment(at(1500, operation.grant(2n)), put(2000))
  const found = []
  for (const timeMs of [15, 20, 35, 45, 1999]) {
    const replayed = await replayTo(timeMs)
    expect(await describeUncertainty(target, replayed)).toEqual([])
    const contents = replayed.state.capture(noPause)
    found.push([contents.auth.roles.length, replayed.state.leases.size])
    contents.close()
  }
  expect(found).toEqual([
    [0, 0],
    [1, 0],
    [1, 1],
    [2, 1],
    [2, 2],
  ])
})

test('changes that have no time, or follow the chosen revision, are reported', async () => {
  const { target, cluster, replay, replayTo } = await setUp()
  await cluster.base()
  await cluster.segment(put(10), addRole('a'))
  await cluster.segment(operation.grant(1n), addRole('b'), put(30), put(40), addRole('c'))
  expect(await describeUncertainty(target, await replayTo(20))).toEqual([
    expect.stringMatching(/followed revision 2 \(2 in all\).*authentication is off/),
    expect.stringContaining('left out leases'),
  ])
  expect(await describeUncertainty(target, await replayTo(35))).toEqual([])
  expect(
    await describeUncertainty(target, await replay({ kind: 'revision', revision: 4 })),
  ).toEqual([expect.stringContaining('(1 in all): to include them, restore to a time')])
})

test('an unreadable object fails only the replays that need it, and not as corruption', async () => {
  const { target, cluster, replay } = await setUp()
  await cluster.base()
  await cluster.segment(put(1))
  const segment = await cluster.segment(put(2))
  const denied = [await cluster.base()]
  const requireAccess = (name: string) => {
    if (denied.some((each) => name.endsWith(each)))
      throw new MetastoreError('backup-denied', `cannot read ${name}`)
  }
  for (const method of ['get', 'size'] as const) {
    const read = target[method].bind(target)
    target[method] = async (name, options) => {
      requireAccess(name)
      return read(name, options)
    }
  }
  const stream = target.stream.bind(target)
  target.stream = async function* (name: string, options) {
    requireAccess(name)
    yield* stream(name, options)
  }
  expect((await replay()).revision).toBe(3)
  denied.push(segment)
  await expect(replay()).rejects.toMatchObject({
    code: 'backup-denied',
    message: expect.stringContaining('the last point that can be restored is revision 2'),
  })
  expect((await replay({ kind: 'revision', revision: 2 })).revision).toBe(2)
  denied.push('.base')
  await expect(replay()).rejects.toMatchObject({ code: 'backup-denied' })
})

test('a time during a clock glitch is rejected, and a later one is not cut short by it', async () => {
  const { cluster, replayTo } = await setUp()
  await cluster.base()
  const glitch = ClockGlitch.create({ firstRevision: 3, afterMs: 10 })
  await cluster.segment(put(10), put(9000), at(30, put(30), { glitch }), put(40), put(50))
  await expect(replayTo(20)).rejects.toThrow('such as 2 (the last before the jump)')
  expect((await replayTo(45)).revision).toBe(5)
})

test('a result that differs from the recorded one is an error', async () => {
  const { cluster, replay } = await setUp()
  await cluster.base()
  await cluster.segment(put(1))
  await cluster.apply(put(2))
  cluster.hashes.push({ ...(await cluster.hashAll()), hash: 7 })
  await cluster.segment()
  await expect(replay()).rejects.toThrow(/the cluster recorded 7; the last point .* is revision 1$/)

  const second = await setUp()
  await second.cluster.base()
  await second.cluster.segment(put(1))
  await second.cluster.apply(noChange(2))
  Object.defineProperty(second.cluster, 'position', {
    value: { ...second.cluster.position, revision: 3 },
  })
  await second.cluster.segment()
  await expect(second.replay()).rejects.toThrow(
    /the cluster had revision 3; the last point .* is revision 2$/,
  )
})

test('an older snapshot stands in for a damaged one', async () => {
  const { target, cluster, replay } = await setUp()
  const older = await cluster.base()
  await cluster.segment(put(1))
  const newer = await cluster.base()
  await cluster.segment(put(2))
  const damage = async (name: string) =>
    target.put(name, (await target.get(name)).fill(1, 9000, 9001))
  await damage(newer)
  expect(await replay()).toMatchObject({
    revision: 3,
    damagedBases: [expect.stringContaining(newer)],
  })
  await damage(older)
  await expect(replay()).rejects.toThrow('no earlier point can be restored')
})

/** Makes objects unreachable for as long as they are in the returned set. */
function outageOf(target, ...names: string[]): Set<string> {
  const failing = new Set(names)
  const stream = target.stream.bind(target)
  target.stream = async function* (name: string, options) {
    if (failing.has(name)) throw new MetastoreError('backup-unreachable', `cannot read ${name}`)
    yield* stream(name, options)
  }
  return failing
}

const unreachable = { code: 'backup-unreachable' }

test('an older snapshot stands in for an unreachable one, or else the error stays temporary', async () => {
  const { target, cluster, replay } = await setUp()
  const older = await cluster.base()
  await cluster.segment(put(1))
  const between = await cluster.segment(put(2))
  const newer = await cluster.base()
  await cluster.segment(put(3))
  const failing = outageOf(target, newer)
  const { state, damagedBases } = await replay()
  expect(await state.hashAll(noPause)).toEqual(await cluster.state.hashAll(noPause))
  expect(damagedBases).toEqual([expect.stringContaining(newer)])
  await target.put(between, Buffer.from('damaged'))
  await expect(replay()).rejects.toMatchObject(unreachable)
  failing.add(older)
  await expect(replay()).rejects.toMatchObject(unreachable)
  failing.clear()
  expect(await replay()).toMatchObject({ revision: 4, damagedBases: [] })
})

test('an unreachable snapshot is not replaced by one that gives other roles', async () => {
  const { target, cluster, replay, replayTo } = await setUp()
  const older = await cluster.base()
  await cluster.segment(put(1), addRole('without a time'))
  const newer = await cluster.base()
  await cluster.segment(put(2000))
  const failing = outageOf(target, older)
  await expect(replay({ kind: 'revision', revision: 2 })).rejects.toMatchObject(unreachable)
  failing.add(newer).delete(older)
  await expect(replayTo(1500)).rejects.toMatchObject(unreachable)
})

test('a denied snapshot is not replaced by one that gives other roles', async () => {
  const { target, cluster, replay } = await setUp()
  const older = await cluster.base()
  await cluster.segment(put(1), addRole('without a time'))
  await cluster.base()
  const stream = target.stream.bind(target)
  target.stream = async function* (name: string, options) {
    if (name === older) throw new MetastoreError('backup-denied', `cannot read ${name}`)
    yield* stream(name, options)
  }
  await expect(replay({ kind: 'revision', revision: 2 })).rejects.toMatchObject({
    code: 'backup-denied',
  })
})

test('a denied segment does not end a revision early', async () => {
  const { target, cluster, replay } = await setUp()
  await cluster.base()
  await cluster.segment(put(10))
  await cluster.segment(put(20))
  const replayed = await replay({ kind: 'revision', revision: 2 })
  expect(await lastMomentOf(target, replayed, undefined)).toBe(20)
  target.get = () => Promise.reject(new MetastoreError('backup-denied'))
  await expect(lastMomentOf(target, replayed, undefined)).rejects.toMatchObject({
    code: 'backup-denied',
  })
})

test('a snapshot that changes after it was verified is not loaded', async () => {
  const { target, cluster, replay } = await setUp()
  const snapshot = await cluster.base()
  const get = target.get.bind(target)
  target.get = async (name, options) => {
    const bytes = await get(name, options)
    return name === snapshot ? Buffer.from(bytes).fill(1, 3000, 3001) : bytes
  }
  await expect(replay()).rejects.toThrow('changed while it was being read')
})

test('small entries that write large values are committed in small batches', async () => {
  const { target, cluster } = await setUp()
  await cluster.base()
  const touch = PutRequest.create({ key: Buffer.from('k'), ignoreValue: true })
  const touches = Array(20).fill(at(2, Command.create({ put: touch })))
  await cluster.segment(put(1, 'k', 'x'.repeat(2 ** 20)), ...touches)
  const engine = new MemoryEngine()
  const commit = vi.spyOn(engine, 'commit')
  expect((await replayArchive({ target, workspace: { engine } })).revision).toBe(22)
  expect(Math.max(...commit.mock.calls.map(([rows]) => rows.size))).toBeLessThan(10)
})

test('verification does not report what retention deletes meanwhile', async () => {
  const { target, cluster } = await setUp()
  for (const timeMs of [1, 2, 3]) {
    await cluster.base()
    await cluster.segment(put(timeMs))
  }
  const catalogue = await readCatalogue(target)
  const origin = catalogue.timelines[0].periods[0].bases[0]
  const retention = { retentionMs: 1, everyMs: 1, nowMs: Date.UTC(2027, 0) }
  expect((await applyRetention({ target, origin, ...retention })).snapshots).toHaveLength(1)
  const problems = []
  const { hashes } = await verifyArchive({
    target,
    catalogue,
    withWorkspace: (work) => work({ engine: new MemoryEngine() }),
    onProblem: (problem) => problems.push(problem),
  })
  expect([problems, hashes]).toEqual([[], 3])
})
