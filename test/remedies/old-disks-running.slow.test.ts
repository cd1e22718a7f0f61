// Every member has restarted on an old disk, and keeps running while the operator recovers.

import { expect, test } from 'vitest'
import { put, read } from '../sim/scenarios/requests.js'
import { SimulatedCluster } from '../sim/simulated-cluster.js'
import { bucketUrl } from '../sim/world/bucket.js'
import { acceptOn } from './accept-steps.js'
import { remedyIn } from './printed.js'
import { recoverInTurn, runRecover } from './recover-steps.js'
import { findingsOf, stopAll } from './simulated-operator.js'

/** Stops all members, and starts `old` on the disks that they had before the last write. */
async function held(names: string, old = names) {
  const flags = [`--backup-directory=${bucketUrl}`]
  const cluster = await SimulatedCluster.start({ names: [...names], flags })
  const save = async (value: string) => {
    await put(cluster, 'a', 'key', value)
    await cluster.advance(7000)
  }
  await save('old')
  const copies = [...old].map((name) => cluster.copyOf(cluster.machine(name).disk))
  await save('acknowledged')
  for (const name of names) cluster.kill(name, 'power')
  for (const [at, name] of [...old].entries()) {
    cluster.machine(name).disk = copies[at]
    cluster.launch(name)
  }
  await cluster.advance(20_000)
  return cluster
}

async function expectServing(cluster: SimulatedCluster, names: string) {
  await cluster.converged()
  for (const name of names) expect(await read(cluster, name, 'key')).toBe('acknowledged')
  await put(cluster, 'c', 'key', 'later')
}

test.each(['abc', 'abcde'])('the remedy in the log restores every write (%s)', async (names) => {
  const cluster = await held(names)
  const { hint } = cluster.logs('a', 'waiting for a member that has the latest writes')[0].fields
  await recoverInTurn(cluster, names, remedyIn(hint, 'recover-if-all-behind'))
  await expectServing(cluster, names)
})

test('the status names the backup, and its remedy restores every write', async () => {
  const cluster = await held('abc')
  const waits = async () =>
    (await findingsOf(cluster, 'a')).filter(({ id }) => id === 'member-waiting')
  const found = await waits()
  for (const { detail } of found) expect(detail).toContain('the backup has writes up to revision 3')
  await recoverInTurn(cluster, 'cba', remedyIn(found[0].remedy, 'recover-if-all-behind'))
  await expectServing(cluster, 'abc')
  expect(await waits()).toEqual([])
})

test('no member of the recovered cluster has a recovery to accept', async () => {
  const cluster = await held('abc')
  const { hint } = cluster.logs('a', 'waiting for a member that has the latest writes')[0].fields
  await recoverInTurn(cluster, 'abc', remedyIn(hint, 'recover-if-all-behind'))
  await cluster.advance(20_000)
  const accept = { command: () => 'accept recovery-ignored --config-file FILE' } as never
  await stopAll(cluster)
  for (const name of 'abc')
    await expect(acceptOn(cluster, name, accept)).rejects.toThrow('nothing to accept')
})

test('the member that has the writes needs only a start', async () => {
  const cluster = await held('abc', 'ab')
  const { reason } = await runRecover(cluster, 'c', 'recover --config-file FILE')
  expect(reason).toBe('the cluster has a quorum once this member starts')
  cluster.launch('c')
  await expectServing(cluster, 'abc')
})
