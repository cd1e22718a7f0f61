import { expect, test } from 'vitest'
import { type RecoveryRequest, recover } from '../../../src/extras/recovery/recover/recover.js'
import { dataDirectory, SimulatedCluster } from '../simulated-cluster.js'
import { bucketUrl } from '../world/bucket.js'
import { clusterFlags, configurationOf } from '../world/machine.js'
import { engineFlags, expectEqualData, leaderFirst, memberNames, put, read } from './requests.js'

const names = ['a', 'b', 'c']
const backupFlags = [
  `--backup-directory=${bucketUrl}`,
  '--backup-continuous',
  '--restore-if-empty=false',
]
const settleMs = 7000

async function start(flags: readonly string[]) {
  const cluster = await SimulatedCluster.start({ flags })
  await put(cluster, 'a', 'key', 'old')
  await cluster.advance(settleMs)
  const run = (name: string, request: RecoveryRequest = {}, machine = cluster.machine(name)) => {
    const configuration = configurationOf([...clusterFlags(name, names), ...flags])
    return cluster.complete(
      machine.runCommand((environment) => recover(configuration, environment, request)),
    )
  }
  const planOf = async (...given: Parameters<typeof run>) => (await run(...given)).plan
  const killAll = () => {
    for (const name of cluster.running) cluster.kill(name)
  }
  const expectOneCluster = async (value: string) => {
    for (const name of names) if (!cluster.running.includes(name)) cluster.launch(name)
    await cluster.advance(2 * settleMs)
    await expectEqualData(cluster)
    expect(cluster.running).toEqual(names)
    expect(await memberNames(cluster, 'a')).toEqual(names)
    expect(await read(cluster, 'c', 'key')).toBe(value)
  }
  return { cluster, run, planOf, killAll, expectOneCluster }
}

test.each(engineFlags)(
  'a look counts an uncommitted tail, and does not commit it (%s)',
  async (engine) => {
    const { cluster, run, killAll, expectOneCluster } = await start([engine])
    const [leader, ...others] = await leaderFirst(cluster)
    cluster.partition(leader)
    for (const value of ['x', 'y']) {
      cluster
        .store(leader)
        .put({ key: Buffer.from('key'), value: Buffer.from(value) })
        .catch(() => {})
    }
    await cluster.advance(200)
    killAll()
    cluster.heal()
    const { facts, isDone } = await run(leader, { isDryRun: true })
    expect(isDone).toBe(false)
    expect(facts.local).toMatchObject({ history: { end: { revision: 4 } } })
    for (const name of others) cluster.launch(name)
    await cluster.converged()
    await expectOneCluster('old')
  },
)

test('a stopped member of a cluster that has a quorum, or will have, is left alone', async () => {
  const { cluster, planOf, expectOneCluster } = await start(backupFlags)
  await cluster.stop('a')
  expect(await planOf('a')).toMatchObject({ action: 'nothing' })
  expect(await planOf('a', { from: 'local' })).toMatchObject({ action: 'reject' })
  await cluster.stop('b')
  await cluster.advance(settleMs)
  expect(await planOf('a')).toMatchObject({ action: 'nothing' })
  await expectOneCluster('old')
})

test('with a backup, recovering all three before starting any makes one cluster', async () => {
  const { cluster, planOf, expectOneCluster } = await start(backupFlags)
  for (const name of names.toReversed()) await cluster.stop(name)
  expect(await planOf('a')).toMatchObject({ action: 'seed', source: 'local' })
  expect(await planOf('a')).toMatchObject({ action: 'nothing' })
  for (const name of ['b', 'c', 'c'])
    expect(await planOf(name)).toMatchObject({ action: 'join', givesUp: [] })
  await expectOneCluster('old')
})

test('without a backup, the later seeds join the first', async () => {
  const { cluster, planOf, killAll, expectOneCluster } = await start([])
  killAll()
  for (const name of names) expect(await planOf(name)).toMatchObject({ action: 'seed' })
  await cluster.start('a')
  await expectOneCluster('old')
})

test('a survivor that lacks only an archived lease recovers from the backup', async () => {
  const { cluster, planOf, killAll, expectOneCluster } = await start(backupFlags)
  await cluster.stop('a')
  await cluster.converged()
  await cluster.complete(cluster.store('b').leaseGrant({ ttl: 600 }))
  await cluster.advance(settleMs)
  killAll()
  expect(await planOf('a')).toMatchObject({ action: 'seed', source: 'backup' })
  await cluster.start('a')
  for (const name of ['b', 'c'])
    expect(await planOf(name)).toMatchObject({ action: 'join', givesUp: [] })
  await expectOneCluster('old')
})

test('a member with more than the seed does not join, and can take its place', async () => {
  const { cluster, planOf, killAll, expectOneCluster } = await start([])
  await cluster.stop('a')
  await cluster.converged()
  await put(cluster, 'b', 'key', 'new')
  killAll()
  await planOf('a')
  await cluster.start('a')
  await put(cluster, 'a', 'key', 'forked')
  expect(await planOf('b')).toMatchObject({ action: 'choose' })
  await cluster.stop('a')
  expect(await planOf('b', { from: 'local' })).toMatchObject({ action: 'seed' })
  await cluster.start('b')
  expect(await planOf('c')).toMatchObject({ action: 'join' })
  expect(await planOf('a')).toMatchObject({ action: 'choose' })
  expect(await planOf('a', { from: 'cluster' })).toMatchObject({ action: 'join' })
  await expectOneCluster('new')
})

test('an empty machine sends the operator to a running survivor', async () => {
  const { cluster, planOf, expectOneCluster } = await start(backupFlags)
  for (const name of ['a', 'b']) cluster.wipeDisk(name)
  await cluster.advance(settleMs)
  expect(await planOf('a')).toMatchObject({ action: 'begin-elsewhere' })
  await cluster.stop('c')
  expect(await planOf('c')).toMatchObject({ action: 'seed', source: 'local' })
  await cluster.start('c')
  for (const name of ['a', 'b']) await planOf(name)
  await expectOneCluster('old')
})

test.each(['peers', 'backup'])(
  'a rehearsal that reaches the %s of an idle cluster changes nothing',
  async (reach) => {
    const { cluster, planOf, expectOneCluster } = await start(backupFlags)
    const copy = reach === 'peers' ? cluster.machine('copy') : cluster.addIsolatedMachine('copy')
    const before = new Map(cluster.bucket.objects)
    await planOf('a', { isDryRun: true }, copy)
    for (const from of [undefined, 'backup', 'cluster', { url: bucketUrl }] as const) {
      expect(await planOf('a', { from }, copy)).toMatchObject({ action: 'reject' })
    }
    expect(cluster.bucket.objects).toEqual(before)
    const advice = (await planOf('a', {}, copy)).next.at(-1)
    expect(advice).toContain(`recover --config-file trial/metastore.yaml --from ${bucketUrl}`)
    expect(advice).toContain('cannot reach the peer ports')
    const trial = configurationOf(clusterFlags('trial', ['trial']))
    const rehearsed = cluster
      .addIsolatedMachine('trial')
      .runCommand((environment) => recover(trial, environment, { from: { url: bucketUrl } }))
    const { plan, isDone } = await cluster.complete(rehearsed)
    expect(isDone, plan.reason).toBe(true)
    expect(cluster.bucket.objects).toEqual(before)
    await expectOneCluster('old')
  },
)

test('members that return while the question is open cancel the recovery', async () => {
  const { cluster, run, killAll, expectOneCluster } = await start(backupFlags)
  killAll()
  const confirm = async () => ['b', 'c'].every((name) => cluster.launch(name))
  expect(await run('a', { confirm })).toMatchObject({ plan: { action: 'nothing' }, isDone: false })
  await expectOneCluster('old')
})

test('an unreachable backup needs a named source, and damaged data is only a finding', async () => {
  const { cluster, run, planOf, killAll } = await start(backupFlags)
  killAll()
  cluster.bucket.isUnreachable = () => true
  expect(await planOf('a')).toMatchObject({ action: 'choose' })
  expect(await planOf('a', { from: 'local', isDryRun: true })).toMatchObject({ action: 'seed' })
  cluster.bucket.isUnreachable = () => false
  cluster.machine('a').disk.erase(`${dataDirectory}/log`)
  expect(await run('a')).toMatchObject({
    facts: { local: { kind: 'damaged' } },
    plan: { source: 'backup' },
  })
  await cluster.start('a')
  expect(await read(cluster, 'a', 'key')).toBe('old')
})

test('a time after the end of the backup says that it gives up the writes in between', async () => {
  const { cluster, run, killAll } = await start(backupFlags)
  cluster.bucket.isUnreachable = () => true
  await put(cluster, 'a', 'key', 'new')
  await cluster.advance(settleMs)
  killAll()
  cluster.bucket.isUnreachable = () => false
  const { timeMs } = (await run('a', { isDryRun: true })).plan.position
  const { plan } = await run('a', { to: { kind: 'time', timeMs: timeMs + 1 }, isDryRun: true })
  expect(plan.givesUp).toEqual([expect.stringContaining('every write after revision 2 ')])
})
