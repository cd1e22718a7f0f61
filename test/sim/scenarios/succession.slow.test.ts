import { expect, test } from 'vitest'
import { currentKey } from '../../../src/archive/format/index.js'
import { toHexId } from '../../../src/base/ids.js'
import { defaultRaise, restoreDataDirectory } from '../../../src/extras/backup/restore/restore.js'
import { dataDirectory, SimulatedCluster } from '../simulated-cluster.js'
import { bucketUrl } from '../world/bucket.js'
import { clusterFlags, configurationOf } from '../world/machine.js'
import { put } from './requests.js'

const flags = ['--engine=memory', `--backup-directory=${bucketUrl}`, '--backup-continuous']
const restoreFlags = [...clusterFlags('a', ['a']), '--engine=memory']
const settleMs = 7000

async function start() {
  const cluster = await SimulatedCluster.start({ names: ['a'], flags })
  await put(cluster, 'a', 'key', 'old')
  await cluster.advance(settleMs)
  return cluster
}

async function problemsOf(cluster: SimulatedCluster) {
  await cluster.advance(settleMs)
  const { findings } = cluster.machine('a').port.services.statuses.own().problems
  return findings.map(({ id }) => id)
}

function lose(cluster: SimulatedCluster) {
  cluster.kill('a')
  cluster.wipeDisk('a')
}

test('a cluster that started empty reports it, also after a restart, until the record is deleted', async () => {
  const cluster = await start()
  lose(cluster)
  await cluster.start('a')
  await put(cluster, 'a', 'key', 'new')
  expect(await problemsOf(cluster)).toContain('backup-unused')
  await cluster.stop('a')
  await cluster.start('a')
  expect(await problemsOf(cluster)).toContain('backup-not-current')
  cluster.bucket.objects.delete(currentKey)
  expect(await problemsOf(cluster)).not.toContain('backup-not-current')
})

test('a writer that regains its role reports the other timeline again', async () => {
  const cluster = await SimulatedCluster.start({ flags })
  await put(cluster, 'a', 'key', 'old')
  await cluster.advance(settleMs)
  for (const name of 'abc') cluster.wipeDisk(name)
  for (const name of 'abc') cluster.launch(name)
  await cluster.converged()
  await put(cluster, 'a', 'key', 'new')
  await cluster.advance(settleMs)
  const statusesOf = (name: string) => cluster.machine(name).port.services.statuses
  const writer = cluster.running.find((name) => statusesOf(name).backups().archive.writing)
  for (const name of 'abc') {
    await cluster.stop(name)
    await cluster.start(name, ['--restore-if-empty'])
  }
  const handOver = async (to: string) => {
    cluster.bucket.isUnreachable = (name) => name !== to
    for (let round = 0; !statusesOf(to).backups().archive.writing || round < 3; round++) {
      await put(cluster, 'a', 'key', 'newer')
      await cluster.advance(settleMs)
    }
    return statusesOf(to)
      .own()
      .problems.findings.map(({ id }) => id)
  }
  const other = cluster.running.find((name) => name !== writer)
  for (const name of [writer, other, writer])
    expect(await handOver(name)).toContain('backup-not-current')
})

test.each([{ isUsed: false }, { isUsed: true }])(
  'a cluster that started empty does not take over a backup that is mounted later: %j',
  async ({ isUsed }) => {
    const cluster = await start()
    const { objects } = cluster.bucket
    lose(cluster)
    const unmounted = new Map(objects)
    objects.clear()
    await cluster.start('a', ['--restore-if-empty'])
    if (isUsed) await put(cluster, 'a', 'key', 'new')
    await cluster.advance(settleMs)
    objects.clear()
    for (const [key, bytes] of unmounted) objects.set(key, bytes)
    await cluster.advance(3 * settleMs)
    expect(await problemsOf(cluster)).toContain('backup-unused')
    lose(cluster)
    await cluster.start('a', ['--restore-if-empty'])
    const { kvs } = await cluster.complete(cluster.store('a').range({ key: Buffer.from('key') }))
    expect(kvs.map(({ value }) => Buffer.from(value).toString())).toEqual(['old'])
  },
)

test.each([
  { isBehind: false, earlierStarts: 0 },
  { isBehind: false, earlierStarts: 2 },
  { isBehind: true, earlierStarts: 0 },
  { isBehind: true, earlierStarts: 2 },
])('a forced survivor is current unless it is behind: %j', async ({ isBehind, earlierStarts }) => {
  const cluster = await SimulatedCluster.start({ flags })
  await put(cluster, 'a', 'key', 'old')
  await cluster.advance(settleMs)
  if (isBehind) await cluster.stop('a')
  await cluster.advance(settleMs)
  await put(cluster, 'b', 'key', 'new')
  await cluster.advance(settleMs)
  for (const name of cluster.running) cluster.kill(name)
  // Each of these archives a change in a new timeline, and ends before its first snapshot is stored.
  cluster.bucket.snapshotUploadMs = 10 * settleMs
  for (let count = 0; count < earlierStarts; count++) {
    await cluster.start('a', ['--force-new-cluster'])
    await cluster.advance(settleMs)
    const learner = { peerUrls: [`http://new-${count}:2380`], isLearner: true }
    await cluster.complete(cluster.store('a').cluster.addMember(learner))
    await cluster.advance(settleMs)
    const record = `${dataDirectory}/forced-${toHexId(cluster.idOf('a'))}`
    cluster.kill('a')
    cluster.machine('a').disk.erase(record)
  }
  cluster.bucket.snapshotUploadMs = 0
  await cluster.start('a', ['--force-new-cluster'])
  expect((await problemsOf(cluster)).includes('backup-not-current')).toBe(isBehind)
  cluster.bucket.objects.delete(currentKey)
  await cluster.advance(settleMs)
  expect(await problemsOf(cluster)).not.toContain('backup-not-current')
})

test.each(['automatic', 'file'])(
  'repeated %s restores become current and raise the term',
  async (how) => {
    const cluster = await start()
    const [machine, path] = [cluster.machine('a'), '/snapshot.db']
    const [, snapshot] = [...cluster.bucket.objects].find(([name]) => name.endsWith('.db'))
    for (const round of [1, 2]) {
      // The backup misses these elections.
      cluster.bucket.isUnreachable = () => true
      for (let restart = 0; restart < 3; restart++) {
        cluster.kill('a')
        await cluster.start('a')
      }
      const { term } = cluster.store('a').getRaftStatus()
      lose(cluster)
      cluster.bucket.isUnreachable = () => false
      if (how === 'file') {
        machine.disk.restore(path, new Map([[path, snapshot]]))
        const configuration = configurationOf(restoreFlags)
        const options = {
          path,
          configuration,
          raisedBy: round * defaultRaise,
          onRestored: () => {},
        }
        await cluster.complete(
          machine.runCommand((environment) => restoreDataDirectory({ ...options, environment })),
        )
      }
      await cluster.start('a', ['--restore-if-empty'])
      expect(cluster.store('a').getRaftStatus().term).toBeGreaterThan(term)
      expect(await problemsOf(cluster)).toEqual([])
    }
  },
)
