import { expect, test } from 'vitest'
import { currentKey } from '../../../src/archive/format/index.js'
import { restoreDataDirectory } from '../../../src/extras/backup/restore/restore.js'
import { defaultRaise } from '../../../src/extras/backup/restore/restored-revision.js'
import { type RecoveryRequest, recover } from '../../../src/extras/recovery/recover/recover.js'
import { SimulatedCluster } from '../simulated-cluster.js'
import { bucketUrl } from '../world/bucket.js'
import { clusterFlags, configurationOf } from '../world/machine.js'
import { put } from './requests.js'

const flags = [
  '--engine=memory',
  `--backup-directory=${bucketUrl}`,
  '--backup-continuous',
  '--restore-if-empty=false',
]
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
    if (isUsed) {
      await expect(cluster.start('a', ['--restore-if-empty'])).rejects.toThrow('--timeline')
      const configuration = configurationOf([...clusterFlags('a', ['a']), ...flags])
      const run = (request: RecoveryRequest) =>
        cluster.complete(
          cluster
            .machine('a')
            .runCommand((environment) => recover(configuration, environment, request)),
        )
      const { next } = (await run({})).plan
      const offered = next.flatMap(
        (line) => /--from backup --timeline (\w+)$/.exec(line)?.[1] ?? [],
      )
      expect(offered).toHaveLength(2)
      await run({ from: 'backup', timeline: offered[1] })
    }
    await cluster.start('a', ['--restore-if-empty'])
    expect(await problemsOf(cluster)).toEqual([])
    const { kvs } = await cluster.complete(cluster.store('a').range({ key: Buffer.from('key') }))
    expect(kvs.map(({ value }) => Buffer.from(value).toString())).toEqual(['old'])
  },
)

test('a forced survivor is current only once the record is deleted', async () => {
  const cluster = await SimulatedCluster.start({ flags })
  await put(cluster, 'a', 'key', 'old')
  await cluster.advance(settleMs)
  for (const name of cluster.running) cluster.kill(name)
  await cluster.start('a', ['--force-new-cluster'])
  expect(await problemsOf(cluster)).toContain('backup-not-current')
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
      if (how === 'file') {
        expect(await problemsOf(cluster)).toEqual(['backup-not-current'])
        cluster.bucket.objects.delete(currentKey)
      }
      expect(await problemsOf(cluster)).toEqual([])
    }
  },
)

/** Stops the member when its new timeline has a base, but has not changed the record. */
async function stopUnsettled(cluster: SimulatedCluster, flags: string[]) {
  const count = cluster.logs('a', 'saved backup').length
  cluster.bucket.rejects = (_change, name) => name === currentKey
  await cluster.start('a', flags)
  await put(cluster, 'a', 'key', 'new')
  await cluster.until(() => cluster.logs('a', 'saved backup').length > count)
  await cluster.advance(1000)
  cluster.bucket.rejects = () => false
  await cluster.stop('a')
  cluster.wipeDisk('a')
}

test('a restored cluster that stops before its timeline is current is restored again', async () => {
  const cluster = await start()
  lose(cluster)
  await stopUnsettled(cluster, ['--restore-if-empty'])
  await cluster.start('a', ['--restore-if-empty'])
  const { kvs } = await cluster.complete(cluster.store('a').range({ key: Buffer.from('key') }))
  expect(String(kvs[0].value)).toBe('new')
})

test('a cluster that started empty does not become current as it stops', async () => {
  const cluster = await start()
  const record = cluster.bucket.objects.get(currentKey)
  lose(cluster)
  await stopUnsettled(cluster, [])
  expect(cluster.bucket.objects.get(currentKey)).toEqual(record)
})
