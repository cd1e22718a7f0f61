import { expect, test } from 'vitest'
import { restoreFrom, verify } from '../sim/recovery/backup-restore.js'
import { put } from '../sim/scenarios/requests.js'
import { dataDirectory, SimulatedCluster } from '../sim/simulated-cluster.js'
import { bucketUrl, readerOf, swapObjects } from '../sim/world/bucket.js'
import { acceptMissing } from './accept-steps.js'
import { remedyIn } from './printed.js'
import { findingsOf, remediesOf, stopAll } from './simulated-operator.js'

const backup = [
  `--backup-directory=${bucketUrl}`,
  '--backup-continuous',
  '--restore-if-empty=false',
]
const settleMs = 12_000

async function start(names = 'a', more: string[] = []) {
  const cluster = await SimulatedCluster.start({ names: [...names], flags: [...backup, ...more] })
  await put(cluster, 'a', 'key', 'value')
  await cluster.advance(settleMs)
  return cluster
}

async function restart(
  cluster: SimulatedCluster,
  meanwhile: () => unknown = () => {},
  flags: string[] = [],
) {
  const names = cluster.running
  await stopAll(cluster)
  await meanwhile()
  for (const name of names) cluster.launch(name, flags)
}

async function countMissing(cluster: SimulatedCluster): Promise<number> {
  await cluster.advance(settleMs)
  return (await findingsOf(cluster, 'a')).filter(({ id }) => id === 'backup-missing').length
}

test.for(['a', 'abc'])(
  'a start on a bare mount point is reported until the mount (%s)',
  async (names) => {
    const cluster = await start(names)
    const share = new Map(cluster.bucket.objects)
    let bare = new Map()
    // The second time, the mount point has the files of the first.
    for (let round = 0; round < 2; round++) {
      await restart(cluster, () => swapObjects(cluster.bucket, bare))
      expect(await countMissing(cluster)).toBe(names.length)
      await restart(cluster)
      expect(await countMissing(cluster)).toBe(names.length)
      bare = swapObjects(cluster.bucket, share)
      expect(await countMissing(cluster)).toBe(0)
    }
  },
)

test('the report outlasts the retention period', async () => {
  const cluster = await start('a', ['--backup-every=10s', '--backup-retention=10s'])
  swapObjects(cluster.bucket, [])
  await cluster.advance(90_000)
  expect(await countMissing(cluster)).toBe(1)
})

test.for(['running', 'stopped'])(
  'a backup that was emptied on purpose can be accepted by a %s member',
  async (state) => {
    const cluster = await start()
    const empty = () => swapObjects(cluster.bucket, [])
    if (state === 'running') empty()
    else await restart(cluster, empty)
    expect(await countMissing(cluster)).toBe(1)
    const remedy = remedyIn(await remediesOf(cluster, 'a'), 'accept-missing-backup')
    expect(remedy.command('accept')).toBe('accept backup-missing --config-file FILE')
    const [{ fields }] = cluster.logs('a', 'the backup URL no longer leads to the same archive')
    expect(fields.hint).toContain('metastore accept backup-missing --name a --data-dir ')
    const accept = () => acceptMissing(cluster.machine('a'))
    if (state === 'running') await accept()
    else await restart(cluster, accept)
    await cluster.advance(settleMs)
    expect(cluster.machine('a').port.services.statuses.own().problems.findings).toEqual([])
    await restart(cluster)
    expect(await countMissing(cluster)).toBe(0)
  },
)

test('the file to delete appears once a full disk has room', async () => {
  const cluster = await start()
  const { disk } = cluster.machine('a')
  const path = `${dataDirectory}/backup-missing.json`
  disk.capacityBytes = disk.usedBytes
  swapObjects(cluster.bucket, [])
  await cluster.advance(settleMs)
  expect(disk.has(path)).toBe(false)
  disk.capacityBytes = Infinity
  expect([await countMissing(cluster), disk.has(path)]).toEqual([1, true])
})

test('a member stores nothing of its backup in a directory that was emptied', async () => {
  const cluster = await start()
  const { disk } = cluster.machine('a')
  for (const name of ['member.json', 'backup-seen.json']) disk.erase(`${dataDirectory}/${name}`)
  await cluster.advance(2 * settleMs)
  expect(disk.has(`${dataDirectory}/backup-seen.json`)).toBe(false)
})

test('a new URL is no loss', async () => {
  const cluster = await start()
  const url = 's3://simulation/new'
  await restart(cluster, () => cluster.addBucket(url), [`--backup-directory=${url}`])
  expect(await countMissing(cluster)).toBe(0)
})

test('nor is a snapshot that expired while a member was down', async () => {
  const cluster = await start('abc', ['--backup-every=10s', '--backup-retention=10s'])
  const snapshots = [...cluster.bucket.objects.keys()].filter((key) => key.endsWith('.base'))
  await cluster.stop('c')
  await cluster.advance(90_000)
  expect(snapshots.filter((key) => cluster.bucket.objects.has(key))).toEqual([])
  await cluster.start('c')
  expect(await countMissing(cluster)).toBe(0)
})

test('nor is a member with a backup of its own, which has never held the archive', async () => {
  const cluster = await start('abc')
  await cluster.stop('c')
  await cluster.start('c', ['--backup-directory=/backups'])
  for (const name of 'ab') {
    await cluster.stop(name)
    await cluster.advance(settleMs)
    await cluster.start(name)
  }
  expect(await countMissing(cluster)).toBe(0)
})

test('a damaged segment is replaced once it is moved out of the backup', async () => {
  const cluster = await SimulatedCluster.start({ names: ['a'], flags: backup })
  const { objects } = cluster.bucket
  for (const key of ['key', 'key2']) {
    await cluster.advance(settleMs)
    await put(cluster, 'a', key, 'value')
  }
  await cluster.advance(settleMs)
  const segment = [...objects.keys()].filter((name) => name.endsWith('.seg')).at(-2)
  await restart(cluster, () => objects.set(segment, Buffer.from(objects.get(segment)).fill(0, 20)))
  await cluster.advance(settleMs)
  remedyIn(await remediesOf(cluster, 'a'), 'remove-damaged-backup-files')
  const problems = (await verify(readerOf(objects))).join()
  for (const name of objects.keys()) if (problems.includes(name)) objects.delete(name)
  await cluster.advance(70_000)
  expect(await findingsOf(cluster, 'a')).toMatchObject([{ id: 'backup-gap' }])
  const range = { key: Buffer.from('key'), rangeEnd: Buffer.from('kez') }
  expect((await restoreFrom(readerOf(objects), range)).keys).toEqual(['key', 'key2'])
})
