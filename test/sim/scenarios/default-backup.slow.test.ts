// What `--backup-directory` gives without other flags.

import { expect, test } from 'vitest'
import { readClaim } from '../../../src/archive/format/index.js'
import { asArchive } from '../../../src/archive/target/index.js'
import { runRecover } from '../../remedies/recover-steps.js'
import { bytes } from '../../support/requests.js'
import { newestSnapshot, runFileRestore } from '../archive/restore-command.js'
import { SimulatedCluster } from '../simulated-cluster.js'
import { bucketUrl, readerOf } from '../world/bucket.js'
import { clusterFlags } from '../world/machine.js'

const flags = ['--engine=memory', `--backup-directory=${bucketUrl}`]
const scheduled = ['--backup-continuous=false']
const often = ['--backup-every=4s', '--backup-keep=2']
const shared = "saving only scheduled snapshots, because the backup holds another cluster's"
const key = bytes('key')

const storeOf = (cluster: SimulatedCluster) => cluster.store('a')
const filesOf = ({ bucket }: SimulatedCluster) => [...bucket.objects.keys()]
const archiveOf = (cluster: SimulatedCluster) =>
  filesOf(cluster).filter((name) => name.startsWith('continuous/'))
const savedBy = (cluster: SimulatedCluster, name: string) =>
  cluster.logs(name, 'saved backup').map(({ fields }) => `${fields.path}`.split('/').at(-1))

/** Starts the cluster `a`, and returns once its key is backed up. */
async function backedUp(first: readonly string[] = []) {
  const cluster = new SimulatedCluster({ flags, names: ['a'] })
  await cluster.start('a', [...often, ...first])
  await cluster.complete(storeOf(cluster).put({ key, value: bytes('kept') }))
  await cluster.advance(8000)
  return cluster
}

async function startOther(cluster: SimulatedCluster, more: readonly string[]) {
  cluster.addIsolatedMachine('z').start([...clusterFlags('z', ['z']), ...flags, ...more])
  await cluster.until(() => savedBy(cluster, 'z').length > 0)
}

async function expectRestore(cluster: SimulatedCluster) {
  cluster.wipeDisk('a')
  await cluster.start('a')
  const { kvs } = await cluster.complete(storeOf(cluster).range({ key }))
  expect(kvs[0]?.value.toString()).toBe('kept')
}

test('an empty member restores the backup', async () => {
  await expectRestore(await backedUp())
})

test('a cluster with scheduled snapshots begins an archive beside them', async () => {
  const cluster = await backedUp(scheduled)
  const earlier = savedBy(cluster, 'a').slice(-2)
  cluster.kill('a')
  await cluster.start('a', often)
  await cluster.advance(20_000)
  expect(filesOf(cluster)).toEqual(expect.arrayContaining(earlier))
  await expectRestore(cluster)
})

test.each([[[]], [scheduled]])(
  'an empty member with %j exits beside its scheduled snapshots',
  async (mode) => {
    const cluster = await backedUp(scheduled)
    await startOther(cluster, scheduled)
    cluster.wipeDisk('a')
    await expect(cluster.start('a', mode)).rejects.toThrow(/cluster's data.*metastore recover/s)
    await cluster.start('a', [...mode, '--restore-if-empty=false'])
  },
)

test('an empty member exits beside a damaged snapshot, which may be its own', async () => {
  const cluster = await backedUp(scheduled)
  cluster.wipeDisk('a')
  for (const name of filesOf(cluster).filter((each) => /^[^/]+\.db$/.test(each)))
    cluster.bucket.objects.set(name, Buffer.from('damaged'))
  await expect(cluster.start('a')).rejects.toThrow("may hold this cluster's data")
})

test.each(['the same', 'an earlier'])(
  'an empty member exits if its snapshots are newer than an archive of %s cluster',
  async (which) => {
    const cluster = await backedUp()
    cluster.kill('a')
    if (which === 'an earlier') cluster.wipeDisk('a')
    await cluster.start('a', [...often, ...scheduled, '--restore-if-empty=false'])
    await cluster.complete(storeOf(cluster).put({ key, value: bytes('later') }))
    await cluster.advance(12_000)
    cluster.wipeDisk('a')
    await expect(cluster.start('a')).rejects.toThrow(`${savedBy(cluster, 'a').at(-1)}, which may`)
    const saved = new Map([['/later.db', newestSnapshot(cluster.bucket)]])
    cluster.machine('a').disk.restore('/later.db', saved)
    await runRecover(cluster, 'a', `recover ${cluster.flagsOf('a').join(' ')} --from /later.db`)
    await cluster.start('a')
    await cluster.advance(8000)
    cluster.wipeDisk('a')
    await cluster.start('a')
    const { kvs } = await cluster.complete(storeOf(cluster).range({ key }))
    expect(kvs[0]?.value.toString()).toBe('later')
  },
)

test('an empty member restores an archive whose later snapshots add nothing', async () => {
  const cluster = await backedUp()
  cluster.kill('a')
  await cluster.start('a', [...often, ...scheduled])
  await cluster.advance(12_000)
  await expectRestore(cluster)
})

test("a new cluster exits beside another's snapshots, unless it saves only snapshots", async () => {
  const cluster = await backedUp(scheduled)
  const machine = cluster.addIsolatedMachine('z')
  const own = [...clusterFlags('z', ['z']), ...flags]
  machine.start(own)
  await cluster.until(() => machine.process === undefined)
  expect(machine.failure.message).toContain('or pass --backup-continuous=false')
  machine.start([...own, ...scheduled])
  await cluster.until(() => savedBy(cluster, 'z').length > 0)
})

test('a cluster that shares its target keeps to snapshots, even after an outage', async () => {
  const cluster = await backedUp(scheduled)
  await startOther(cluster, scheduled)
  cluster.kill('a')
  cluster.bucket.isUnreachable = (name) => name === 'a'
  await cluster.start('a', often)
  await cluster.until(() => cluster.logs('a', 'backup failed').length > 0)
  expect(cluster.machine('a').port.services.statuses.own().backups.failing).toBe(true)
  cluster.bucket.isUnreachable = () => false
  const count = savedBy(cluster, 'a').length
  await cluster.until(() => savedBy(cluster, 'a').length > count + 3)
  expect([cluster.logs('a', shared).length, archiveOf(cluster)]).toEqual([1, []])
  expect(filesOf(cluster)).toEqual(expect.arrayContaining(savedBy(cluster, 'z')))
})

test("a cluster continues its archive beside another's snapshots, also after a restore", async () => {
  const cluster = await backedUp()
  await startOther(cluster, scheduled)
  await expectRestore(cluster)
  await cluster.complete(storeOf(cluster).put({ key: bytes('later') }))
  await cluster.advance(8000)
  await expectRestore(cluster)
  const { count } = await cluster.complete(storeOf(cluster).range({ key: bytes('later') }))
  expect([count, cluster.logs('a', shared)]).toEqual([1, []])
})

test('a cluster that was restored from its scheduled snapshots begins an archive', async () => {
  const cluster = await backedUp(scheduled)
  cluster.wipeDisk('a')
  const snapshot = newestSnapshot(cluster.bucket)
  await cluster.complete(runFileRestore(cluster.machine('a'), cluster.flagsOf('a'), snapshot))
  await cluster.start('a')
  await cluster.advance(8000)
  await expectRestore(cluster)
})

/** Replaces `a` with a restore of its newest snapshot at the address `z`. */
async function restoreElsewhere(cluster: SimulatedCluster) {
  cluster.kill('a')
  const machine = cluster.addIsolatedMachine('z')
  const own = [...clusterFlags('z', ['z']), ...flags]
  await cluster.complete(runFileRestore(machine, own, newestSnapshot(cluster.bucket)))
  return async (...more: string[]) => {
    machine.kill()
    machine.start([...own, ...more])
    await cluster.advance(8000)
    const { problems } = await cluster.complete(machine.port.services.statuses.survey())
    return problems.findings.some(({ id }) => id === 'backup-not-continuous')
  }
}

test('a restore at a new address reports that it saves only snapshots, until it has its own target', async () => {
  const cluster = await backedUp()
  const reportsAfterStart = await restoreElsewhere(cluster)
  const timelines = () => cluster.logs('z', 'started a timeline of the continuous backup').length
  expect([await reportsAfterStart(), await reportsAfterStart()]).toEqual([true, true])
  expect([await reportsAfterStart(...scheduled), timelines()]).toEqual([false, 0])
  expect(await reportsAfterStart('--backup-directory=/own/backups')).toBe(false)
  expect([await reportsAfterStart('--backup-continuous'), timelines()]).toEqual([true, 1])
})

test('a restore at a new address also reports that beside scheduled snapshots', async () => {
  const reportsAfterStart = await restoreElsewhere(await backedUp(scheduled))
  expect([await reportsAfterStart(), await reportsAfterStart(...scheduled)]).toEqual([true, false])
})

test('a recovery from the archive at a new address claims it, also beside scheduled snapshots', async () => {
  const cluster = await backedUp(scheduled)
  cluster.kill('a')
  await cluster.start('a')
  await cluster.advance(8000)
  cluster.kill('a')
  const machine = cluster.addIsolatedMachine('z')
  const own = [...clusterFlags('z', ['z']), ...flags]
  await runRecover(cluster, 'z', `recover ${own.join(' ')} --from backup`)
  expect(await readClaim(asArchive(readerOf(cluster.bucket.objects), {}))).toMatchObject({
    name: 'z',
  })
  machine.start(own)
  await cluster.advance(8000)
  const { problems } = await cluster.complete(machine.port.services.statuses.survey())
  expect(problems.findings.filter(({ id }) => id.startsWith('backup-'))).toEqual([])
})

test('a recovery writes no claim beside scheduled snapshots', async () => {
  const cluster = await backedUp(scheduled)
  await startOther(cluster, scheduled)
  await cluster.stop('a')
  const plan = await runRecover(
    cluster,
    'a',
    `recover ${cluster.flagsOf('a').join(' ')} --from local`,
  )
  expect(plan.action).toBe('seed')
  await cluster.start('a')
  await cluster.advance(8000)
  expect([cluster.logs('a', shared).length, archiveOf(cluster)]).toEqual([1, []])
})

const directory = "/mnt/a's backups"

/** Returns a cluster whose backup directory nobody creates. */
function withDirectory(...more: string[]) {
  const own = ['--engine=memory', `--backup-directory=${directory}`, ...often, ...more]
  const cluster = new SimulatedCluster({ flags: own, names: ['a'] })
  const machine = cluster.machine('a')
  machine.createsBackupDirectory = false
  machine.disk.provide('/mnt')
  return { cluster, machine }
}

const mkdir = String.raw`mkdir -p '/mnt/a'\''s backups'`

test.each([[[]], [scheduled]])(
  'a member without data and with %j waits until its backup directory exists',
  async (mode) => {
    const { cluster, machine } = withDirectory(...mode)
    machine.start(cluster.flagsOf('a'))
    await cluster.advance(20_000)
    expect([machine.port, machine.disk.has(directory)]).toEqual([undefined, false])
    const [wait] = cluster.logs('a', 'cannot reach the backup to restore; retrying')
    expect(String(wait.fields.missing)).toContain(mkdir)
    machine.disk.provide(directory)
    await cluster.until(() => savedBy(cluster, 'a').length > 0)
  },
)

test.each([[[]], [scheduled]])(
  'a member with data and %j serves without its backup directory, and does not create it',
  async (mode) => {
    const { cluster, machine } = withDirectory(...mode)
    machine.disk.provide(directory)
    await cluster.start('a')
    await cluster.until(() => savedBy(cluster, 'a').length > 0)
    await cluster.stop('a')
    const mounted = machine.disk.copy(directory)
    machine.disk.erase(directory)
    await cluster.start('a')
    await cluster.complete(storeOf(cluster).put({ key }))
    await cluster.advance(20_000)
    expect(machine.disk.has(directory)).toBe(false)
    expect(
      cluster
        .logs('a')
        .map(({ fields }) => `${fields.error}`)
        .join(),
    ).toContain(mkdir)
    const { problems } = await cluster.complete(machine.port.services.statuses.survey())
    expect(problems.findings.map(({ id }) => id)).toContain('backup-failing')
    const count = savedBy(cluster, 'a').length
    machine.disk.restore(directory, mounted)
    await cluster.until(() => savedBy(cluster, 'a').length > count)
  },
)
