import { randomBytes } from 'node:crypto'
import { expect, test } from 'vitest'
import {
  compressInline,
  findTip,
  latestTimelines,
  readCatalogue,
} from '../../../src/archive/format/index.js'
import { DirectoryTarget } from '../../../src/archive/target/directory-target.js'
import { readInvocation } from '../../../src/cli/parsing/command-line.js'
import { Command } from '../../../src/wire/index.js'
import { restore } from '../../sim/archive/restore.js'
import { SimulatedCluster } from '../../sim/simulated-cluster.js'
import { failed } from '../../sim/simulated-disk.js'
import { bucketUrl, readerOf, reliableBucket } from '../../sim/world/bucket.js'
import { putOp } from '../../support/requests.js'
import { seededRandom } from '../../support/seeded-random.js'

interface Options {
  readonly names?: string[]
  readonly flags?: string[]
  readonly appliedLogBytes?: number
  readonly segmentBytes?: number
}

async function archivedCluster(options: Options = {}) {
  const { names = ['a', 'b', 'c'], flags = [], appliedLogBytes = 1 << 20, segmentBytes } = options
  const cluster = await SimulatedCluster.start({
    names,
    flags: [
      `--backup-directory=${bucketUrl}`,
      '--backup-continuous',
      '--backup-segment-interval=1s',
      ...flags,
    ],
    tuning: {
      archive: { compress: compressInline, appliedLogBytes },
      ...(segmentBytes && {
        storage: { segmentBytes, snapshotThresholdBytes: segmentBytes, catchUpBytes: 0 },
      }),
    },
  })
  const { objects } = cluster.bucket
  const status = (name: string) => cluster.machine(name).port?.services.statuses.backups().archive
  const writers = () => cluster.running.filter((name) => status(name)?.writing)
  const put = async (name: string, count = 1) => {
    for (let at = 0; at < count; at++) {
      await cluster.complete(cluster.store(name).put({ key: Buffer.from('k'), value }))
    }
  }
  /** Waits until a restore gives the state of the named member. */
  const archived = async (name: string, limitMs = 10_000) => {
    const { revision } = cluster.store(name).header()
    const isDone = () => status(name)?.archivedRevision === revision && status(name)?.lagMs === 0
    await cluster.until(isDone, limitMs)
    const { hash } = await cluster.complete(cluster.store(name).hash())
    const { timelines } = await readCatalogue(readerOf(objects))
    const restored = await restore(objects, { kind: 'latest' }, timelines.at(-1)?.id)
    expect(restored).toMatchObject({ revision, hash })
  }
  /** The number of bases in each period of each timeline. */
  const bases = async (target = readerOf(objects)) =>
    (await readCatalogue(target)).timelines.map(({ periods }) =>
      periods.map((period) => period.bases.length),
    )
  await cluster.until(() => names.every((name) => status(name)?.archivedRevision === 1))
  return { cluster, objects, status, writers, put, archived, bases }
}

const value = Buffer.alloc(200)
const shortLog = ['--engine=memory', '--snapshot-catchup-entries=5']

test.each([
  ['backups', 1000],
  ['s3://bucket/prefix', 5000],
])('segments go to %s every %i ms by default', (directory, intervalMs) => {
  const read = (words: string[]) =>
    readInvocation({ words, environment: { ETCD_BACKUP_CONTINUOUS: 'true' }, readFile: () => '' })
  expect(read(['--backup-directory', directory])).toMatchObject({
    configuration: { backups: { continuous: { intervalMs, retentionMs: 168 * 3_600_000 } } },
  })
  expect(() => read([])).toThrow('requires --backup-directory')
})

test('leases, users and rules are archived, and housekeeping writes nothing', async () => {
  const { cluster, objects, writers, archived } = await archivedCluster()
  const store = cluster.store('a')
  const { id } = await cluster.complete(store.leaseGrant({ ttl: 600 }))
  await archived('a')
  await cluster.complete(store.auth.change({ roleAdd: { name: 'role' } }))
  await archived('a')
  const setQuota = { bytes: 1000, writesPerSecond: 0 }
  await cluster.complete(store.rules.change({ prefix: Buffer.from('k'), setQuota }))
  await archived('a')
  const before = { files: objects.size, writers: writers() }
  await cluster.complete(store.leaseKeepAlive({ id }))
  await cluster.complete(store.deleteRange({ key: Buffer.from('absent') }))
  const leader = cluster.store(await cluster.converged())
  await cluster.complete(leader.moveLeader(cluster.idOf(before.writers[0] as string)))
  await cluster.advance(7000)
  expect({ files: objects.size, writers: writers() }).toEqual(before)
})

test.each(['crash', 'partition', 'target'])(
  'another member takes over within seconds after a %s, and stays',
  async (fault) => {
    const { cluster, writers, put, archived, bases } = await archivedCluster()
    const [first = ''] = writers()
    const other = await cluster.converged()
    await put(other, 3)
    if (fault === 'crash') cluster.kill(first)
    else if (fault === 'partition') cluster.partition(first)
    else cluster.bucket.isUnreachable = (name) => name === first
    await put(other, 3)
    await archived(other, 6000)
    await cluster.advance(3000)
    const second = writers()
    expect(second).toHaveLength(1)
    expect(second).not.toContain(first)
    cluster.heal()
    cluster.bucket.isUnreachable = () => false
    if (fault === 'crash') await cluster.start(first)
    await cluster.advance(3000)
    await put(other)
    await archived(other)
    expect(writers()).toEqual(second)
    expect(await bases()).toEqual([[1]])
  },
)

test('the last member archives what it has without a quorum', async () => {
  const { cluster, put, archived } = await archivedCluster()
  const leader = await cluster.converged()
  await put(leader, 3)
  for (const name of cluster.running) if (name !== leader) cluster.kill(name)
  await archived(leader)
})

test.each([
  ['level', ['a']],
  ['memory', ['a']],
  ['level', ['a', 'b', 'c']],
])('on the %s engine, %j flush at shutdown and continue after a crash', async (engine, names) => {
  const flags = [`--engine=${engine}`, '--backup-segment-interval=1h']
  const { cluster, objects, put, archived, bases } = await archivedCluster({ names, flags })
  const start = async () => {
    for (const name of names) cluster.launch(name)
    await cluster.converged()
  }
  await put('a', 3)
  await cluster.complete(Promise.all(names.map((name) => cluster.machine(name).stop())))
  expect(await restore(objects, { kind: 'latest' })).toMatchObject({ revision: 4 })
  await start()
  cluster.bucket.isUnreachable = () => true
  await put('a', 3)
  await cluster.advance(2000)
  for (const name of names) cluster.kill(name, 'power')
  cluster.bucket.isUnreachable = () => false
  await start()
  await archived('a')
  expect(await bases()).toEqual([[1]])
})

test.each([
  ['catches up from the WAL', {}, [[1]], 0],
  ['reports a gap if the log has moved on', { segmentBytes: 4096 }, [[1, 1]], 1],
])('after an outage, the writer %s', async (_, storage, periods, gaps) => {
  const options = { names: ['a'], flags: ['--engine=memory'], appliedLogBytes: 2048, ...storage }
  const { cluster, status, put, archived, bases } = await archivedCluster(options)
  await put('a')
  await archived('a')
  cluster.bucket.isUnreachable = () => true
  await put('a', 150)
  await cluster.advance(3000)
  expect(status('a')).toMatchObject({ failing: true, archivedRevision: 2 })
  expect(status('a')?.lagMs).toBeGreaterThan(1500)
  cluster.bucket.isUnreachable = () => false
  await archived('a')
  expect(status('a')).toMatchObject({ failing: false, gaps })
  expect(await bases()).toEqual(periods)
})

test.each([
  ['for a while is retried', 3, [[1]], 0],
  ['for good ends in a new period', Number.POSITIVE_INFINITY, [[1, 1]], 1],
])('a WAL read that fails %s', async (_, failures, periods, gaps) => {
  const options = { names: ['a'], flags: ['--engine=memory'], appliedLogBytes: 2048 }
  const { cluster, status, put, archived, bases } = await archivedCluster(options)
  await put('a')
  await archived('a')
  let reads = 0
  cluster.machine('a').disk.readFailure = (path) =>
    reads++ < failures ? failed('EMFILE', path) : undefined
  await put('a', 30)
  await archived('a', 80_000)
  expect(cluster.logs('a', 'continuous backup failed')).not.toEqual([])
  expect([status('a')?.gaps, await bases()]).toEqual([gaps, periods])
})

/** Rejects uploads until the oldest snapshot is deleted. */
function fill({ bucket }: SimulatedCluster): void {
  const oldest = [...bucket.objects.keys()].find((name) => /^[^/]*\.db$/.test(name))
  bucket.rejects = (change) => change === 'put' && bucket.objects.has(oldest as string)
}

test('a restart with a shorter retention makes room in a full archive', async () => {
  const options = { names: ['a'], flags: ['--backup-every=2s'] }
  const { cluster, put, archived } = await archivedCluster(options)
  await put('a')
  await cluster.advance(9000)
  await cluster.stop('a')
  fill(cluster)
  await cluster.start('a', ['--backup-retention=2s'])
  await put('a')
  await archived('a')
})

test('a failed write repeats a retention that failed', async () => {
  const options = { names: ['a'], flags: ['--backup-every=2s', '--backup-retention=2s'] }
  const { cluster, put, archived } = await archivedCluster(options)
  cluster.bucket.rejects = (change, name) => change === 'delete' && name.endsWith('.db')
  await put('a')
  await cluster.advance(9000)
  // Lets a retention that is in progress fail too.
  cluster.bucket.rejects = () => true
  await cluster.advance(1000)
  fill(cluster)
  await put('a')
  await archived('a', 80_000)
})

test('a gap after uploads that the next writer could not see yet is reported', async () => {
  const { cluster, objects, status, writers, put, archived, bases } = await archivedCluster()
  const leader = await cluster.converged()
  cluster.kill(writers()[0] as string)
  const late = [...objects]
  objects.clear()
  await put(leader, 3)
  await archived(leader)
  for (const [name, bytes] of late) objects.set(name, bytes)
  await cluster.until(() => status(writers()[0] as string)?.gaps === 1, 70_000)
  expect(await bases()).toEqual([[1, 1]])
})

test('a cluster recovers from a long outage with one gap and one snapshot', async () => {
  const options = { flags: shortLog, appliedLogBytes: 2048, segmentBytes: 4096 }
  const { cluster, objects, status, put, archived, bases } = await archivedCluster(options)
  cluster.bucket.isUnreachable = () => true
  await put('a', 60)
  await cluster.advance(8000)
  cluster.bucket.isUnreachable = () => false
  await archived('a', 15_000)
  await cluster.advance(3000)
  expect(cluster.running.map((name) => status(name)?.gaps).sort()).toEqual([0, 0, 1])
  expect(cluster.running.filter((name) => status(name)?.stranded)).toEqual([])
  expect([...objects.keys()].filter((name) => /^[^/]*\.db$/.test(name))).toHaveLength(2)
  expect(await bases()).toEqual([[1, 1]])
})

test.each([
  ['continues the period', true, [[1]]],
  ['is not awaited for long if it keeps failing', false, [[1, 1]]],
])('the only member that has the entries %s', async (_, recovers, periods) => {
  const options = { flags: shortLog, segmentBytes: 4096 }
  const { cluster, put, archived, bases } = await archivedCluster(options)
  const leader = await cluster.converged()
  cluster.bucket.isUnreachable = () => true
  await put(leader, 60)
  // A restart empties the memory for entries, and the WAL has moved on.
  for (const name of cluster.running.filter((each) => each !== leader)) {
    cluster.kill(name)
    await cluster.start(name)
  }
  cluster.bucket.isUnreachable = (name) => name === leader
  await cluster.advance(4000)
  if (recovers) cluster.bucket.isUnreachable = () => false
  await archived(leader, 20_000)
  expect(await bases()).toEqual(periods)
})

test('a new writer that is slow to catch up continues what was archived meanwhile', async () => {
  const { cluster, objects, writers, put, archived, bases } = await archivedCluster()
  const leader = await cluster.converged()
  let catchUp = () => {}
  const caughtUp = new Promise<void>((resolve) => {
    catchUp = resolve
  })
  for (const name of cluster.running) {
    const store = cluster.store(name)
    const readIndex = store.readIndex.bind(store)
    store.readIndex = (options) => caughtUp.then(() => readIndex(options))
  }
  // The first writer's uploads arrive only after its successor has begun.
  cluster.kill(writers()[0] as string)
  const late = [...objects]
  objects.clear()
  await cluster.advance(4000)
  for (const [name, bytes] of late) objects.set(name, bytes)
  await put(leader, 3)
  catchUp()
  await archived(leader)
  expect(await bases()).toEqual([[1]])
})

test('a hung upload is retried, and does not hold up a shutdown', async () => {
  const { cluster, put, archived } = await archivedCluster({ names: ['a'] })
  const hung = { ...reliableBucket, slow: 1000, slowMs: 1e9 }
  cluster.bucket.conditions = hung
  await put('a')
  await cluster.advance(2000)
  cluster.bucket.conditions = reliableBucket
  await archived('a')
  cluster.bucket.conditions = hung
  await put('a')
  await cluster.complete(cluster.machine('a').stop(), 4000)
  expect(cluster.logs('a', 'stopping with changes that may not be backed up')).toHaveLength(1)
})

test.each(['', '.db'])('deleted files named *%s are noticed', async (suffix) => {
  const { cluster, objects, status, put, archived } = await archivedCluster({ names: ['a'] })
  await put('a')
  await archived('a')
  for (const name of objects.keys()) if (name.endsWith(suffix)) objects.delete(name)
  await put('a')
  await cluster.until(() => status('a')?.gaps === 1, 70_000)
  await put('a')
  await archived('a')
})

test('a forced or re-bootstrapped cluster starts its own timeline', async () => {
  const { cluster, put, archived, bases } = await archivedCluster()
  await put('a')
  await archived('a')
  for (const name of cluster.running) cluster.kill(name)
  for (let start = 0; start < 2; start++) {
    await cluster.start('a', ['--force-new-cluster'])
    await put('a')
    await archived('a')
    await cluster.stop('a')
  }
  expect(await bases()).toEqual([[1], [1]])
  const catalogue = await readCatalogue(readerOf(cluster.bucket.objects))
  expect(latestTimelines(catalogue)).toMatchObject([
    { id: catalogue.current.timeline },
    { lineage: { parent: catalogue.timelines[0].id } },
  ])
  await cluster.start('a')
  await cluster.advance(7000)
  cluster.bucket.objects.delete('continuous/current')
  await cluster.advance(7000)
  for (const name of ['a', 'b', 'c']) {
    cluster.wipeDisk(name)
    cluster.launch(name, ['--restore-if-empty=false'])
  }
  await cluster.converged()
  await put('a')
  await archived('a')
  expect(await bases()).toEqual([[1], [1], [1]])
})

test('with separate directories, the next writer starts with a base', async () => {
  const flags = ['--backup-directory=/backups']
  const { cluster, status, writers, put, bases } = await archivedCluster({ flags })
  const leader = await cluster.converged()
  cluster.kill(writers()[0] as string)
  await put(leader)
  await cluster.until(() => status(leader)?.archivedRevision === 2, 6000)
  const files = cluster.machine(writers()[0] as string).disk
  const target = new DirectoryTarget('/backups', files, seededRandom(1))
  expect(await cluster.complete(bases(target))).toEqual([[1]])
})

/** Writes for a while with backups on a disk that `change` has prepared. Returns what they left. */
async function failingBackups(flags: string[], change) {
  const { cluster, put } = await archivedCluster({ names: ['a'], flags: ['--backup-every=1s'] })
  await cluster.stop('a')
  const { disk } = cluster.machine('a')
  change(disk)
  await cluster.start('a', ['--backup-directory=/backups', ...flags])
  for (let left = 5; left > 0; left--) {
    await put('a')
    await cluster.advance(5000)
  }
  const paths = [...disk.copy('/backups').keys()].filter((path) => path !== '/backups')
  return { cluster, paths }
}

test("scheduled backups spare the member's own disk", async () => {
  const { cluster, paths } = await failingBackups(['--backup-continuous=false'], (disk) => {
    disk.space = async () => ({ totalBytes: 2 ** 34, freeBytes: 600 * 2 ** 20 })
  })
  expect(String(cluster.logs('a', 'backup failed')[0]?.fields.error)).toContain("member's own disk")
  expect(paths).toEqual([])
})

test('runs that cannot be started do not pile up folders', async () => {
  const { paths } = await failingBackups([], (disk) => {
    const open = disk.open.bind(disk)
    disk.open = (path, mode) =>
      /\/run\.\w+\.part$/.test(path) ? Promise.reject(failed('ENOSPC', path)) : open(path, mode)
  })
  expect(paths.filter((path) => /-\d{16}$/.test(path))).toHaveLength(1)
})

test('rejected writes take no space, in an outage, after a takeover or after a crash', async () => {
  const { cluster, objects, status, writers, put, archived, bases } = await archivedCluster()
  await cluster.until(() => writers().length > 0)
  const [first = ''] = writers()
  const other = cluster.running.find((name) => name !== first) ?? ''
  const reject = async (count: number) => {
    for (let at = 0; at < count; at++) {
      const request = { key: Buffer.from('k'), value: randomBytes(500_000), lease: 1n }
      await expect(cluster.complete(cluster.store(other).put(request))).rejects.toThrow('lease')
    }
  }
  cluster.bucket.isUnreachable = () => true
  await put(other)
  await reject(3)
  cluster.bucket.isUnreachable = (name) => name === first
  await archived(other)
  // The archive keeps up with the WAL, although nothing changes.
  const { archivedIndex = 0 } = status(other) ?? {}
  await reject(9)
  await cluster.until(() => status(other)?.archivedIndex === archivedIndex + 9)
  // The archive ends with a stand-in, and the members now have only the original.
  cluster.bucket.isUnreachable = () => false
  for (const name of ['a', 'b', 'c']) cluster.kill(name)
  for (const name of ['a', 'b', 'c']) cluster.launch(name)
  await cluster.converged()
  await put(other)
  await archived(other)
  expect(await bases()).toEqual([[1]])
  const segments = [...objects].filter(([name]) => name.endsWith('.seg'))
  expect(Buffer.concat(segments.map(([, bytes]) => bytes)).length).toBeLessThan(5000)
})

test.each([
  ['no change', { failure: [putOp('k', 'v'.repeat(3000))] }],
  ['a small change', { success: [putOp('k', '')], failure: [putOp('k', 'v'.repeat(3000))] }],
])(
  'a shutdown after a large write with %s leaves a last entry that 0.11.0 recognizes',
  async (_, txn) => {
    const { cluster, objects, put, archived } = await archivedCluster({ names: ['a'] })
    await put('a')
    await archived('a')
    await cluster.complete(cluster.store('a').txn(txn))
    await cluster.stop('a')
    const [{ id }] = (await readCatalogue(readerOf(objects))).timelines
    const { entry } = await findTip(readerOf(objects), id)
    const { header } = Command.decode(Buffer.from(entry.data))
    expect([header.changedNothing, header.originalChecksum]).toEqual([undefined, undefined])
  },
)
