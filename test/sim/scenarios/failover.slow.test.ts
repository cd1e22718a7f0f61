import { expect, test } from 'vitest'
import { AppendRequest, CreateTopicRequest } from '../../../src/wire/index.js'
import { SimulatedCluster } from '../simulated-cluster.js'
import { durationMs, leaderFirst, put, read } from './requests.js'

const quickMs = 250

function termAt(cluster: SimulatedCluster, name: string): number {
  return cluster.store(name).getRaftStatus().term
}

test.each([
  ['abc', 1],
  ['abc', 2],
  ['abcde', 1],
  ['abcde', 2],
])(
  'requests sent to a killed leader resume after one election (%s, seed %i)',
  async (names, seed) => {
    const cluster = await SimulatedCluster.start({ names: [...names], seed })
    const [leader, other] = await leaderFirst(cluster)
    const store = cluster.store(other)
    const { id } = await cluster.complete(store.leaseGrant({ ttl: 2 }))
    const term = termAt(cluster, other)
    cluster.kill(leader)
    const key = Buffer.from('key')
    const all = Promise.all([
      store.leaseKeepAlive({ id }),
      store.put({ key }),
      store.range({ key }),
    ])
    expect(await durationMs(cluster, () => cluster.complete(all))).toBeLessThan(quickMs)
    expect((await all)[0].ttl).toBe(2)
    expect((await cluster.complete(store.range({ key }))).kvs[0]?.version).toBe(1)
    expect(termAt(cluster, other)).toBe(term + 1)
  },
)

test.each([1, 2] as const)('failover is as quick when follower %i is behind', async (at) => {
  const cluster = await SimulatedCluster.start()
  const names = await leaderFirst(cluster)
  const [leader, behind] = [names[0], names[at]]
  cluster.network.cutLink(leader, behind)
  await put(cluster, leader, 'key', 'value')
  cluster.kill(leader)
  cluster.heal()
  expect(await durationMs(cluster, () => put(cluster, behind, 'other', ''))).toBeLessThan(quickMs)
  expect(await read(cluster, behind, 'key')).toBe('value')
})

test('a leader that restarts before any refusal is replaced at its first pre-vote', async () => {
  const cluster = await SimulatedCluster.start({ flags: ['--election-timeout=5000'] })
  const [leader, other] = await leaderFirst(cluster)
  let askedMs = Number.POSITIVE_INFINITY
  cluster.network.onSent = ({ type }) => {
    if (type === 'pre-vote-request') askedMs = Math.min(askedMs, cluster.clock.nowMs())
  }
  const killedMs = cluster.clock.nowMs()
  cluster.kill(leader, 'power')
  // With a shorter timeout, it asks before the others whatever each of them draws.
  cluster.launch(leader, ['--election-timeout=2000'])
  await put(cluster, other, 'key', 'value')
  expect(askedMs - killedMs).toBeLessThan(4800)
  expect(cluster.clock.nowMs() - askedMs).toBeLessThan(quickMs)
})

test('one follower that is refused and cut off does not depose the leader', async () => {
  const cluster = await SimulatedCluster.start()
  const [leader, other] = await leaderFirst(cluster)
  const term = termAt(cluster, leader)
  cluster.network.cutLink(leader, other)
  cluster.machine(other).peers?.refusedBy(cluster.idOf(leader))
  await cluster.advance(3000)
  cluster.heal()
  expect([await cluster.converged(), termAt(cluster, other)]).toEqual([leader, term])
})

test('a follower that alone sees the exit is elected once the other times out', async () => {
  const cluster = await SimulatedCluster.start()
  const [leader, other] = await leaderFirst(cluster)
  const id = cluster.idOf(leader)
  cluster.kill(leader, 'power')
  cluster.machine(other).peers?.refusedBy(id)
  await cluster.advance(10)
  cluster.machine(other).peers?.refusedBy(id)
  const tookMs = await durationMs(cluster, () => put(cluster, other, 'key', 'value'))
  expect(tookMs).toBeLessThan(1000 + quickMs)
})

test('the partitions of a killed member accept appends before it would time out', async () => {
  const cluster = await SimulatedCluster.start()
  const [leader, other] = await leaderFirst(cluster)
  for (const name of cluster.running) {
    await cluster.complete(cluster.topics(name).brokers.register({ brokerId: 0n }))
  }
  const topics = cluster.topics(other)
  const topic = CreateTopicRequest.create({ name: 'orders', partitions: 3, replicationFactor: 3 })
  await cluster.complete(topics.create(topic, {}))
  const appendToAll = async () => {
    for (const partition of [0, 1, 2]) {
      const records = [Buffer.from('record')]
      const request = AppendRequest.create({ topic: 'orders', partition, records })
      await cluster.complete(topics.append(request, {}))
    }
  }
  await appendToAll()
  await cluster.advance(1000)
  cluster.kill(leader)
  await cluster.advance(400)
  expect(await durationMs(cluster, appendToAll)).toBeLessThan(quickMs)
})
