import { expect, test } from 'vitest'
import { readCatalogue, readCurrent } from '../../src/archive/format/index.js'
import { verifyArchive } from '../../src/archive/replay/index.js'
import { recover } from '../../src/extras/recovery/recover/recover.js'
import { put, read } from '../sim/scenarios/requests.js'
import { dataDirectory, SimulatedCluster } from '../sim/simulated-cluster.js'
import { bucketUrl, readerOf } from '../sim/world/bucket.js'
import { clusterFlags, configurationOf } from '../sim/world/machine.js'
import { acceptNotCurrent } from './accept-steps.js'
import { remedyIn } from './printed.js'
import { recoverFrom } from './recover-steps.js'

const flags = [
  '--engine=memory',
  `--backup-directory=${bucketUrl}`,
  '--backup-continuous',
  '--restore-if-empty=false',
]
const settleMs = 12_000

async function start(names = ['a']) {
  const cluster = await SimulatedCluster.start({ names, flags })
  await cluster.advance(settleMs)
  await write(cluster, 'a', 'shared')
  return cluster
}

async function write(cluster: SimulatedCluster, name: string, ...keys: string[]) {
  for (const key of keys) await put(cluster, name, key, 'written')
  await cluster.advance(settleMs)
}

async function keysOf(cluster: SimulatedCluster, name = 'a') {
  const { kvs } = await cluster.complete(
    cluster.store(name).range({ key: Buffer.of(0), rangeEnd: Buffer.of(0) }),
  )
  return kvs.map(({ key }) => String(key)).join(' ')
}

/** The problems of the running members, as one line each. */
function printed(cluster: SimulatedCluster, names = cluster.running) {
  return names
    .flatMap((name) => cluster.machine(name).port.services.statuses.own().problems.findings)
    .map(({ id, detail, remedy }) => `${id}: ${detail}. ${remedy}`)
    .join('\n')
}

/** The problem has cleared, and the keys also come back after the loss of every volume. */
async function expectRecovered(cluster: SimulatedCluster, keys: string) {
  await cluster.advance(2 * settleMs)
  await cluster.converged()
  expect([printed(cluster), await keysOf(cluster)]).toEqual(['', keys])
  const names = cluster.running
  for (const name of names) cluster.wipeDisk(name)
  for (const name of names)
    cluster.launch(name, [...clusterFlags(name, names), '--restore-if-empty'])
  await cluster.converged()
  expect(await keysOf(cluster)).toBe(keys)
}

async function stopAndEmpty(cluster: SimulatedCluster) {
  const names = cluster.running
  for (const name of names) await cluster.stop(name)
  for (const name of names) cluster.wipeDisk(name)
  return names
}

async function startedEmpty() {
  const cluster = await start(['a', 'b', 'c'])
  for (const name of await stopAndEmpty(cluster)) cluster.launch(name)
  await cluster.converged()
  await write(cluster, 'a', 'own', 'own2')
  expect(printed(cluster)).toMatch(
    /^backup-unused: .*at most 2 revisions of this cluster, .* at most 1 revision of the backup/,
  )
  return cluster
}

test('backup-unused: restoring brings back the earlier data', async () => {
  const cluster = await startedEmpty()

  await recoverFrom(cluster, 'abc', remedyIn(printed(cluster), 'choose-history'), 'backup')
  await expectRecovered(cluster, 'shared')
})

test('backup-unused: the new cluster can be kept', async () => {
  const cluster = await startedEmpty()
  await recoverFrom(cluster, 'abc', remedyIn(printed(cluster), 'choose-history'), 'local')
  await expectRecovered(cluster, 'own own2')
})

/** Starts a copy of the disk of `a` on another machine, with the same settings. */
async function bootCopy(cluster: SimulatedCluster) {
  const copy = cluster.addIsolatedMachine('copy')
  copy.disk.restore('/data', cluster.machine('a').disk.copy('/data'))
  copy.start([...clusterFlags('a', ['a']), ...flags])
  await cluster.until(() => copy.member !== undefined)
}

/** Members notice an old disk only if they reach the backup when they start. */
async function whileUnreachable(cluster: SimulatedCluster, start: () => Promise<unknown>) {
  cluster.bucket.isUnreachable = () => true
  await start()
  cluster.bucket.isUnreachable = () => false
}

/** In each, the backup has the keys `lacked*`, and the cluster has `own`. */
const situations = {
  async 'an old disk'() {
    const cluster = await start()
    const old = cluster.machine('a').disk.copy(dataDirectory)
    await write(cluster, 'a', 'lacked', 'lacked2')
    cluster.kill('a')
    cluster.machine('a').disk.restore(dataDirectory, old)
    await whileUnreachable(cluster, () => cluster.start('a'))
    await write(cluster, 'a', 'own')
    return cluster
  },
  async 'a fork by a booted copy'() {
    const cluster = await start()
    await bootCopy(cluster)
    await write(cluster, 'copy', 'lacked', 'lacked2')
    await cluster.stop('copy')
    await write(cluster, 'a', 'own')
    return cluster
  },
  async 'a forced survivor that was behind'() {
    const cluster = await start(['a', 'b', 'c'])
    await cluster.stop('a')
    await cluster.advance(settleMs)
    await write(cluster, 'b', 'lacked', 'lacked2')
    for (const name of cluster.running) cluster.wipeDisk(name)
    await cluster.start('a', ['--force-new-cluster'])
    await cluster.advance(settleMs)
    await cluster.stop('a')
    await cluster.start('a')
    await write(cluster, 'a', 'own')
    return cluster
  },
}

async function notCurrent(situation: string) {
  const cluster = await situations[situation]()
  expect(printed(cluster)).toMatch(
    /^backup-not-current: .*at most 1 revision of this cluster, .* at most 2 revisions of the backup/ms,
  )
  remedyIn(printed(cluster), 'choose-history')
  return cluster
}

test.each(Object.keys(situations))('backup-not-current: restoring after %s', async (situation) => {
  const cluster = await notCurrent(situation)
  await recoverFrom(cluster, 'a', remedyIn(printed(cluster), 'choose-history'), 'backup')
  await expectRecovered(cluster, 'lacked lacked2 shared')
})

test.each(Object.keys(situations))('backup-not-current: keeping after %s', async (situation) => {
  const cluster = await notCurrent(situation)
  await recoverFrom(cluster, 'a', remedyIn(printed(cluster), 'choose-history'), 'local')
  await expectRecovered(cluster, 'own shared')
})

test.each(Object.keys(situations))('backup-not-current: accepting after %s', async (situation) => {
  const cluster = await notCurrent(situation)
  await acceptNotCurrent(cluster, remedyIn(printed(cluster), 'keep-running-cluster'))
  await expectRecovered(cluster, 'own shared')
})

test('accept changes nothing while the cluster is down', async () => {
  const cluster = await notCurrent('an old disk')
  const remedy = remedyIn(printed(cluster), 'keep-running-cluster')
  await cluster.stop('a')
  const current = () => readCurrent(readerOf(cluster.bucket.objects))
  const before = await current()
  await expect(acceptNotCurrent(cluster, remedy)).rejects.toThrow('no running cluster')
  expect(await current()).toEqual(before)
})

test('a member that does not write the backup points to the open choice, not to damage', async () => {
  const names = ['a', 'b', 'c']
  const cluster = await start(names)
  const old = names.map((name) => cluster.machine(name).disk.copy(dataDirectory))
  await write(cluster, 'a', 'lacked')
  for (const name of names) cluster.kill(name)
  for (const [at, name] of names.entries())
    cluster.machine(name).disk.restore(dataDirectory, old[at])
  for (const name of names) cluster.launch(name)
  await whileUnreachable(cluster, () => cluster.converged())
  await write(cluster, 'a', 'own')
  for (const name of names) {
    await cluster.stop(name)
    await cluster.start(name, ['--restore-if-empty'])
  }
  await cluster.advance(2 * settleMs)
  remedyIn(printed(cluster), 'settle-timeline')
  expect(printed(cluster)).not.toContain('damage')
  await acceptNotCurrent(cluster, remedyIn(printed(cluster), 'keep-running-cluster'))
  await cluster.advance(5 * 60_000)
  await expectRecovered(cluster, 'own shared')
})

test('backup-not-current: a copy with its own backup directory gives up nothing', async () => {
  const cluster = await start()
  const old = cluster.machine('a').disk.copy('/data')
  await write(cluster, 'a', 'production')
  const copy = cluster.addIsolatedMachine('copy')
  copy.disk.restore('/data', old)
  const settings = [...clusterFlags('a', ['a']), ...flags]
  copy.start(settings)
  await whileUnreachable(cluster, () => cluster.until(() => copy.member !== undefined))
  await cluster.advance(settleMs)
  await write(cluster, 'copy', 'test')
  const remedy = remedyIn(printed(cluster), 'separate-backup-of-copy')
  await cluster.stop('copy')
  copy.start([...settings, ...remedy.flag('--backup-directory'), '/backups'])
  await acceptNotCurrent(cluster, remedyIn(printed(cluster, ['a']), 'keep-running-cluster'))
  await cluster.advance(2 * settleMs)
  expect([printed(cluster), await keysOf(cluster, 'copy')]).toEqual(['', 'shared test'])
  await cluster.stop('copy')
  await expectRecovered(cluster, 'production shared')
})

test('the log has the whole choice', async () => {
  const cluster = await situations['an old disk']()
  const [line] = cluster.logs('a', "a restore would not choose this cluster's timeline")
  expect(line.fields.hint).not.toContain('backup-not-current --config-file FILE')
  expect(line.fields.hint).toContain(`metastore recover --name a --data-dir ${dataDirectory} `)
  expect(printed(cluster)).not.toContain(dataDirectory)
  expect(line.fields.problem).toContain('at most 2 revisions of the backup')
})

test('--verify reports a current timeline that has forked', async () => {
  const cluster = await situations['a fork by a booted copy']()
  const target = readerOf(cluster.bucket.objects)
  const problems: string[] = []
  await verifyArchive({
    target,
    catalogue: await readCatalogue(target),
    withWorkspace: async () => undefined,
    onProblem: (problem) => problems.push(problem),
  })
  expect(problems).toEqual([
    expect.stringMatching(/automatically: the latest state may be in .* or /),
  ])
})

test('a quiet cluster notices that a copy has continued its timeline', async () => {
  const cluster = await start()
  await bootCopy(cluster)
  await write(cluster, 'copy', 'test')
  await cluster.stop('copy')
  await cluster.advance(70_000)
  expect(printed(cluster)).toMatch(/gives up no revisions of this cluster, .* 1 revision of the/)
})

test('a cluster notices at its next pause that a copy has archived its last write', async () => {
  const cluster = await start()
  await put(cluster, 'a', 'archived', '')
  await cluster.advance(300)
  await put(cluster, 'a', 'unarchived', '')
  await bootCopy(cluster)
  await cluster.advance(settleMs)
  cluster.kill('copy')
  await write(cluster, 'a', 'own')
  expect(printed(cluster)).toContain('backup-not-current')
})

test('recover asks before it prefers the later writes of a booted copy', async () => {
  const cluster = await start()
  await bootCopy(cluster)
  await put(cluster, 'a', 'own', '')
  cluster.kill('a')
  await write(cluster, 'copy', 'test', 'test2')
  await cluster.stop('copy')
  const configuration = configurationOf([...clusterFlags('a', ['a']), ...flags])
  const { plan } = await cluster.complete(
    cluster.machine('a').runCommand((environment) => recover(configuration, environment, {})),
  )
  expect(plan.reason).toBe('each source may have writes that another lacks')
})

test('a cluster that restarts does not continue a timeline that has forked', async () => {
  const cluster = await start()
  await bootCopy(cluster)
  await write(cluster, 'a', 'own', 'own2', 'own3')
  await write(cluster, 'copy', 'test')
  for (const name of cluster.running) cluster.kill(name)
  await cluster.start('a')
  await cluster.advance(settleMs)
  expect(printed(cluster)).toContain('backup-not-current')
})

test('a forced cluster whose timeline has forked does not return to its earlier one', async () => {
  const cluster = await start(['a', 'b', 'c'])
  for (const name of cluster.running) cluster.kill(name)
  await cluster.start('a', ['--force-new-cluster'])
  await write(cluster, 'a', 'forced')
  await bootCopy(cluster)
  await write(cluster, 'copy', 'test')
  await cluster.stop('copy')
  await write(cluster, 'a', 'own')
  const { timelines } = await readCatalogue(readerOf(cluster.bucket.objects))
  const unforked = timelines.filter(({ fork }) => fork === undefined)
  expect(unforked.map(({ end }) => end.revision)).toEqual([2, 4])
})

test('two running copies settle on a timeline each', async () => {
  const cluster = await start()
  await bootCopy(cluster)
  const timelines = async () => (await readCatalogue(readerOf(cluster.bucket.objects))).timelines
  for (let round = 0; round < 12; round++) {
    await put(cluster, 'copy', 'key', `copy ${round}`)
    await write(cluster, 'a', `own${round}`)
  }
  const unforked = (await timelines()).filter(({ fork }) => fork === undefined)
  expect(unforked.map(({ end }) => end.revision)).toEqual([14, 14])
  expect(await read(cluster, 'a', 'key')).toBeUndefined()
})

test('a writer that takes over from another member after a pause starts no timeline', async () => {
  const cluster = await start(['a', 'b', 'c'])
  for (const name of ['a', 'b', 'c']) {
    cluster.partition(name)
    await cluster.advance(settleMs)
    await write(cluster, name === 'a' ? 'b' : 'a', name)
    cluster.heal()
    await cluster.advance(settleMs)
    await write(cluster, name, name)
  }
  expect((await readCatalogue(readerOf(cluster.bucket.objects))).timelines).toHaveLength(1)
})
