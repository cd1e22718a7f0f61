import { expect, test } from 'vitest'
import { peerUrlOf, SimulatedCluster } from '../simulated-cluster.js'
import { engineFlags, leaderFirst, memberNames, put, read, replaced } from './requests.js'

const removed = 'was removed from the cluster'

test('a cluster grows from one member to three, and survives removal of the first', async () => {
  const cluster = await SimulatedCluster.start({ names: ['a'], flags: ['--engine=level'] })
  const first = cluster.store('a').cluster
  await put(cluster, 'a', 'key', '1')
  await cluster.complete(first.addMember({ peerUrls: [peerUrlOf('b')], isLearner: true }))
  await cluster.start('b')
  await cluster.converged()
  expect(cluster.store('b').getRaftStatus().state).toBe('learner')
  await cluster.complete(first.promoteMember({ id: cluster.idOf('b') }))
  await cluster.converged()
  await cluster.complete(cluster.store('b').cluster.addMember({ peerUrls: [peerUrlOf('c')] }))
  await cluster.start('c')
  expect(await read(cluster, 'c', 'key')).toBe('1')
  expect(await memberNames(cluster, 'a')).toEqual(['a', 'b', 'c'])

  await cluster.complete(first.removeMember({ id: cluster.idOf('a') }))
  expect((await cluster.exited('a'))?.message).toContain(removed)
  await put(cluster, 'b', 'key', '2')
  await expect(cluster.start('a')).rejects.toThrow(removed)
})

test.each(['leader', 'follower'])('a %s that removes itself responds first', async (role) => {
  const cluster = await SimulatedCluster.start()
  const [leader, follower] = await leaderFirst(cluster)
  const name = role === 'leader' ? leader : follower
  const id = cluster.idOf(name)
  const { network } = cluster
  const carry = network.carry.bind(network)
  // It never applies the removal, and learns of it from a peer's rejection.
  network.carry = (sender, message) => {
    if (message.to !== id || message.type !== 'append-request') carry(sender, message)
  }
  const { members } = await cluster.complete(cluster.store(name).cluster.removeMember({ id }))
  expect((await cluster.exited(name))?.message).toContain(removed)
  expect(members.map((member) => member.name).sort()).toEqual(cluster.running)
  expect(await memberNames(cluster, cluster.running[0])).toEqual(cluster.running)
})

test('a member that stops before its removal commits reports no success', async () => {
  const cluster = await SimulatedCluster.start()
  const [, name] = await leaderFirst(cluster)
  cluster.partition(name)
  const removal = cluster.store(name).cluster.removeMember({ id: cluster.idOf(name) })
  const outcome = removal.catch((error) => error)
  await cluster.stop(name)
  expect(await outcome).toMatchObject({ code: 'server-stopped' })
})

test('a member with a wiped disk rejoins as its own replacement', async () => {
  const cluster = await SimulatedCluster.start({ flags: ['--engine=level'] })
  const leader = await cluster.converged()
  const formerId = cluster.idOf(leader)
  await put(cluster, leader, 'key', 'value')
  cluster.wipeDisk(leader)
  const flags = [`--replace=${leader}`]
  await cluster.start(leader, flags)
  await replaced(cluster, leader, formerId)
  expect(await memberNames(cluster, leader)).toEqual(['a', 'b', 'c'])
  expect(await read(cluster, leader, 'key')).toBe('value')

  // The member has data now, so the flag has no effect.
  const id = cluster.idOf(leader)
  cluster.kill(leader)
  await cluster.start(leader, flags)
  expect([cluster.idOf(leader), await read(cluster, leader, 'key')]).toEqual([id, 'value'])
})

test.each(engineFlags)('--force-new-cluster continues alone with the data (%s)', async (engine) => {
  const cluster = await SimulatedCluster.start({ flags: [engine] })
  const [leader, left, other] = await leaderFirst(cluster)
  for (const key of ['a', 'b']) await put(cluster, leader, key, key)
  expect(await read(cluster, left, 'b')).toBe('b')
  for (const name of cluster.running) cluster.kill(name)

  await cluster.start(left, ['--force-new-cluster'])
  await put(cluster, left, 'c', 'c')
  cluster.kill(left)
  await cluster.start(left)
  for (const key of ['a', 'b', 'c']) expect(await read(cluster, left, key)).toBe(key)
  expect(await memberNames(cluster, left)).toEqual([left])
  await expect(cluster.start(other)).rejects.toThrow(removed)
})

test('a member of another cluster causes no election', async () => {
  const cluster = await SimulatedCluster.start()
  const stranger = 'c'
  cluster.kill(stranger)
  for (const name of 'ab') cluster.wipeDisk(name)
  for (const name of 'ab')
    cluster.launch(name, ['--initial-cluster-token=another', '--confirm-first-start'])
  const [leader, other] = await leaderFirst(cluster)
  const { term } = cluster.store(leader).getRaftStatus()
  await cluster.start(stranger)
  await cluster.advance(5000)
  await put(cluster, other, 'key', 'value')
  expect(await cluster.converged([leader, other])).toBe(leader)
  expect(cluster.store(leader).getRaftStatus().term).toBe(term)
  expect(cluster.store(stranger).getRaftStatus().leaderId).toBe(0n)
})
