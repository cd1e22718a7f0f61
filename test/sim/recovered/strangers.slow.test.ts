import { expect, test } from 'vitest'
import { type RecoveryRequest, recover } from '../../../src/extras/recovery/recover/recover.js'
import { put, read } from '../scenarios/requests.js'
import { SimulatedCluster } from '../simulated-cluster.js'
import { clusterFlags, configurationOf } from '../world/machine.js'
import { backupFlags, Site, settleMs } from './site.js'

const aloneFlags = (host: string) => [...clusterFlags(host, [host]), ...backupFlags]

/** The timelines that a plan offers, newest first. */
const timelinesIn = (next: readonly string[]) =>
  next.flatMap((line) => /--from backup --timeline (\S+)$/.exec(line)?.[1] ?? [])

/** Runs `recover` on a machine whose `--initial-cluster` names only itself. */
async function recoverAlone(
  cluster: SimulatedCluster,
  host: string,
  request: RecoveryRequest = {},
  ...flags: string[]
) {
  const configuration = configurationOf([...aloneFlags(host), ...flags])
  const running = cluster
    .machine(host)
    .runCommand((environment) => recover(configuration, environment, request))
  return (await cluster.complete(running)).plan
}

test("a rehearsal with production's backup URL joins production only after member add", async () => {
  const { cluster } = await Site.start(backupFlags)
  const plan = await recoverAlone(cluster, 'trial')
  expect(plan).toMatchObject({
    action: 'reject',
    next: [
      expect.stringMatching(/^to rehearse/),
      expect.stringMatching(/member add trial --peer-urls=http:\/\/trial:2380$/),
      'then run this command again',
    ],
  })
  expect(await recoverAlone(cluster, 'trial', { from: 'cluster' })).toMatchObject({
    action: 'reject',
  })
  await cluster.advance(settleMs)
  await cluster.complete(cluster.store('a').cluster.addMember({ peerUrls: ['http://trial:2380'] }))
  expect(await recoverAlone(cluster, 'trial')).toMatchObject({ action: 'join' })
  cluster.machine('trial').start(aloneFlags('trial'))
  await cluster.converged(['a', 'b', 'c', 'trial'])
})

test("a rehearsal that names production's backup as its own is rejected, even without continuous backup", async () => {
  const { cluster } = await Site.start(backupFlags)
  const flags = ['--backup-continuous=false', '--restore-if-empty=false']
  cluster.addIsolatedMachine('trial')
  expect(await recoverAlone(cluster, 'trial', {}, ...flags)).toMatchObject({
    action: 'reject',
    reason: 'a running member still writes to the backup',
  })
  expect([...cluster.bucket.objects.keys()].filter((key) => key.startsWith('restores/'))).toEqual(
    [],
  )
  for (const name of 'abc') cluster.kill(name)
  cluster.bucket.rejects = () => true
  expect(await recoverAlone(cluster, 'trial', {}, ...flags)).toMatchObject({ action: 'seed' })
})

test('a machine joins unasked only if the cluster waits for its name or address', async () => {
  const site = await Site.start(backupFlags)
  const { cluster } = site
  site.killAll()
  await site.seed('a', 'local')
  await site.serve('a')
  await cluster.advance(settleMs)
  cluster.wipeDisk('b')
  const plans = [
    await recoverAlone(cluster, 'b', {}, '--name=new', '--initial-cluster=new=http://b:2380'),
    await recoverAlone(cluster, 'x', {}, '--name=c', '--initial-cluster=c=http://x:2380'),
    await recoverAlone(cluster, 'y', {}, ...clusterFlags('y', ['a', 'y'])),
  ]
  expect(plans.map(({ action }) => action)).toEqual(['join', 'join', 'reject'])
})

test('recover asks for the timeline of a shared backup', async () => {
  const cluster = await SimulatedCluster.start({ names: ['a'], flags: backupFlags })
  await put(cluster, 'a', 'owner', 'a')
  await cluster.advance(settleMs)
  await cluster.stop('a')
  // Both begin an archive only if neither has seen the other's.
  const { objects } = cluster.bucket
  const first = new Map(objects)
  objects.clear()
  const other = cluster.machine('z')
  const ownerAfterStart = async (...flags: string[]) => {
    other.start([...aloneFlags('z'), ...flags])
    await cluster.converged(['z'])
    const { kvs } = await cluster.complete(cluster.store('z').range({ key: Buffer.from('owner') }))
    return kvs.map(({ value }) => String(value)).join()
  }
  expect(await ownerAfterStart('--restore-if-empty=false')).toBe('')
  await cluster.advance(settleMs)
  for (const [name, bytes] of first) objects.set(name, bytes)
  await put(cluster, 'z', 'owner', 'z')
  await cluster.advance(settleMs)
  cluster.wipeDisk('z')
  const { action, next } = await recoverAlone(cluster, 'z')
  expect(action).toBe('choose')
  await recoverAlone(cluster, 'z', { from: 'backup', timeline: timelinesIn(next)[0] })
  expect(await ownerAfterStart()).toBe('z')
})

test('a member that started empty at a new address is told how to restore its former cluster', async () => {
  const cluster = await SimulatedCluster.start({ names: ['a'], flags: backupFlags })
  await put(cluster, 'a', 'key', 'old')
  await cluster.advance(settleMs)
  cluster.kill('a')
  const flags = [...aloneFlags('moved'), '--restore-if-empty=false']
  cluster.machine('moved').start(flags)
  await cluster.converged(['moved'])
  await put(cluster, 'moved', 'key', 'new')
  await cluster.advance(settleMs)
  await cluster.stop('moved')
  const { next } = await recoverAlone(cluster, 'moved', { from: 'backup', isDryRun: true })
  const [, timeline] = timelinesIn(next)
  await recoverAlone(cluster, 'moved', { from: 'backup', timeline })
  cluster.machine('moved').start(flags)
  await cluster.converged(['moved'])
  expect(await read(cluster, 'moved', 'key')).toBe('old')
})
