import { expect, test, vi } from 'vitest'
import * as targets from '../../../src/archive/target/open-target.js'
import { Markers } from '../../../src/member/data-directory/markers.js'
import { dataDirectory, peerUrlOf, SimulatedCluster } from '../simulated-cluster.js'
import { bucketUrl } from '../world/bucket.js'
import { durationMs, put, read, replaced } from './requests.js'

const impatient = '--wait-cluster-ready-timeout=500ms'
const flags = [impatient, '--auto-replace', '--auto-replace-after=1s']
const backup = [
  `--backup-directory=${bucketUrl}`,
  '--backup-continuous',
  '--restore-if-empty=false',
]
const listOf = (names: string) =>
  `--initial-cluster=${[...names].map((name) => `${name}=${peerUrlOf(name)}`)}`
const decisionsOf = (cluster: SimulatedCluster, name: string) =>
  cluster.logs(name, 'starting member').map(({ fields }) => fields.decision)

/** Started as a alone, has b and c too, and holds `key`. */
async function grownCluster(more: string[] = []) {
  const cluster = await SimulatedCluster.start({ names: ['a'], flags: [...flags, ...more] })
  for (const name of ['b', 'c']) {
    await cluster.complete(cluster.store('a').cluster.addMember({ peerUrls: [peerUrlOf(name)] }))
    await cluster.start(name)
    await cluster.advance(6000)
  }
  await put(cluster, 'a', 'key', 'value')
  return cluster
}

test('the first member remembers its cluster, and either remedy works', async () => {
  const cluster = await grownCluster()
  const problems = () => cluster.machine('a').port.services.statuses.own().problems.findings
  expect(problems()).toMatchObject([{ id: 'initial-cluster-outdated' }])
  const formerId = cluster.idOf('a')
  cluster.wipeDisk('a')
  cluster.launch('a')
  await cluster.exited('a')
  cluster.machine('a').disk.losePower()
  cluster.partition('a')
  await expect(cluster.start('a')).rejects.toMatchObject({ code: 'bootstrap-mismatch' })
  await cluster.start('a', ['--force-new-cluster'])
  await cluster.stop('a')
  await cluster.start('a')
  cluster.wipeDisk('a')
  cluster.heal()
  cluster.launch('a', ['--replace=a', listOf('abc')])
  await replaced(cluster, 'a', formerId)
  expect([await read(cluster, 'a', 'key'), problems()]).toEqual(['value', []])
  expect(decisionsOf(cluster, 'a')).toEqual(['create', 'create', 'force', 'restart', 'replace'])
})

test('the first member finds its cluster in the archive', async () => {
  const cluster = await grownCluster(backup)
  const formerId = cluster.idOf('a')
  cluster.wipeDisk('a')
  cluster.launch('a')
  await replaced(cluster, 'a', formerId)
  expect(decisionsOf(cluster, 'a')).toEqual(['create', 'replace'])
})

test('an unreachable archive does not delay a replacement', async () => {
  const cluster = await grownCluster([...backup, '--restore-if-empty'])
  const formerId = cluster.idOf('c')
  cluster.bucket.isUnreachable = () => true
  cluster.wipeDisk('c')
  cluster.launch('c')
  expect(await durationMs(cluster, () => replaced(cluster, 'c', formerId))).toBeLessThan(10_000)
})

test.each([false, true])(
  'a member with an updated list rejoins once it reaches a peer (restarted: %s)',
  async (restarts) => {
    const cluster = await grownCluster()
    const formerId = cluster.idOf('a')
    cluster.wipeDisk('a')
    cluster.partition('a')
    await cluster.start('a', [listOf('abc')])
    if (restarts) await cluster.stop('a')
    if (restarts) cluster.launch('a', [listOf('abc')])
    cluster.heal()
    await replaced(cluster, 'a', formerId)
    expect(await read(cluster, 'a', 'key')).toBe('value')
  },
)

test('all attempts of a start share one limit on calls to the backup directory', async () => {
  const cluster = await grownCluster()
  const formerId = cluster.idOf('a')
  cluster.wipeDisk('a')
  cluster.partition('a')
  using open = vi.spyOn(targets, 'openTarget')
  await cluster.start('a', [
    listOf('abc'),
    '--backup-directory=/backups',
    '--restore-if-empty=false',
  ])
  cluster.heal()
  await replaced(cluster, 'a', formerId)
  const [first, second] = open.mock.calls.map(([, { files }]) => files)
  expect(first.inTurn).toBe(second.inTurn)
})

test('a survivor carries on once the others have their volumes back', async () => {
  const cluster = await SimulatedCluster.start({ flags })
  await put(cluster, 'c', 'key', 'value')
  const volumes = { a: cluster.machine('a').disk, b: cluster.machine('b').disk }
  cluster.kill('c')
  for (const name in volumes) cluster.wipeDisk(name)
  for (const name in volumes) cluster.launch(name, ['--confirm-first-start'])
  await cluster.converged()
  cluster.launch('c')
  expect(await cluster.exited('c')).toMatchObject({ code: 'bootstrap-mismatch' })
  for (const name in volumes) {
    cluster.kill(name)
    cluster.machine(name).disk = volumes[name]
  }
  for (const name of 'abc') cluster.launch(name)
  await cluster.converged()
  expect(await read(cluster, 'c', 'key')).toBe('value')
})

test('members that have never met form their cluster after a restart', async () => {
  const cluster = new SimulatedCluster({ flags })
  for (const name of 'abc') {
    await cluster.start(name)
    await cluster.stop(name)
  }
  for (const name of 'abc') cluster.launch(name, ['--initial-cluster-state=existing'])
  expect(await durationMs(cluster, () => cluster.converged())).toBeLessThan(3000)
})

test('a member that has found its cluster takes no part in a new one', async () => {
  const cluster = new SimulatedCluster({ flags })
  for (const name of 'ab') cluster.launch(name, ['--confirm-first-start'])
  await cluster.converged()
  cluster.wipeDisk('b')
  await cluster.start('c')
  for (const name of 'ac') cluster.kill(name, 'power')
  for (const name of 'bc') cluster.launch(name, ['--confirm-first-start'])
  await cluster.advance(8000)
  expect(cluster.store('c').getRaftStatus().term).toBe(0)
})

test('a new token starts a new cluster where a loss is recorded', async () => {
  const cluster = await SimulatedCluster.start()
  cluster.wipeDisk('a')
  await expect(cluster.start('a')).rejects.toMatchObject({ code: 'data-lost' })
  for (const name of 'bc') cluster.wipeDisk(name)
  await expect(cluster.start('a', [listOf('a')])).rejects.toMatchObject({ code: 'data-lost' })
  for (const name of 'abc') cluster.launch(name, ['--initial-cluster-token=new'])
  await cluster.converged()
})

test('a leftover --force-new-cluster does not split a restore', async () => {
  const cluster = await grownCluster([...backup, '--restore-if-empty'])
  await cluster.advance(3000)
  for (const name of 'abc') cluster.wipeDisk(name)
  for (const name of 'abc') cluster.launch(name, ['--force-new-cluster'])
  await cluster.converged()
  for (const name of 'abc') expect(await read(cluster, name, 'key')).toBe('value')
})

test('data that is copied back beside a record of its loss is used', async () => {
  const cluster = await SimulatedCluster.start({ flags })
  const id = cluster.idOf('a')
  await cluster.complete(
    new Markers(cluster.machine('a').disk, dataDirectory).write('data-lost', id),
  )
  await cluster.stop('a')
  await cluster.start('a')
  expect([cluster.idOf('a'), decisionsOf(cluster, 'a').at(-1)]).toEqual([id, 'restart'])
})
