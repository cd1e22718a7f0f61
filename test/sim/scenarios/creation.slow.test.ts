import { expect, test } from 'vitest'
import { remedyIn } from '../../remedies/printed.js'
import { SimulatedCluster } from '../simulated-cluster.js'
import { bucketUrl } from '../world/bucket.js'
import { put, read } from './requests.js'

const flags = ['--wait-cluster-ready-timeout=500ms']
const waiting = 'waiting for all members before creating a cluster'

/** Starts the members one after another, and gives them time to elect a leader. */
async function startInTurn(cluster: SimulatedCluster, names: string) {
  for (const name of names) await cluster.start(name)
  await cluster.advance(20_000)
}

const hasLeader = (cluster: SimulatedCluster) =>
  cluster.running.some((name) => cluster.store(name).getRaftStatus().leaderId !== 0n)

test.each(['abc', 'cab'])('members that start in the order %s wait for the last', async (order) => {
  const cluster = new SimulatedCluster({ flags })
  await startInTurn(cluster, order.slice(0, 2))
  expect(hasLeader(cluster)).toBe(false)
  await cluster.start(order[2])
  await cluster.converged()
  await put(cluster, order[2], 'key', 'value')
})

test('two empty members wait for the one with the data, after a restart too', async () => {
  const cluster = await SimulatedCluster.start({ flags })
  await put(cluster, 'c', 'key', 'value')
  await cluster.stop('c')
  for (const name of 'ab') cluster.wipeDisk(name)
  await startInTurn(cluster, 'ab')
  expect(hasLeader(cluster)).toBe(false)
  for (const name of 'ab') cluster.kill(name)
  await startInTurn(cluster, 'ab')
  expect(hasLeader(cluster)).toBe(false)
  cluster.launch('c')
  for (const name of 'ab') expect(await cluster.exited(name)).toMatchObject({ code: 'data-lost' })
  await cluster.advance(5000)
  expect(await read(cluster, 'c', 'key', { serializable: true })).toBe('value')
})

test.each([
  ['without a backup', []],
  [
    'with a backup',
    [`--backup-directory=${bucketUrl}`, '--backup-continuous', '--restore-if-empty'],
  ],
])('the log names the missing member, and its remedy works %s', async (_, backup) => {
  const cluster = new SimulatedCluster({ flags: [...flags, ...backup] })
  for (const name of 'ab') cluster.launch(name)
  await cluster.advance(20_000)
  const { missing, hint } = cluster.logs('a', waiting).at(-1).fields
  expect(missing).toEqual([expect.stringMatching(/^c: /)])
  const { commands } = remedyIn(hint, 'create-without-members')
  for (const name of 'ab') {
    await cluster.stop(name)
    cluster.launch(name, commands)
  }
  await cluster.converged()
  await put(cluster, 'a', 'key', 'value')
  cluster.launch('c')
  await cluster.converged()
  expect(await read(cluster, 'c', 'key')).toBe('value')
})

test('--confirm-first-start on a minority creates nothing', async () => {
  const cluster = new SimulatedCluster({ flags })
  await cluster.start('a', ['--confirm-first-start'])
  await startInTurn(cluster, 'b')
  expect(hasLeader(cluster)).toBe(false)
})
