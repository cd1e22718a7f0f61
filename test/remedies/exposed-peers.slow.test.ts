import { expect, test } from 'vitest'
import { ExposedPeerError } from '../../src/domain/problems/exposed-peers.js'
import { recover } from '../../src/extras/recovery/recover/recover.js'
import { recoverCommand } from '../../src/member/recover-command.js'
import { enableAuth } from '../../src/store/index.js'
import { backupFlags, settleMs } from '../sim/recovered/site.js'
import { put, read } from '../sim/scenarios/requests.js'
import { SimulatedCluster } from '../sim/simulated-cluster.js'
import { clusterFlags, configurationOf, dataDirectory, peerUrlOf } from '../sim/world/machine.js'
import { writeStoppedEtcd } from '../sim/world/stopped-etcd.js'
import { remedyIn } from './printed.js'

/** Simulated members make the statement by default. */
const exposed = ['--peer-port-firewalled=false']

const enable = (cluster: SimulatedCluster, name = 'a') =>
  cluster.complete(enableAuth(cluster.store(name), { users: {} }))

/** Returns the flags that the member's error advises. */
async function rejectedStart(cluster: SimulatedCluster, name: string, flags: string[] = []) {
  cluster.launch(name, [...exposed, ...flags])
  const error = await cluster.exited(name)
  expect(error).toBeInstanceOf(ExposedPeerError)
  return [...flags, ...remedyIn(error.message, 'protect-peer-port').flag('--peer-port-firewalled')]
}

async function restart(cluster: SimulatedCluster, name: string, flags: string[] = []) {
  await cluster.stop(name)
  await cluster.start(name, flags)
  await cluster.converged()
}

test('authentication cannot be enabled through any member while one is exposed', async () => {
  const cluster = await SimulatedCluster.start()
  await restart(cluster, 'c', exposed)
  for (const name of ['a', 'c'])
    await expect(enable(cluster, name)).rejects.toThrow(ExposedPeerError)
  await restart(cluster, 'c')
  await enable(cluster)
  expect(cluster.store('a').auth.status().enabled).toBe(true)
})

test('an exposed member with authentication exits even without a quorum, and keeps its data', async () => {
  const cluster = await SimulatedCluster.start()
  await put(cluster, 'a', 'key', 'kept')
  await enable(cluster)
  await cluster.converged()
  for (const name of cluster.running) await cluster.stop(name)
  const flags = await rejectedStart(cluster, 'a')
  for (const name of ['a', 'b']) cluster.launch(name, flags)
  await cluster.converged()
  expect(await read(cluster, 'a', 'key')).toBe('kept')
})

test('an exposed member exits once it learns that authentication was enabled in its absence', async () => {
  const cluster = await SimulatedCluster.start()
  await cluster.stop('c')
  await cluster.converged()
  await enable(cluster)
  await cluster.start('c', await rejectedStart(cluster, 'c'))
})

test('an exposed member that already serves reports a problem instead of stopping', async () => {
  const cluster = await SimulatedCluster.start()
  await restart(cluster, 'c', exposed)
  cluster.partition('c')
  await cluster.advance(10_000)
  await enable(cluster)
  cluster.heal()
  await cluster.converged()
  const { problems } = cluster.machine('c').port.services.statuses.own()
  expect(problems.findings.map(({ id }) => id)).toContain('peer-port-exposed')
})

test('an exposed machine is rejected before it replaces a member', async () => {
  const cluster = await SimulatedCluster.start()
  await enable(cluster)
  await cluster.stop('c')
  await cluster.converged()
  cluster.wipeDisk('c')
  const before = await cluster.complete(cluster.store('a').members())
  const flags = await rejectedStart(cluster, 'c', ['--replace=c'])
  expect(await cluster.complete(cluster.store('a').members())).toEqual(before)
  await cluster.start('c', flags)
})

test('an exposed machine is rejected before it joins, unless authentication is off again', async () => {
  const cluster = await SimulatedCluster.start({ names: ['a'] })
  const store = cluster.store('a')
  await enable(cluster)
  await cluster.complete(store.cluster.addMember({ peerUrls: [peerUrlOf('b')], isLearner: true }))
  await rejectedStart(cluster, 'b')
  expect(cluster.machine('b').disk.has(`${dataDirectory}/log`)).toBe(false)
  await cluster.complete(store.auth.change({ disable: {} }))
  await cluster.start('b', exposed)
  await restart(cluster, 'b', exposed)
})

test('a single member needs nothing until a member is added', async () => {
  const cluster = await SimulatedCluster.start({ names: ['a'], flags: exposed })
  await enable(cluster)
  await restart(cluster, 'a')
  const added = { peerUrls: ['http://localhost:1'], isLearner: true }
  const add = () => cluster.complete(cluster.store('a').cluster.addMember(added))
  await expect(add()).rejects.toThrow('http://0.0.0.0:2380')
  await restart(cluster, 'a', ['--peer-port-firewalled'])
  expect((await add()).members).toHaveLength(2)
})

test('a protected cluster with authentication rejects an exposed URL', async () => {
  const own = 'http://localhost:2380'
  const local = [
    `--listen-peer-urls=${own}`,
    `--initial-advertise-peer-urls=${own}`,
    `--initial-cluster=a=${own}`,
  ]
  const cluster = await SimulatedCluster.start({ names: ['a'], flags: [...exposed, ...local] })
  await enable(cluster)
  const members = cluster.store('a').cluster
  const peerUrls = [peerUrlOf('b')]
  const add = (urls: string[]) =>
    cluster.complete(members.addMember({ peerUrls: urls, isLearner: true }))
  await expect(add(peerUrls)).rejects.toThrow(peerUrls[0])
  const { id } = (await add(['http://localhost:1'])).member
  await expect(cluster.complete(members.updateMember({ id, peerUrls }))).rejects.toThrow(
    peerUrls[0],
  )
})

function runRecover(
  cluster: SimulatedCluster,
  name: string,
  flags: string[],
  from?: 'local' | 'backup',
) {
  const configuration = configurationOf([...cluster.flagsOf(name), ...flags])
  return cluster.complete(
    cluster
      .machine(name)
      .runCommand((environment) => recover(configuration, environment, { from })),
  )
}

test('recover is rejected on an exposed seed and on an exposed joiner', async () => {
  const cluster = await SimulatedCluster.start()
  await enable(cluster)
  await cluster.converged()
  for (const name of cluster.running) await cluster.stop(name)
  for (const [name, from] of [['a', 'local'], ['b']] as const) {
    await expect(runRecover(cluster, name, exposed, from)).rejects.toThrow(ExposedPeerError)
    expect(cluster.machine(name).disk.has(`${dataDirectory}/recovery.json`)).toBe(false)
    expect((await runRecover(cluster, name, [], from)).isDone).toBe(true)
    await cluster.start(name, await rejectedStart(cluster, name))
  }
  expect(recoverCommand(configurationOf(cluster.flagsOf('a')))).toContain('--peer-port-firewalled')
})

test('a single member with authentication is recovered without the statement', async () => {
  const cluster = await SimulatedCluster.start({
    names: ['a'],
    flags: [...exposed, ...backupFlags],
  })
  await enable(cluster)
  await cluster.advance(settleMs)
  await cluster.stop('a')
  cluster.wipeDisk('a')
  await runRecover(cluster, 'a', [], 'backup')
  await cluster.start('a')
  await restart(cluster, 'a')
  expect(cluster.store('a').auth.status().enabled).toBe(true)
})

test('a migration of an exposed cluster with authentication is rejected before the import', async () => {
  const names = ['a', 'b', 'c']
  const cluster = new SimulatedCluster()
  for (const name of names) {
    const { disk } = cluster.machine(name)
    await writeStoppedEtcd(disk, clusterFlags(name, names), {}, '3.5.0', { isAuthEnabled: true })
  }
  const flags = await rejectedStart(cluster, 'a', ['--migrate-from-etcd'])
  for (const name of names) cluster.launch(name, flags)
  await cluster.converged()
})
