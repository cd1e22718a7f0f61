import { expect, test } from 'vitest'
import { pause } from '../../../src/base/time/clock.js'
import { addEmpty, expectRecovered, stopAll } from '../../remedies/simulated-operator.js'
import { SimulatedCluster } from '../simulated-cluster.js'
import { clusterFlags } from '../world/machine.js'
import { put } from './requests.js'

const force = ['--force-new-cluster']
const removed = { code: 'member-removed' }

/** a was forced while b and c were down. */
async function forced(writes = 0) {
  const cluster = await SimulatedCluster.start({ flags: ['--engine=memory'] })
  for (let count = 0; count < writes; count++) await put(cluster, 'a', `old/${count}`, '')
  await cluster.complete(
    cluster.store('a').deleteRange({ key: Buffer.from('old/'), rangeEnd: Buffer.from('old0') }),
  )
  await put(cluster, 'a', 'key', 'old')
  await cluster.converged()
  await stopAll(cluster)
  await cluster.start('a', force)
  await put(cluster, 'a', 'key', 'new')
  return cluster
}

test('a member remembers its removal while the cluster is down, until it is forced', async () => {
  const cluster = await forced()
  await expect(cluster.start('b')).rejects.toMatchObject(removed)
  await cluster.stop('a')
  for (const flags of [[], ['--auto-replace'], ['--replace=b']]) {
    await expect(cluster.start('b', flags)).rejects.toMatchObject(removed)
  }
  await cluster.start('b', force)
  cluster.kill('b', 'power')
  await cluster.start('b')
  await expectRecovered(cluster, 'old')
})

test('a leftover --force-new-cluster does not undo a removal', async () => {
  const cluster = await forced()
  await addEmpty(cluster, 'a', 'b')
  await cluster.complete(cluster.store('a').cluster.removeMember({ id: cluster.idOf('a') }))
  await cluster.exited('a')
  await stopAll(cluster)
  await expect(cluster.start('a', force)).rejects.toMatchObject(removed)
})

test('a starting survivor ignores removed members that have elected a leader', async () => {
  const cluster = await forced(30)
  await cluster.stop('a')
  for (const name of 'bc') cluster.launch(name)
  await cluster.converged()
  await put(cluster, 'b', 'key', 'stray')
  // A slow replay leaves time for their messages to arrive before the removals are applied.
  cluster.machine('a').start([...clusterFlags('a', [...'abc']), '--engine=memory'], {
    tuning: { keysPerTurn: 1 },
    nextTurn: () => pause(cluster.clock, 100),
  })
  for (const name of 'bc') expect(await cluster.exited(name)).toMatchObject(removed)
  await expectRecovered(cluster, 'new')
})

test('a removed member cannot remove the survivor in turn', async () => {
  const cluster = await forced()
  await addEmpty(cluster, 'a', 'c')
  await stopAll(cluster)
  await cluster.start('b', force)
  for (const name of 'ac') cluster.launch(name)
  await cluster.converged(['a', 'c'])
  await cluster.stop('b')
  await expectRecovered(cluster, 'new')
})
