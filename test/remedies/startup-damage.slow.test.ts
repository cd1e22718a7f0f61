import { expect, test } from 'vitest'
import { put } from '../sim/scenarios/requests.js'
import { dataDirectory as data, SimulatedCluster } from '../sim/simulated-cluster.js'
import { place } from '../sim/world/stopped-etcd.js'
import { remedyIn } from './printed.js'
import { recoverAndStart, runRecover } from './recover-steps.js'
import { errorOf, expectOneCluster } from './startup-steps.js'

const wal = '/wal'

/** Stops member c of a serving cluster. */
async function stopped() {
  const flags = ['--engine=level', `--wal-dir=${wal}`]
  const cluster = await SimulatedCluster.start({ names: ['a', 'b', 'c'], flags })
  const { disk } = cluster.machine('c')
  const olderWal = disk.copy(wal)
  await put(cluster, 'a', 'key', 'kept')
  await cluster.advance(1000)
  await cluster.stop('c')
  return {
    cluster,
    disk,
    olderWal,
    write: (path: string) => place(disk, path, Buffer.from('?')),
    takeFromB: (path: string) => disk.restore(path, cluster.machine('b').disk.copy(path)),
  }
}

test.each([
  ['a lost WAL disk', ({ disk }) => disk.erase(wal)],
  ['no member.json beside the data', ({ disk }) => disk.erase(`${data}/member.json`)],
  ['no member.json beside the WAL', ({ disk }) => disk.erase(`${wal}/member.json`)],
  ['a corrupt member.json', ({ write }) => write(`${data}/member.json`)],
  ['a corrupt identities.json', ({ write }) => write(`${wal}/identities.json`)],
  ['no log folder', ({ disk }) => disk.erase(`${wal}/log`)],
  ["another member's WAL disk", ({ takeFromB }) => takeFromB(wal)],
  ["another member's log folder", ({ takeFromB }) => takeFromB(`${wal}/log`)],
  ['a WAL that is older than its data', ({ disk, olderWal }) => disk.restore(wal, olderWal)],
])('a member with %s rejoins', async (_, damage) => {
  const given = await stopped()
  const { cluster, disk } = given
  damage(given)
  const remedy = remedyIn(await errorOf(cluster, 'c'), 'recover-damaged-member')
  await recoverAndStart(cluster, 'c', remedy.command('recover'))
  await expectOneCluster(cluster, 'kept')
  expect(disk.has(`${data}/set-aside/1/level`)).toBe(true)
})

test.each([
  ['a lost data disk beside a complete WAL', ({ disk }) => disk.erase(data)],
  ['a corrupt min-version', ({ write }) => write(`${data}/min-version`)],
])('a member with %s only needs a start', async (_, damage) => {
  const given = await stopped()
  const { cluster, disk } = given
  damage(given)
  await runRecover(cluster, 'c', 'recover --config-file FILE')
  await cluster.start('c')
  await expectOneCluster(cluster, 'kept')
  expect(disk.has(`${wal}/set-aside`)).toBe(false)
})

test('wrong flags and foreign directories stay errors, even beside damage', async () => {
  const { cluster, disk, write } = await stopped()
  for (const name of ['notes', 'min-version']) write(`/home/${name}`)
  const expectError = async (flag: string, problem: string) => {
    const files = disk.filesUnder('')
    const message = await errorOf(cluster, 'c', [flag])
    expect(message).toContain(problem)
    expect(message).not.toContain('metastore recover')
    const command = `recover ${[...cluster.flagsOf('c'), flag].join(' ')} --from cluster`
    await expect(runRecover(cluster, 'c', command)).rejects.toThrow(message)
    expect(disk.filesUnder('')).toEqual(files)
  }
  for (const isDamaged of [false, true]) {
    if (isDamaged) disk.erase(`${data}/member.json`)
    await expectError('--engine=memory', 'was created with engine "level"')
    await expectError('--wal-dir=/home', 'is not a metastore directory')
    await expectError('--data-dir=/home', 'is not a metastore directory')
  }
})
