import { expect, test } from 'vitest'
import { decodeRun, encodeRun, readCatalogue } from '../../../src/archive/format/index.js'
import { restoreDataDirectory } from '../../../src/extras/backup/restore/restore.js'
import { restore } from '../archive/restore.js'
import { SimulatedCluster } from '../simulated-cluster.js'
import { bucketUrl, readerOf } from '../world/bucket.js'
import { clusterFlags, configurationOf } from '../world/machine.js'
import { put } from './requests.js'

const archiveFlags = [
  '--engine=memory',
  `--backup-directory=${bucketUrl}`,
  '--backup-continuous',
  '--backup-every=2s',
  '--backup-segment-interval=1s',
]

/** Writes a key per second, and returns the member's hash at each revision. */
async function write(cluster: SimulatedCluster, value: string, count: number) {
  const hashes = new Map<number, number>()
  for (let at = 0; at < count; at++) {
    await put(cluster, 'a', `key${at}`, value)
    const { hash, header } = await cluster.complete(cluster.store('a').hash())
    hashes.set(header?.revision ?? 0, hash)
    await cluster.advance(1000)
  }
  await cluster.advance(2000)
  return hashes
}

async function timelinesOf({ bucket }: SimulatedCluster) {
  return (await readCatalogue(readerOf(bucket.objects))).timelines.map(({ id }) => id)
}

async function expectRestorable(
  { bucket }: SimulatedCluster,
  hashes: readonly (readonly [number, number])[],
  timeline?: string,
) {
  for (const [revision, hash] of hashes) {
    const restored = await restore(bucket.objects, { kind: 'revision', revision }, timeline)
    expect(restored).toMatchObject({ revision, hash })
  }
}

async function restoreOldestSnapshot(cluster: SimulatedCluster): Promise<void> {
  const [machine, path] = [cluster.machine('a'), '/snapshot.db']
  const [, snapshot] = [...cluster.bucket.objects].find(([name]) => name.endsWith('.db'))
  machine.disk.restore(path, new Map([[path, snapshot]]))
  const configuration = configurationOf([...clusterFlags('a', ['a']), '--engine=memory'])
  const options = { path, configuration, raisedBy: 0, onRestored: () => {} }
  await cluster.complete(
    machine.runCommand((environment) => restoreDataDirectory({ ...options, environment })),
  )
}

test.each(['an empty', 'a restored', 'a forced'] as const)(
  '%s cluster with the same flags leaves the old timeline intact',
  async (successor) => {
    const flags = [...archiveFlags, '--backup-retention=4s']
    const cluster = await SimulatedCluster.start({ names: ['a'], flags })
    const { bucket } = cluster
    await write(cluster, 'old', 1)
    const earlier = cluster.machine('a').disk.copy('/data')
    const old = await write(cluster, 'old', 3)
    await cluster.stop('a')
    const [oldTimeline] = await timelinesOf(cluster)
    // A marker outlives its expired snapshot until the next backup.
    const before = [...bucket.objects.keys()].filter((name) => !name.startsWith('owners/'))

    cluster.wipeDisk('a')
    const { disk } = cluster.machine('a')
    if (successor === 'a forced') disk.restore('/data', earlier)
    if (successor === 'a restored') await restoreOldestSnapshot(cluster)
    await cluster.start(
      'a',
      successor === 'a forced' ? ['--force-new-cluster'] : ['--restore-if-empty=false'],
    )
    const fresh = await write(cluster, 'new', 12)

    expect(bucket.overwritten).toEqual([])
    expect(before.filter((name) => !bucket.objects.has(name))).toEqual([])
    expect(bucket.objects.size, 'retention has run').toBeLessThan(bucket.uploaded.size)
    const timelines = await timelinesOf(cluster)
    expect(timelines).toEqual([oldTimeline, expect.any(String)])
    await expectRestorable(cluster, [...old].slice(-1), oldTimeline)
    await expectRestorable(cluster, [...fresh].slice(-2), timelines[1])
    await expect(restore(bucket.objects, { kind: 'latest' })).rejects.toThrow('--timeline')
  },
)

test('an outage that outlasts the log leaves a reported gap between two periods', async () => {
  const storage = { segmentBytes: 4096, snapshotThresholdBytes: 1024, catchUpBytes: 0 }
  const tuning = { storage, archive: { appliedLogBytes: 4096 } }
  const cluster = await SimulatedCluster.start({ names: ['a'], flags: archiveFlags, tuning })
  const early = await write(cluster, 'early', 2)
  cluster.bucket.isUnreachable = () => true
  const lost = await write(cluster, 'x'.repeat(3000), 8)
  cluster.bucket.isUnreachable = () => false
  await cluster.advance(10_000)
  const late = await write(cluster, 'late', 2)

  expect(cluster.logs('a').filter(({ message }) => message.includes('has a gap'))).toHaveLength(1)
  await expectRestorable(cluster, [...early, ...late])
  await expect(expectRestorable(cluster, [...lost].slice(3))).rejects.toThrow(
    `the last point that can be restored is revision ${Math.max(...early.keys())}`,
  )
})

test('a member that crashes before an upload continues from its WAL', async () => {
  const cluster = await SimulatedCluster.start({
    names: ['a'],
    flags: [...archiveFlags, '--engine=level'],
  })
  await write(cluster, 'early', 1)
  cluster.bucket.isUnreachable = () => true
  const pending = await write(cluster, 'pending', 2)
  cluster.kill('a')
  cluster.bucket.isUnreachable = () => false
  await cluster.start('a')
  await cluster.advance(3000)
  await expectRestorable(cluster, [...pending])
})

test('the first base is completed although another member began the same timeline', async () => {
  const cluster = await SimulatedCluster.start({ names: ['a'], flags: ['--engine=memory'] })
  const { bucket } = cluster
  await cluster.stop('a')
  bucket.snapshotUploadMs = 8000
  await cluster.start('a', [...archiveFlags, '--backup-every=1h'])
  await cluster.advance(3000)
  const [name, bytes] = [...bucket.objects].find(([name]) => name.endsWith('/run'))
  const other = encodeRun({ ...decodeRun(name, bytes), writer: '0123456789abcdef' })
  bucket.objects.set(other.key, other.bytes)
  await write(cluster, 'during the upload', 1)
  await cluster.advance(5000)

  await expectRestorable(cluster, [...(await write(cluster, 'after it', 1))])
})

test('a new writer reports a gap only until a base follows it', async () => {
  const flags = [...archiveFlags, '--backup-every=1h']
  const cluster = await SimulatedCluster.start({ names: ['a'], flags })
  const { objects } = cluster.bucket
  async function reportsAfterRestart(meanwhile = () => {}) {
    await write(cluster, 'before', 4)
    await cluster.stop('a')
    meanwhile()
    await cluster.start('a')
    await cluster.advance(3000)
    await expectRestorable(cluster, [...(await write(cluster, 'after', 1))])
    return cluster.logs('a').filter(({ message }) => message.includes('has a gap')).length
  }
  const segments = () => [...objects.keys()].filter((name) => name.endsWith('.seg'))
  expect(await reportsAfterRestart()).toBe(0)
  expect(await reportsAfterRestart(() => objects.delete(segments().at(-3)))).toBe(1)
  expect(await reportsAfterRestart()).toBe(1)
})

test('a restore rejects the writes that the quota rejected, and clears its alarm', async () => {
  const flags = [...archiveFlags, '--quota-backend-bytes=4000']
  const cluster = await SimulatedCluster.start({ names: ['a'], flags })
  const store = cluster.store('a')
  await cluster.advance(1000)
  const hashes: [number, number][] = []
  let rejected = 0
  for (let at = 0; at < 20; at++) {
    const request = { key: Buffer.from('key'), value: Buffer.alloc(1000, at) }
    const written = await cluster.complete(store.put(request)).catch(() => undefined)
    const { hash, header } = await cluster.complete(store.hash())
    const revision = header?.revision ?? 0
    if (written !== undefined) hashes.push([revision, hash])
    else if (++rejected % 4 === 0) await cluster.complete(store.compact({ revision }))
    await cluster.advance(700)
  }
  await cluster.advance(2000)
  expect([rejected, hashes.length].every((count) => count > 5)).toBe(true)
  await expectRestorable(cluster, hashes)
})

test("a writer merges its own segments and its predecessor's, unless it cannot delete", async () => {
  const flags = [...archiveFlags, '--backup-every=1h']
  const tuning = { archive: { merge: { batchSegments: 3, graceMs: 2000, intervalMs: 1000 } } }
  const cluster = await SimulatedCluster.start({ names: ['a'], flags, tuning })
  const segments = () => [...cluster.bucket.objects.keys()].filter((name) => name.endsWith('.seg'))
  cluster.bucket.rejects = (change) => change === 'delete'
  const early = await write(cluster, 'early', 12)
  expect(segments().length).toBeGreaterThanOrEqual(12)
  expect(cluster.logs('a').some(({ message }) => message.includes('failed to merge'))).toBe(true)
  expect(cluster.machine('a').port?.services.statuses.backups().archive).toMatchObject({
    failures: 0,
  })

  cluster.kill('a')
  cluster.bucket.rejects = () => false
  await cluster.start('a')
  const late = await write(cluster, 'late', 9)
  await cluster.advance(3000)
  expect(segments().length).toBeLessThan(9)
  await expectRestorable(cluster, [...early, ...late])
})
