import { expect, test } from 'vitest'
import { SimulatedTopic } from '../simulated-topic.js'

test.each([
  ['taken back', [], [1n]],
  ['given another target', [3n], [3n]],
])('a move that is %s after its target became a voter loses no records', async (_, to, hosts) => {
  const topic = await SimulatedTopic.withReplicas(1)
  await topic.append('one')
  await topic.move([2n])
  await topic.clock.until(() => topic.status(1n)?.replicas.includes(2n) === true)
  topic.network(topic.groupId).isolate(2n)
  await topic.move(to)
  await topic.clock.advance(3_000)
  topic.heal()
  await topic.clock.advance(15_000)
  expect([topic.hosts, await topic.moves()]).toEqual([hosts, []])
  await topic.append('two')
  expect(await topic.read()).toEqual(['one', 'two'])
})

test('a new replica is promoted, and the old one removed, only after it catches up', async () => {
  const topic = await SimulatedTopic.withReplicas(2)
  topic.network(topic.groupId).isolate(3n)
  await topic.move([1n, 3n])
  await topic.clock.advance(15_000)
  expect([topic.status(1n)?.replicas, await topic.moves()]).toEqual([[1n, 2n], [[1n, 3n]]])
  await topic.append('one')
  topic.heal()
  await topic.clock.until(() => !topic.hosts.includes(2n))
  expect([topic.status(3n)?.endOffset, await topic.moves()]).toEqual([1, []])
})

test('a replica is kept while it is needed for quorum', async () => {
  const topic = await SimulatedTopic.withReplicas(2)
  await topic.move([2n, 3n])
  await topic.clock.until(() => topic.status(3n)?.replicas.includes(3n) === true)
  await topic.clock.until(() => topic.status(1n)?.role !== 'leader')
  topic.crash(2n, false)
  await topic.clock.advance(30_000)
  expect(await topic.append('one')).toBe(0)
})

test('a move to an offline broker can be canceled', async () => {
  const topic = await SimulatedTopic.withReplicas(1)
  topic.crash(3n, false)
  await topic.move([3n])
  await topic.clock.advance(3_000)
  await topic.move([])
  await topic.clock.advance(1_000)
  expect([await topic.moves(), await topic.append('one')]).toEqual([[], 0])
})

test('a broker regains a partition only after learning that it lost it', async () => {
  const topic = await SimulatedTopic.withReplicas(2)
  topic.network().isolate(2n)
  await topic.move([1n, 3n])
  await topic.clock.advance(3_000)
  await topic.move([1n, 2n])
  await topic.clock.advance(3_000)
  expect(topic.status(1n)?.replicas).toEqual([1n, 3n])
  topic.heal()
  await topic.clock.until(() => !topic.hosts.includes(3n))
  expect(await topic.append('one')).toBe(0)
})

test('the target of a move cannot be unregistered, and topic deletion waits for it', async () => {
  const topic = await SimulatedTopic.withReplicas(1)
  topic.crash(3n, false)
  await topic.move([3n])
  for (const brokerId of [1n, 3n]) {
    const leaving = topic.clock.complete(topic.at(1n).topics.brokers.unregister({ brokerId }))
    await expect(leaving).rejects.toMatchObject({ code: 'broker-in-use' })
  }
  const failures = [expect.stringContaining('broker m3')]
  expect(await topic.delete()).toMatchObject({ raftGroupsStopped: 0, failures })
})

test.each([1, 2, 3, 4, 5, 6])(
  'the only replica is re-elected if it crashes just as the old one learns of its removal (seed %i)',
  async (seed) => {
    const topic = new SimulatedTopic(seed)
    await topic.startAll()
    await topic.create(1)
    await topic.move([2n])
    // The appends make the old replica's log longer than the new replica's durable log.
    while (topic.status(1n)?.replicas.includes(1n) === true) {
      if (topic.status(2n)?.role === 'leader') topic.beginAppend('one', 2n).catch(() => {})
      await topic.clock.advance(1)
    }
    topic.crash(2n, false)
    await topic.startAll()
    await topic.clock.advance(15_000)
    await topic.append('two')
    expect([topic.hosts, (await topic.read()).at(-1)]).toEqual([[2n], 'two'])
  },
)

test('the only replica of a new partition moves under continuous appends', async () => {
  const topic = await SimulatedTopic.withReplicas(1)
  await topic.move([2n])
  for (let elapsedMs = 0; elapsedMs < 2_000 && topic.hosts.includes(1n); elapsedMs++) {
    topic.beginAppend('one').catch(() => {})
    await topic.clock.advance(1)
  }
  expect(topic.hosts).toEqual([2n])
})

test('a move completes promptly if the leaving replica is re-elected', async () => {
  const topic = await SimulatedTopic.withReplicas(2)
  await topic.move([3n, 2n])
  await topic.clock.until(() => {
    const status = topic.status(3n)
    return status?.role === 'leader' && !status.replicas.includes(1n)
  })
  topic.crash(3n, false)
  await topic.startAll()
  await topic.clock.advance(20_000)
  expect([topic.hosts, await topic.append('one')]).toEqual([[2n, 3n], 0])
})
