import { describe, expect, test } from 'vitest'
import { newestSnapshot, runFileRestore } from '../sim/archive/restore-command.js'
import { put } from '../sim/scenarios/requests.js'
import { dataDirectory, SimulatedCluster } from '../sim/simulated-cluster.js'
import { bucketUrl } from '../sim/world/bucket.js'
import { clusterFlags } from '../sim/world/machine.js'
import { remedyIn } from './printed.js'
import { recoverInTurn } from './recover-steps.js'
import { addAsNew, errorOf, expectOneCluster, hintOf } from './startup-steps.js'

const names = ['a', 'b', 'c']
const backup = [
  `--backup-directory=${bucketUrl}`,
  '--backup-continuous',
  '--restore-if-empty=false',
]
const automatic = [...backup, '--restore-if-empty']

/** Three members whose key is archived. Those that are not `initial` were added later. */
async function archived(flags: string[], initial = names) {
  const cluster = await SimulatedCluster.start({ names: initial, flags })
  await addAsNew(cluster, 'a', ...names.filter((name) => !initial.includes(name)))
  await put(cluster, 'a', 'key', 'kept')
  await cluster.advance(8000)
  return cluster
}

async function emptied(flags: string[], initial = names) {
  const cluster = await archived(flags, initial)
  for (const name of names) cluster.wipeDisk(name)
  return cluster
}

test.each([
  { initial: names, remaining: ['a', 'b'] },
  // The list of a has only itself.
  { initial: ['a'], remaining: ['a', 'b'] },
  { initial: ['a'], remaining: ['b', 'c'] },
])('$remaining restore one cluster that began as $initial', async ({ initial, remaining }) => {
  const cluster = await emptied(automatic, initial)
  for (const name of remaining) cluster.launch(name)
  const hint = await hintOf(cluster, remaining[0])
  await recoverInTurn(cluster, remaining, remedyIn(hint, 'recover-if-others-gone'))
  await expectOneCluster(cluster, 'kept', remaining)
})

test('members at new addresses restore one cluster', async () => {
  const lost = await emptied(automatic)
  const moved = ['x', 'y', 'z']
  const cluster = new SimulatedCluster({ names: moved, flags: automatic })
  for (const [name, contents] of lost.bucket.objects) cluster.bucket.objects.set(name, contents)
  await cluster.advance(lost.clock.nowMs() + 1000)
  for (const name of moved) cluster.launch(name)
  for (const name of moved) await cluster.exited(name)
  for (const name of moved) {
    const remedy = remedyIn(cluster.machine(name).failure.message, 'recover-to-choose')
    await recoverInTurn(cluster, [name], remedy)
  }
  await expectOneCluster(cluster, 'kept', moved)
})

test('a member that fails to load the backup prints the command that finishes the job', async () => {
  const cluster = await emptied(automatic)
  cluster.bucket.readError = (name) => (name.endsWith('.db') ? 'backup-denied' : undefined)
  for (const name of names) cluster.launch(name)
  await cluster.until(() => cluster.running.length < names.length)
  const [failed] = names.filter((name) => !cluster.running.includes(name))
  const others = names.filter((name) => name !== failed)
  const remedy = remedyIn(cluster.machine(failed).failure.message, 'recover-to-choose')
  cluster.bucket.readError = () => undefined
  await recoverInTurn(cluster, [failed, ...others], remedy)
  await expectOneCluster(cluster, 'kept')
})

function restore(cluster: SimulatedCluster, name: string) {
  return runFileRestore(
    cluster.machine(name),
    clusterFlags(name, names),
    newestSnapshot(cluster.bucket),
  )
}

async function restoreAll(cluster: SimulatedCluster) {
  for (const name of names) {
    await cluster.complete(restore(cluster, name))
  }
  for (const name of names) cluster.launch(name)
}

test('an unfinished restore is run again', async () => {
  const cluster = await emptied([...backup, '--backup-every=3s'])
  const machine = cluster.machine('a')
  void restore(cluster, 'a')
  await cluster.until(() => machine.disk.filesUnder(dataDirectory).length > 1)
  machine.kill()
  remedyIn(await errorOf(cluster, 'a'), 'repeat-restore')
  await restoreAll(cluster)
  await expectOneCluster(cluster, 'kept')
})

describe('a member that finds no peer with data', () => {
  async function waiting() {
    const cluster = await archived(backup)
    for (const name of names) await cluster.stop(name)
    cluster.wipeDisk('c')
    const message = await errorOf(cluster, 'c', ['--replace', 'c'])
    return { cluster, remedy: remedyIn(message, 'recover-if-none-left') }
  }

  test('rejoins once the others are started', async () => {
    const { cluster } = await waiting()
    for (const name of names) cluster.launch(name, ['--replace', 'c'])
    await expectOneCluster(cluster, 'kept')
  })

  test('is restored with the others', async () => {
    const { cluster, remedy } = await waiting()
    for (const name of ['a', 'b']) cluster.wipeDisk(name)
    await recoverInTurn(cluster, names, remedy)
    await expectOneCluster(cluster, 'kept')
  })
})

describe('an empty first member of a grown cluster', () => {
  async function waiting() {
    const cluster = await archived(backup, ['a'])
    for (const name of names) await cluster.stop(name)
    cluster.wipeDisk('a')
    const message = await errorOf(cluster, 'a')
    return { cluster, remedy: remedyIn(message, 'recover-if-others-lost') }
  }

  test('rejoins once the others are started', async () => {
    const { cluster } = await waiting()
    for (const name of ['b', 'c']) cluster.launch(name)
    await cluster.converged()
    const next = remedyIn(await errorOf(cluster, 'a'), 'replace-empty-member')
    await cluster.start('a', next.flag('--replace'))
    await expectOneCluster(cluster, 'kept')
  })

  test('restores the backup if the others are empty too', async () => {
    const { cluster, remedy } = await waiting()
    for (const name of names) cluster.wipeDisk(name)
    await recoverInTurn(cluster, names, remedy)
    await expectOneCluster(cluster, 'kept')
    expect(cluster.running).toEqual(names)
  })
})
