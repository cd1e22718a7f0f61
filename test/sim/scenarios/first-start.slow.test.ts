import { expect, test } from 'vitest'
import { peerUrlOf, SimulatedCluster } from '../simulated-cluster.js'
import { put, read } from './requests.js'

const flags = ['--wait-cluster-ready-timeout=500ms']

/** `first` have formed the cluster and written a key, and the last of them is down. */
async function staggered(names: readonly string[], first: readonly string[]) {
  const cluster = new SimulatedCluster({ names, flags })
  for (const name of first) cluster.launch(name, ['--confirm-first-start'])
  await cluster.converged()
  await put(cluster, 'a', 'key', 'value')
  cluster.kill(first.at(-1))
  return cluster
}

const problemsOf = (cluster: SimulatedCluster, name: string) =>
  cluster.machine(name).port.services.statuses.own().problems.descriptions

test('an added voter completes the quorum at its first start', async () => {
  const cluster = await SimulatedCluster.start({ names: ['a', 'b'], flags })
  await cluster.complete(cluster.store('a').cluster.addMember({ peerUrls: [peerUrlOf('c')] }))
  await put(cluster, 'a', 'key', 'value')
  cluster.kill('b')
  cluster.launch('c')
  await cluster.converged()
  expect(await read(cluster, 'c', 'key')).toBe('value')
})

test('four of five serve after a staggered bootstrap', async () => {
  const cluster = await staggered(['a', 'b', 'c', 'd', 'e'], ['a', 'b', 'c'])
  for (const name of ['d', 'e']) cluster.launch(name)
  await cluster.converged()
  expect(await read(cluster, 'e', 'key')).toBe('value')
})

test('a late initial member waits, and the override that both sides recommend works', async () => {
  const cluster = await staggered(['a', 'b', 'c'], ['a', 'b'])
  await cluster.start('c')
  await cluster.advance(5000)
  expect(cluster.store('a').getRaftStatus().leaderId).toBe(0n)
  const [problem] = problemsOf(cluster, 'a')
  expect(problem).toMatch(/^member c: waiting for a majority of the other voters/)
  expect(problemsOf(cluster, 'c')).toEqual([problem])
  await cluster.stop('c')
  const override = /restart it with (\S+)/.exec(problem)[1]
  cluster.launch('c', [override])
  await cluster.converged()
  expect(await read(cluster, 'c', 'key')).toBe('value')
  expect([...problemsOf(cluster, 'a'), ...problemsOf(cluster, 'c')]).toEqual([])
  await cluster.stop('c')
  await cluster.start('c', [override])
  expect(cluster.logs('c').map(({ message }) => message)).toContainEqual(
    expect.stringContaining(`remove ${override}`),
  )
})

test('the override does not outweigh a peer that remembers the member', async () => {
  const cluster = await SimulatedCluster.start({ flags })
  cluster.wipeDisk('c')
  cluster.launch('c', ['--confirm-first-start'])
  expect(await cluster.exited('c')).toMatchObject({ code: 'data-lost' })
})
