import { describe, expect, test } from 'vitest'
import { CancelSource } from '../../../src/base/async/cancel-signal.js'
import { AddedMember, MemberChangeRequest } from '../../../src/wire/index.js'
import {
  type ClusterOptions,
  electionTimeoutMs,
  idOf,
  type Store,
  StoreCluster,
} from '../store-cluster.js'

const peerUrls = ['http://new:2380']

/** Starts the members and waits until they have published their names. */
async function startCluster(options: ClusterOptions = {}, count = 3): Promise<StoreCluster> {
  const cluster = await StoreCluster.start(options, count)
  await cluster.leader()
  for (const store of cluster.all()) await cluster.wait(store.publish(about(idOf(store))))
  return cluster
}

function about(id: bigint) {
  return { id, name: `m${id}`, peerUrls: [`http://m${id}:2380`], clientUrls: [] }
}

/** Adds a member through `store` and starts it. */
async function join(cluster: StoreCluster, store: Store, isLearner: boolean): Promise<Store> {
  const added = await cluster.wait(store.cluster.addMember({ peerUrls, isLearner }))
  const id = added.member?.id ?? 0n
  await cluster.open(id)
  await cluster.wait(cluster.store(id).publish({ ...about(id), peerUrls }))
  await cluster.settled()
  return cluster.store(id)
}

test('any member can add a learner, which catches up, is promoted and keeps its URL', async () => {
  await using cluster = await startCluster()
  const follower = await cluster.follower()
  const learner = await join(cluster, follower, true)
  expect(learner.getRaftStatus().state).toBe('learner')
  const moved = ['http://moved:2380']
  await cluster.wait(follower.cluster.updateMember({ id: idOf(learner), peerUrls: moved }))
  const { members } = await cluster.wait(follower.cluster.promoteMember({ id: idOf(learner) }))
  expect(members.filter(({ isLearner }) => isLearner)).toEqual([])
  await cluster.wait(learner.publish({ ...about(idOf(learner)), peerUrls }))
  await cluster.settled()
  for (const store of cluster.all()) {
    const own = (await store.members()).find(({ id }) => id === idOf(learner))
    expect(own).toMatchObject({ name: `m${idOf(learner)}`, peerUrls: moved, isLearner: false })
  }
  await cluster.wait(learner.put({ key: Buffer.from('k') }))
})

test('a member that lost its data is replaced in one step, reusing its URL', async () => {
  await using cluster = await startCluster()
  const leader = await cluster.leader()
  const [lost = 0n] = cluster.others(leader)
  const { name, peerUrls: urls } = about(lost)
  const early = cluster.wait(leader.cluster.replaceMember(name, urls))
  await expect(early).rejects.toMatchObject({ code: 'member-runs' })
  await cluster.wait(cluster.store(lost).close())
  cluster.stores.delete(lost)
  await cluster.clock.advance(3 * electionTimeoutMs)

  const first = await cluster.wait(leader.cluster.replaceMember(name, urls))
  const second = await cluster.wait(leader.cluster.replaceMember(name, urls))
  expect(leader.status.wasRemoved(first.member?.id ?? 0n)).toBe(true)
  const id = second.member?.id ?? 0n
  await cluster.open(id)
  await cluster.wait(cluster.store(id).publish({ ...about(id), name, peerUrls: urls }))
  await cluster.clock.until(() => leader.status.wasRemoved(lost))
  const members = await leader.members()
  expect(members.find((member) => member.id === id)).toMatchObject({ name, isLearner: false })
  expect(members).toHaveLength(3)
})

test('a retried addition does not bring back a member that was removed meanwhile', async () => {
  await using cluster = await startCluster()
  const leader = await cluster.leader()
  const add = AddedMember.create({ memberId: 77n, peerUrls, isLearner: true })
  const send = () =>
    leader.cluster.handleForwarded(MemberChangeRequest.create({ add }), new CancelSource())
  await cluster.wait(send())
  await cluster.wait(leader.cluster.removeMember({ id: add.memberId }))
  await expect(cluster.wait(send())).rejects.toMatchObject({ code: 'member-not-found' })
})

test.each([0n, 2n ** 64n - 1n])('a peer cannot add the reserved member ID %s', async (memberId) => {
  await using cluster = await startCluster()
  const leader = await cluster.leader()
  const { bootstrap } = leader.status.recorded
  const add = AddedMember.create({ memberId, peerUrls, isLearner: true })
  const request = MemberChangeRequest.create({ add })
  await expect(
    cluster.wait(leader.cluster.handleForwarded(request, new CancelSource())),
  ).rejects.toMatchObject({ code: 'configuration-invalid' })
  expect(leader.status.recorded.bootstrap).toEqual(bootstrap)
  expect(await leader.members()).toHaveLength(3)
})

test('a manually promoted replacement also replaces the lost member', async () => {
  await using cluster = await startCluster()
  const leader = await cluster.leader()
  const [lost = 0n, other = 0n] = cluster.others(leader)
  await cluster.wait(cluster.store(lost).close())
  cluster.stores.delete(lost)
  await cluster.clock.advance(3 * electionTimeoutMs)
  const added = await cluster.wait(leader.cluster.replaceMember(about(lost).name, peerUrls))
  const id = added.member?.id ?? 0n
  // It does not publish its name, so the leader does not promote it automatically.
  await cluster.open(id)
  await cluster.clock.advance(electionTimeoutMs)
  const { members } = await cluster.wait(leader.cluster.promoteMember({ id }))
  expect(new Set(members.map((member) => member.id))).toEqual(new Set([idOf(leader), other, id]))
  expect(members.filter(({ isLearner }) => isLearner)).toEqual([])
})

test('a learner is promoted automatically if configured', async () => {
  await using cluster = await startCluster({ memberLimits: { autoPromote: true } })
  const learner = await join(cluster, await cluster.leader(), true)
  await cluster.clock.until(() => learner.getRaftStatus().state === 'follower')
})

test('a removed leader transfers leadership first, and both it and the client are notified', async () => {
  await using cluster = await startCluster()
  const leader = await cluster.leader()
  const id = idOf(leader)
  const { members } = await cluster.wait(leader.cluster.removeMember({ id }))
  expect(members.map((member) => member.id)).toEqual(cluster.others(leader))
  await cluster.clock.until(() => cluster.removed.length > 0)
  expect(cluster.removed).toEqual([id])
  const next = await cluster.leader(cluster.others(leader))
  expect(next.status.wasRemoved(id)).toBe(true)
  await cluster.wait(next.put({ key: Buffer.from('k') }))
})

/** Disconnects two members for a tenth of an election timeout. */
function delayBetween(cluster: StoreCluster, one: bigint, other: bigint): void {
  cluster.network.cut(one, other)
  cluster.network.cut(other, one)
  cluster.clock.schedule(electionTimeoutMs / 10, () => cluster.network.heal())
}

test('a leader is removed even if the third member is slow to respond to its successor', async () => {
  await using cluster = await startCluster()
  const leader = await cluster.leader()
  const [one = 0n, other = 0n] = cluster.others(leader)
  delayBetween(cluster, one, other)
  const { members } = await cluster.wait(leader.cluster.removeMember({ id: idOf(leader) }))
  expect(members.map(({ id }) => id)).toEqual([one, other])
})

test('a new leader does not replace a running member that has not responded yet', async () => {
  await using cluster = await startCluster()
  const leader = await cluster.leader()
  const [next = 0n, late = 0n] = cluster.others(leader)
  delayBetween(cluster, next, late)
  await cluster.wait(leader.moveLeader(next))
  const replacing = cluster.store(next).cluster.replaceMember(about(late).name, peerUrls)
  await expect(cluster.wait(replacing)).rejects.toMatchObject({ code: 'member-runs' })
})

test('a new leader waits at most one election timeout for a member that is down', async () => {
  await using cluster = await startCluster()
  const lost = await cluster.leader()
  const next = await cluster.depose(lost)
  const startMs = cluster.clock.nowMs()
  await cluster.wait(next.cluster.replaceMember(about(idOf(lost)).name, peerUrls))
  expect(cluster.clock.nowMs() - startMs).toBeLessThan(1.1 * electionTimeoutMs)
})

test('attributes published by a removed member are ignored', async () => {
  await using cluster = await startCluster()
  const leader = await cluster.leader()
  const [removed = 0n] = cluster.others(leader)
  await cluster.wait(leader.cluster.removeMember({ id: removed }))
  await cluster.wait(leader.publish(about(removed)))
  expect(leader.status.hasParticipated(removed)).toBe(false)
  expect((await leader.members()).map(({ id }) => id)).not.toContain(removed)
})

test('concurrent membership changes are serialized', async () => {
  await using cluster = await startCluster()
  const leader = await cluster.leader()
  const asked = ['http://x:1', 'http://y:1'].map((url) =>
    leader.cluster.addMember({ peerUrls: [url], isLearner: true }),
  )
  const outcomes = await cluster.wait(Promise.allSettled(asked))
  const codes = outcomes.map((each) => (each.status === 'fulfilled' ? 'added' : each.reason.code))
  expect(codes).toEqual(['added', 'too-many-learners'])
  expect(await leader.members()).toHaveLength(4)
})

describe('just after a member has failed', () => {
  const unhealthy = { code: 'unhealthy-cluster' }

  async function withFailedFollower() {
    const cluster = await startCluster()
    const leader = await cluster.leader()
    const [failed = 0n, running = 0n] = cluster.others(leader)
    cluster.network.isolate(failed)
    return { cluster, leader, failed, running }
  }

  test.each(['follower', 'leader'])('removing the running %s is rejected', async (role) => {
    const { cluster, leader, running } = await withFailedFollower()
    await using _ = cluster
    const id = role === 'leader' ? idOf(leader) : running
    await expect(cluster.wait(leader.cluster.removeMember({ id }))).rejects.toMatchObject(unhealthy)
    await cluster.wait(leader.put({ key: Buffer.from('k') }))
  })

  test('adding a voter is rejected', async () => {
    const { cluster, leader } = await withFailedFollower()
    await using _ = cluster
    const adding = leader.cluster.addMember({ peerUrls })
    await expect(cluster.wait(adding)).rejects.toMatchObject(unhealthy)
    await cluster.wait(leader.put({ key: Buffer.from('k') }))
  })

  test('it can be removed, and a learner added, without a wait', async () => {
    const { cluster, leader, failed } = await withFailedFollower()
    await using _ = cluster
    const startMs = cluster.clock.nowMs()
    await cluster.wait(leader.cluster.addMember({ peerUrls, isLearner: true }))
    await cluster.wait(leader.cluster.removeMember({ id: failed }))
    expect(cluster.clock.nowMs() - startMs).toBeLessThan(electionTimeoutMs / 2)
  })

  test('a removal is rejected if the failure came while data moved off the member', async () => {
    await using cluster = await startCluster()
    const leader = await cluster.leader()
    const [failed = 0n, id = 0n] = cluster.others(leader)
    leader.cluster.beforeRemoval(async () => cluster.network.isolate(failed))
    await expect(cluster.wait(leader.cluster.removeMember({ id }))).rejects.toMatchObject(unhealthy)
  })

  test('a sole voter does not promote it on request', async () => {
    await using cluster = await startCluster({}, 1)
    const leader = await cluster.leader()
    const id = idOf(await join(cluster, leader, true))
    cluster.network.isolate(id)
    const promoting = leader.cluster.promoteMember({ id })
    await expect(cluster.wait(promoting)).rejects.toMatchObject(unhealthy)
    await cluster.wait(leader.put({ key: Buffer.from('k') }))
  })

  test('a sole voter promotes it automatically only once it is back', async () => {
    await using cluster = await startCluster({ memberLimits: { autoPromote: true } }, 1)
    const leader = await cluster.leader()
    const learner = await join(cluster, leader, true)
    cluster.network.isolate(idOf(learner))
    await cluster.clock.advance(5 * electionTimeoutMs)
    await cluster.wait(leader.put({ key: Buffer.from('k') }))
    cluster.network.heal()
    await cluster.clock.until(() => learner.getRaftStatus().state === 'follower')
  })
})

test('a removal waits for a member that misses a heartbeat', async () => {
  await using cluster = await startCluster()
  const leader = await cluster.leader()
  const [late = 0n, id = 0n] = cluster.others(leader)
  delayBetween(cluster, idOf(leader), late)
  await cluster.wait(leader.cluster.removeMember({ id }))
  expect(leader.status.wasRemoved(id)).toBe(true)
})
