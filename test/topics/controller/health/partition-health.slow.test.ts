import { expect, test, vi } from 'vitest'
import { silentLogger } from '../../../../src/base/logging/logger.js'
import { HealthLog } from '../../../../src/topics/controller/health/health-log.js'
import { assess, noPartitions } from '../../../../src/topics/controller/health/partition-health.js'
import * as partitions from '../../../../src/topics/partitions/index.js'
import { DescribeTopicRequest, ImpairedReplica } from '../../../../src/wire/index.js'
import { partitionsDirectory } from '../simulated-brokers.js'
import { SimulatedTopic } from '../simulated-topic.js'

const impairedAt = (brokerId: bigint, condition: string) =>
  ImpairedReplica.create({ brokerId, condition })

test.for([
  ['all replicas work', [], [], ''],
  ['a follower is down', [3n], [], 'underReplicated'],
  ['the leader is down', [1n], [], 'offline underReplicated'],
  ['a follower rebuilds', [], [impairedAt(2n, 'rebuilding')], 'underReplicated rebuilding'],
  ['only the leader works', [3n], [impairedAt(2n, 'out-of-space')], 'offline underReplicated'],
  [
    'two replicas are lost',
    [],
    [impairedAt(2n, 'lost'), impairedAt(3n, 'lost')],
    'lost offline underReplicated',
  ],
] as const)('assesses a partition when %s', ([, down, impaired, expected]) => {
  const facts = { replicas: [1n, 2n, 3n], leaderId: 1n, impaired }
  const health = assess(facts, (id) => !down.some((each) => each === id))
  const states = Object.keys(health).filter((state) => health[state as keyof typeof health])
  expect(states.join(' ')).toBe(expected)
})

test('logs lasting changes once, and continual changes periodically', () => {
  const lines: unknown[] = []
  const logger = {
    ...silentLogger,
    info: (message: string) => lines.push(message),
    warn: (_message: string, fields?: Record<string, unknown>) => lines.push(fields?.offline),
    with: () => logger,
  }
  const log = new HealthLog(logger)
  const sample = (...counts: number[]) => {
    for (const offline of counts) log.sample({ totals: { ...noPartitions, offline }, examples: [] })
    return lines.splice(0)
  }
  expect(sample(0, 5, 5, 0, 0, 0)).toEqual([])
  expect(sample(5, 5, 5, 5, 5, 5)).toEqual([5])
  expect(sample(11, 12, 13, 14, 15, 16, 17, 18, 19, 20, 21)).toEqual([20])
  expect(sample(0, 0, 0, 0)).toEqual(['all partitions are healthy again'])
})

test.for([
  [1, { offline: 1, underReplicated: 1 }],
  [3, { offline: 0, underReplicated: 3 }],
] as const)('counts a broker that is down at replication factor %i', async ([replicas, totals]) => {
  const topic = await SimulatedTopic.start()
  await topic.create(replicas, 3)
  const unhealthy = () => topic.at(1n).counts.unhealthy()
  expect(unhealthy()).toEqual(noPartitions)
  topic.crash(3n, false)
  await topic.clock.until(() => unhealthy().offline === totals.offline)
  expect(unhealthy()).toEqual({ ...noPartitions, ...totals })
  const request = DescribeTopicRequest.create({ name: 'orders' })
  const described = await topic.clock.complete(topic.at(1n).topics.describe(request, {}))
  const partitions = described.topic?.partitions ?? []
  expect({
    offline: partitions.filter(({ isOffline }) => isOffline).length,
    underReplicated: partitions.filter(({ isUnderReplicated }) => isUnderReplicated).length,
  }).toEqual(totals)
  await topic.startAll()
  await topic.clock.until(() => unhealthy().underReplicated + unhealthy().offline === 0)
})

test('a member that is still opening its partitions does not describe them as healthy', async () => {
  const topic = await SimulatedTopic.withReplicas(3)
  const { clock } = topic
  for (const id of [1n, 3n]) topic.crash(id, false)
  const open = partitions.openPartitionGroups
  let finishOpening = () => {}
  using _slowed = vi.spyOn(partitions, 'openPartitionGroups').mockImplementation((options) =>
    new Promise((resolve) => {
      finishOpening = resolve
    }).then(() => open(options)),
  )
  topic.start(1n)
  await clock.advance(5000)
  const describing = topic
    .at(1n)
    .topics.describe(DescribeTopicRequest.create({ name: 'orders' }), {})
  await clock.advance(100)
  finishOpening()
  expect((await clock.complete(describing)).topic?.partitions).toMatchObject([
    { isUnderReplicated: true },
  ])
})

test.for([
  [1, [1n]],
  [3, [1n, 2n]],
] as const)(
  'a lost partition with %i replicas fails until the loss is accepted',
  async ([replicas, damaged]) => {
    const topic = await SimulatedTopic.withReplicas(replicas)
    const accept = () =>
      topic.clock.complete(topic.at(3n).topics.acceptLoss({ name: 'orders', partition: 0 }, {}))
    await topic.append('first')
    await expect(accept()).rejects.toMatchObject({ code: 'partition-not-lost' })
    await topic.clock.until(() => topic.hosts.every((id) => topic.status(id)?.endOffset === 1))
    for (const id of damaged) {
      topic.crash(id, false)
      topic.disk(id).erase(partitionsDirectory)
    }
    await topic.startAll()
    await topic.clock.until(() =>
      topic.running.every(({ counts }) => counts.unhealthy().lost === 1),
    )
    const lost = {
      code: 'partition-data-lost',
      message: expect.stringMatching(
        /\/data\/partitions.* on broker m1.*: metastore topic accept-loss orders --partition 0$/,
      ),
    }
    const startedMs = topic.clock.nowMs()
    for (const via of topic.ids) {
      await expect(topic.append('rejected', via)).rejects.toMatchObject(lost)
      await expect(topic.read(via)).rejects.toMatchObject(lost)
    }
    expect(topic.clock.nowMs() - startedMs).toBeLessThan(1000)
    const accepted = await accept()
    expect(accepted.lost.map(({ brokerId }) => brokerId)).toEqual(damaged)
    expect(await topic.append('second', 2n)).toBe(accepted.endOffset)
    const kept = replicas === 1 ? [] : ['first']
    expect(await topic.read(1n, { earliest: true })).toEqual([...kept, 'second'])
    await topic.clock.until(() => topic.at(2n).counts.unhealthy().underReplicated === 0)
  },
)

/** Member 2 is intact, member 3 is down, and the replicas on `damaged` have given up waiting for it. */
async function withBrokerDown(damaged: readonly bigint[]): Promise<SimulatedTopic> {
  const topic = await SimulatedTopic.withReplicas(3)
  await topic.append('first')
  await topic.clock.until(() => topic.hosts.every((id) => topic.status(id)?.endOffset === 1))
  topic.crash(3n, false)
  for (const id of damaged) {
    topic.crash(id, false)
    topic.disk(id).erase(partitionsDirectory)
    topic.start(id)
  }
  await topic.clock.advance(30_000)
  expect(topic.status(1n)?.condition).toBe('lost')
  return topic
}

const acceptLoss = (topic: SimulatedTopic) =>
  topic.clock.complete(topic.at(2n).topics.acceptLoss({ name: 'orders', partition: 0 }, {}))

test('a partition whose rebuild waits for a broker is offline, and never lost', async () => {
  const topic = await withBrokerDown([1n])
  const waiting = { lost: 0, offline: 1, underReplicated: 1, rebuilding: 1 }
  expect(topic.running.map(({ counts }) => counts.unhealthy())).toEqual([waiting, waiting])
  const describing = topic
    .at(2n)
    .topics.describe(DescribeTopicRequest.create({ name: 'orders' }), {})
  expect((await topic.clock.complete(describing)).topic?.partitions).toMatchObject([
    { isOffline: true, impaired: [{ brokerId: 1n, condition: 'rebuilding' }] },
  ])
  await expect(topic.read(2n)).rejects.toMatchObject({ code: 'partition-leaderless' })
  await expect(acceptLoss(topic)).rejects.toThrow('start its brokers that are down, or remove them')

  // The broker is reachable before its replica responds.
  topic.network(topic.groupId).isolate(3n)
  await topic.startAll()
  const reading = topic.read(2n)
  topic.clock.schedule(1500, () => topic.heal())
  expect(await reading).toEqual(['first'])
  await topic.clock.until(() => topic.at(2n).counts.unhealthy().underReplicated === 0)
})

test('a partition is lost once the broker that its rebuild waits for is removed', async () => {
  const topic = await withBrokerDown([1n])
  await topic.clock.complete(topic.at(2n).store.cluster.removeMember({ id: 3n }))
  await expect(topic.read(2n)).rejects.toMatchObject({ code: 'partition-data-lost' })
  await acceptLoss(topic)
  expect(await topic.read(2n)).toEqual(['first'])
})

test('a partition with a damaged majority is lost although a broker is down', async () => {
  const topic = await withBrokerDown([1n, 2n])
  expect(topic.at(2n).counts.unhealthy().lost).toBe(1)
  await expect(topic.read(2n)).rejects.toThrow('first try to start m3')
})
