import { describe, expect, test } from 'vitest'
import { etcdStartOn } from '../sim/check/etcd-guard.js'
import { put } from '../sim/scenarios/requests.js'
import { dataDirectory, SimulatedCluster } from '../sim/simulated-cluster.js'
import { clusterFlags } from '../sim/world/machine.js'
import { place, writeStoppedEtcd } from '../sim/world/stopped-etcd.js'
import { remedyIn } from './printed.js'
import { erase, errorOf, expectOneCluster } from './startup-steps.js'

const names = ['a', 'b', 'c']
const migrate = ['--migrate-from-etcd']

const runEtcd = (cluster: SimulatedCluster, name: string, members: string[], data: object) =>
  writeStoppedEtcd(cluster.machine(name).disk, clusterFlags(name, members), data)

async function stoppedEtcd(members = names) {
  const cluster = new SimulatedCluster({ names: members })
  for (const name of members) await runEtcd(cluster, name, members, { key: 'from etcd' })
  return cluster
}

async function migrated(members = names) {
  const cluster = await stoppedEtcd(members)
  for (const name of members) cluster.launch(name, migrate)
  await cluster.converged()
  await put(cluster, 'a', 'key', 'written since')
  await cluster.advance(2000)
  for (const name of members) await cluster.stop(name)
  return cluster
}

async function eraseOwnFiles(cluster: SimulatedCluster, kept = ['member']) {
  const { disk } = cluster.machine('a')
  disk.handTo(cluster.clock)
  for (const name of await cluster.complete(disk.list(dataDirectory))) {
    if (!kept.includes(name)) disk.erase(`${dataDirectory}/${name}`)
  }
}

test("etcd's data is migrated", async () => {
  const cluster = await stoppedEtcd()
  const remedy = remedyIn(await errorOf(cluster, 'a'), 'migrate-etcd-data')
  for (const name of names) cluster.launch(name, remedy.flag('--migrate-from-etcd'))
  await expectOneCluster(cluster, 'from etcd')
})

test('a migration with authentication on names the flag for older clients', async () => {
  const flag = '--anonymous-client-urls'
  async function hintsOf(isAuthEnabled: boolean, flags: string[] = []) {
    const cluster = new SimulatedCluster({ names: ['a'] })
    const { disk } = cluster.machine('a')
    await writeStoppedEtcd(disk, clusterFlags('a', ['a']), {}, '3.5.0', { isAuthEnabled })
    await cluster.start('a', [...migrate, ...flags])
    return cluster.logs('a').filter(({ message }) => message.includes(flag))
  }
  const [{ message }] = await hintsOf(true)
  expect(
    await hintsOf(true, remedyIn(message, 'open-member-list-after-migration').flag(flag)),
  ).toEqual([])
  expect(await hintsOf(false)).toEqual([])
})

test('a file in the way of a migration is moved', async () => {
  const cluster = await stoppedEtcd(['a'])
  place(cluster.machine('a').disk, `${dataDirectory}/log/notes`, Buffer.from('mine'))
  const message = await errorOf(cluster, 'a', migrate)
  erase(cluster, 'a', remedyIn(message, 'move-foreign-file').values.path)
  await cluster.start('a', migrate)
  await expectOneCluster(cluster, 'from etcd', ['a'])
})

describe('a member without etcd data', () => {
  const remedyOf = async (cluster: SimulatedCluster, flags: string[] = []) =>
    remedyIn(await errorOf(cluster, 'a', [...migrate, ...flags]), 'find-etcd-data')

  test('gets the right directory', async () => {
    const cluster = await stoppedEtcd()
    const remedy = await remedyOf(cluster, ['--data-dir=/typo'])
    for (const name of names) {
      cluster.launch(name, [...migrate, ...remedy.flag('--data-dir'), dataDirectory])
    }
    await expectOneCluster(cluster, 'from etcd')
  })

  test('is replaced', async () => {
    const cluster = await migrated()
    cluster.wipeDisk('a')
    cluster.launch('a', [...migrate, ...(await remedyOf(cluster)).flag('--replace')])
    for (const name of ['b', 'c']) cluster.launch(name, migrate)
    await expectOneCluster(cluster, 'written since')
  })

  test('creates an empty cluster', async () => {
    const cluster = new SimulatedCluster()
    expect((await remedyOf(cluster)).commands).toContain(migrate[0])
    for (const name of names) cluster.launch(name)
    await expectOneCluster(cluster, undefined)
  })
})

describe('a member whose imported data is gone', () => {
  async function gone(members: string[]) {
    const cluster = await migrated(members)
    await eraseOwnFiles(cluster, ['member', 'proxy', 'etcd-import.json'])
    const message = await errorOf(cluster, 'a', migrate)
    return { cluster, remedy: remedyIn(message, 'replace-or-import-again') }
  }

  test('is replaced', async () => {
    const { cluster, remedy } = await gone(names)
    for (const name of ['b', 'c']) cluster.launch(name, migrate)
    cluster.launch('a', [...migrate, ...remedy.flag('--replace', { NAME: 'a' })])
    await expectOneCluster(cluster, 'written since')
  })

  test('imports it again', async () => {
    const { cluster } = await gone(['a'])
    await eraseOwnFiles(cluster)
    await cluster.start('a', migrate)
    await expectOneCluster(cluster, 'from etcd', ['a'])
  })
})

describe('after etcd has run on migrated data', () => {
  async function conflicting() {
    const cluster = await migrated(['a'])
    const { disk } = cluster.machine('a')
    const guard = `${dataDirectory}/proxy`
    remedyIn(disk.copy(guard).get(guard).toString(), 'delete-etcd-guard')
    erase(cluster, 'a', guard)
    expect(etcdStartOn(disk, dataDirectory)).toBe('serves')
    await runEtcd(cluster, 'a', ['a'], { other: 'write', key: 'from etcd again' })
    const message = await errorOf(cluster, 'a', migrate)
    return { cluster, message }
  }

  test("metastore's data is kept", async () => {
    const { cluster, message } = await conflicting()
    erase(cluster, 'a', remedyIn(message, 'keep-metastore-data').values.path)
    // The operator has deleted the guard, and the simulator insists on one.
    place(cluster.machine('a').disk, `${dataDirectory}/proxy`, Buffer.alloc(0))
    await cluster.start('a', migrate)
    await expectOneCluster(cluster, 'written since', ['a'])
  })

  test("etcd's data is used", async () => {
    const { cluster, message } = await conflicting()
    expect(remedyIn(message, 'keep-etcd-data').values.paths).toBe(dataDirectory)
    await eraseOwnFiles(cluster)
    await cluster.start('a', migrate)
    await expectOneCluster(cluster, 'from etcd again', ['a'])
  })
})

test('inconsistent databases are migrated once etcd has replaced the member that lacks writes', async () => {
  const cluster = new SimulatedCluster()
  const data = { w: '', x: '', y: '', z: '', key: 'from etcd' }
  for (const name of ['b', 'c']) await runEtcd(cluster, name, names, data)
  // This version's membership changes take the place of four writes.
  await writeStoppedEtcd(cluster.machine('a').disk, clusterFlags('a', names), { w: '' }, '3.5.0')
  for (const name of names) cluster.launch(name, migrate)
  for (const name of names) await cluster.exited(name)
  const { message } = cluster.machine('b').failure
  remedyIn(message, 'replace-lagging-etcd-member')
  const [, lacking] = /(\w+) has revision 2 /.exec(message)
  cluster.wipeDisk(lacking)
  await runEtcd(cluster, lacking, names, data)
  for (const name of names) cluster.launch(name, migrate)
  await expectOneCluster(cluster, 'from etcd')
})
