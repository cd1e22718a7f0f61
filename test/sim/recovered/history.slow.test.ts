import { expect, test } from 'vitest'
import { bytes } from '../../support/requests.js'
import { expectEqualData, put, read } from '../scenarios/requests.js'
import { SimulatedCluster } from '../simulated-cluster.js'
import { backupFlags, Site } from './site.js'
import { TopicSite } from './topic-site.js'

const everything = { key: Buffer.from([0]), rangeEnd: Buffer.from([0]) }
const revisionOf = (cluster: SimulatedCluster) => cluster.store('a').header().revision

/** Returns the events that a watch gets if it resumes after `seen`, or `canceled`. */
async function resume(cluster: SimulatedCluster, seen: number, name = 'a') {
  const events = []
  let isCanceled = false
  const stream = cluster.store(name).watch({
    send: (response) => {
      isCanceled ||= response.canceled
      events.push(...response.events.map(({ kv }) => `${kv.key}=${kv.value}`.slice(0, 20)))
      return true
    },
  })
  stream.create({ ...everything, startRevision: seen + 1 })
  await cluster.advance(500)
  stream.close()
  return isCanceled ? 'canceled' : events
}

async function loseVolumes(cluster: SimulatedCluster, flags: string[] = [], names = ['a']) {
  for (const name of names) cluster.kill(name)
  for (const name of names) cluster.wipeDisk(name)
  for (const name of names) cluster.launch(name, flags)
  await cluster.converged(names)
}

/** Saves a snapshot of one member on the disk of another, and returns it as a source. */
async function saveSnapshot(cluster: SimulatedCluster, name: string, machine: string) {
  const chunks = []
  const save = async () => {
    for await (const { blob } of cluster.store(name).snapshot({})) chunks.push(Buffer.from(blob))
  }
  await cluster.complete(save())
  const file = '/snapshot.db'
  cluster.machine(machine).disk.restore(file, new Map([[file, Buffer.concat(chunks)]]))
  return { file }
}

/** Overwrites one key with 100 values of 10 KB, and returns the revision of the first. */
async function withHistory(...flags: string[]) {
  const cluster = await SimulatedCluster.start({ names: ['a'], flags: [...backupFlags, ...flags] })
  for (let at = 0; at < 100; at++) await put(cluster, 'a', 'key', `${at}`.padEnd(10_000))
  await cluster.advance(3000)
  return { cluster, first: 2, last: revisionOf(cluster) }
}

const leftOut = (cluster: SimulatedCluster) =>
  cluster.logs('a').filter(({ fields }) => /history.* is left out/.test(fields.warning))

test.for(['level', 'memory'])(
  'after an automatic restore, only the watches that saw a lost write end (%s)',
  async (engine) => {
    const { cluster } = await Site.start([...backupFlags, `--engine=${engine}`])
    await put(cluster, 'a', 'key', 'new')
    const saved = revisionOf(cluster)
    await cluster.advance(3000)
    await put(cluster, 'a', 'key', 'lost')
    await loseVolumes(cluster, [], ['a', 'b', 'c'])
    await put(cluster, 'a', 'key', 'later')
    for (const name of cluster.running) {
      expect(await resume(cluster, saved - 1, name)).toEqual(['key=new', 'key=later'])
      expect(await resume(cluster, saved, name)).toEqual(['key=later'])
      expect(await resume(cluster, saved + 1, name)).toBe('canceled')
    }
    await expectEqualData(cluster)
    const hints = cluster.running.flatMap((name) =>
      cluster.logs(name, 'any writes that had not reached the backup are lost'),
    )
    expect(hints.map(({ fields }) => fields.hint)).toEqual([expect.stringMatching(/restart/i)])
  },
)

test('a rollback reaches back across two restores', async () => {
  const { cluster, first } = await withHistory()
  for (const value of ['second', 'third']) {
    await loseVolumes(cluster)
    await put(cluster, 'a', 'key', value)
    await cluster.advance(5000)
  }
  expect(leftOut(cluster)).toEqual([])
  const rollback = { key: bytes('key'), targetRevision: first }
  await cluster.complete(cluster.store('a').history.rollback(rollback, {}))
  expect((await read(cluster, 'a', 'key')).trim()).toBe('0')
})

test('recover keeps the history of a snapshot file', async () => {
  const site = await Site.start(backupFlags)
  const { cluster } = site
  await put(cluster, 'a', 'key', 'one')
  await put(cluster, 'a', 'key', 'two')
  const from = await saveSnapshot(cluster, 'a', 'a')
  await put(cluster, 'a', 'key', 'lost')
  site.killAll()
  await site.recover('a', { from })
  await site.serve('a')
  expect(await resume(cluster, 3)).toEqual(['key=two'])
  expect(await resume(cluster, 5)).toBe('canceled')
})

test.for(['backup', 'file'])(
  "a former leader's uncommitted write ends no watch in a recovery from a %s",
  async (kind) => {
    const site = await Site.start(backupFlags)
    const { cluster } = site
    const former = await cluster.converged()
    const others = site.names.filter((name) => name !== former)
    const seen = revisionOf(cluster)
    cluster.partition(former)
    const write = cluster.store(former).put({ key: bytes('key'), value: bytes('uncommitted') })
    await expect(cluster.complete(write)).rejects.toThrow()
    const leader = await cluster.converged(others)
    await put(cluster, leader, 'key', 'new')
    await cluster.advance(5000)
    const from = kind === 'file' ? await saveSnapshot(cluster, leader, former) : 'backup'
    site.killAll()
    await site.recover(former, { from })
    await site.serve(former)
    expect(await resume(cluster, seen, former)).toEqual(['key=new'])
    expect(await resume(cluster, seen + 1, former)).toEqual([])
  },
)

test("a watch that saw an old member's last write does not resume in a forced cluster's snapshot", async () => {
  const site = await Site.start(backupFlags)
  const { cluster } = site
  const former = await cluster.converged()
  const forced = site.names.find((name) => name !== former)
  cluster.kill(forced)
  await put(cluster, former, 'key', 'lost')
  const seen = cluster.store(former).header().revision
  site.killAll()
  await cluster.start(forced, ['--force-new-cluster'])
  for (const value of ['other', 'later', 'last']) await put(cluster, forced, 'key', value)
  const from = await saveSnapshot(cluster, forced, former)
  site.killAll()
  await site.recover(former, { from })
  await site.serve(former)
  expect(await resume(cluster, seen, former)).toBe('canceled')
  expect(await resume(cluster, seen + 1, former)).toEqual(['key=last'])
})

test.for([
  ['--quota-backend-bytes=500000', 'level'],
  ['--memory-limit-bytes=1000000', 'memory'],
])('a restore keeps only the newest history with %s', async ([flag, engine]) => {
  const { cluster, first, last } = await withHistory(`--engine=${engine}`)
  await loseVolumes(cluster, [flag])
  expect(await resume(cluster, first)).toBe('canceled')
  expect(await resume(cluster, last - 3)).toHaveLength(3)
  expect(leftOut(cluster)).toHaveLength(1)
  await put(cluster, 'a', 'key', 'fits')
})

test('a restore keeps only the history that fits the disk', async () => {
  const { cluster, first, last } = await withHistory('--engine=memory')
  cluster.kill('a')
  cluster.wipeDisk('a')
  cluster.machine('a').disk.capacityBytes = 3_000_000
  await cluster.start('a')
  expect(await resume(cluster, first)).toBe('canceled')
  expect(await resume(cluster, last)).toEqual([])
  expect(leftOut(cluster)).toHaveLength(1)
})

test('the watches of a cluster that has started empty do not resume in the restored history', async () => {
  const site = await Site.start([...backupFlags, '--restore-if-empty=false'])
  const { cluster } = site
  for (let at = 0; at < 10; at++) await put(cluster, 'a', 'key', `${at}`)
  await cluster.advance(3000)
  await loseVolumes(cluster, ['--backup-directory=', '--backup-continuous=false'], site.names)
  await put(cluster, 'a', 'key', 'other')
  await cluster.advance(6000)
  const other = revisionOf(cluster)
  site.killAll()
  await site.seed('a', 'backup')
  await site.serve('a')
  expect(await resume(cluster, other)).toBe('canceled')
  expect(await resume(cluster, 11)).toEqual(['key=9'])
})

test('a watch sees what the restore itself changes', async () => {
  const site = await TopicSite.open({ flags: backupFlags, names: 'a' })
  const { cluster } = site
  await site.append('record')
  await cluster.advance(5000)
  const saved = revisionOf(cluster)
  await loseVolumes(cluster)
  const { kvs } = await cluster.complete(cluster.store('a').range(everything))
  expect(kvs.filter(({ modRevision }) => modRevision === saved + 1)).toEqual([])
  expect(await resume(cluster, saved)).not.toEqual([])
  expect(await resume(cluster, saved + 1)).toBe('canceled')
})

test.for([
  ['compacts early with a retention', ['--auto-compaction-retention=168h'], true],
  ['keeps the restored history without a retention', [], false],
] as const)('a restored cluster %s', async ([, flags, compacts]) => {
  const { cluster } = await withHistory('--early-compaction=off')
  await loseVolumes(cluster, [
    ...flags,
    '--early-compaction=new-cluster',
    '--quota-backend-bytes=1500000',
  ])
  await cluster.advance(6 * 60_000)
  for (let at = 0; at < 40; at++) await put(cluster, 'a', 'key', `${at}`.padEnd(10_000))
  await cluster.advance(60_000)
  expect(cluster.logs('a', 'compacted history early to make room').length > 0).toBe(compacts)
})
