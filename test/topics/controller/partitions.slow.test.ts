import { afterAll, beforeAll, expect, test } from 'vitest'
import { TopicsService } from '../../../src/wire/generated/services.js'
import {
  Broker,
  CreatePartitionsRequest,
  DescribeQuorumRequest,
  ElectPreferredLeadersRequest,
  ListReassignmentsRequest,
  Reassignment,
  ReassignPartitionsRequest,
} from '../../../src/wire/index.js'
import { waitFor } from '../../support/wait-for.js'
import { TopicsCluster } from './topics-cluster.js'

let cluster: TopicsCluster

beforeAll(async () => {
  cluster = await TopicsCluster.create()
})

afterAll(() => cluster[Symbol.asyncDispose]())

test('adding partitions preserves the existing ones', async () => {
  const a = cluster.at('a')
  await a.create('growing', 1, 3)
  await a.append('growing', 0, 'kept')
  const grow = (partitions: number) =>
    a.raw.call(
      TopicsService.createPartitions,
      CreatePartitionsRequest.create({ name: 'growing', partitions }),
    )
  const { topic, warnings } = await grow(3)
  expect([topic?.partitions.length, warnings]).toEqual([3, []])
  expect(await cluster.at('b').append('growing', 2, 'new')).toBe(0)
  expect(await cluster.at('c').read('growing', 0)).toEqual(['kept'])
  expect(await a.failure(grow(2))).toMatch(
    /^INVALID_ARGUMENT: topic growing already has 3 partitions/,
  )
})

test('a partition moves to another broker with its records', async () => {
  const a = cluster.at('a')
  const { topic } = await a.create('moving', 1, 1)
  await a.append('moving', 0, '1', '2')
  const from = topic?.partitions[0]?.replicas[0]?.name ?? ''
  const to = from === 'a' ? 'b' : 'a'
  const move = (...names: readonly string[]) => {
    const replicas = names.map((name) => Broker.create({ name }))
    const reassignments = [Reassignment.create({ partition: 0, replicas })]
    const request = ReassignPartitionsRequest.create({ name: 'moving', reassignments })
    return a.raw.call(TopicsService.reassignPartitions, request)
  }
  await move(to)
  await waitFor('the partition has moved', async () => {
    const request = ListReassignmentsRequest.create()
    const { topics } = await a.raw.call(TopicsService.listReassignments, request)
    return topics.length === 0
  })
  expect((await a.describe('moving')).partitions[0]?.replicas.map(({ name }) => name)).toEqual([to])
  expect(await a.append('moving', 0, '3')).toBe(2)
  expect(await a.read('moving', 0)).toEqual(['1', '2', '3'])
  expect(await a.failure(move('x'))).toContain('to x: not a registered broker')
  expect(await a.failure(move('a', 'b'))).toContain('needs exactly 1 distinct')
})

test('reports quorum status and elects preferred leaders', async () => {
  const a = cluster.at('a')
  const { topic } = await a.create('watched', 2, 3)
  await a.append('watched', 1, 'one')
  const elect = ElectPreferredLeadersRequest.create({ name: 'watched' })
  const elected = await a.raw.call(TopicsService.electPreferredLeaders, elect)
  expect(elected.topic?.partitions.map(({ leaderId }) => leaderId)).toEqual(
    topic?.partitions.map(({ replicas }) => replicas[0]?.brokerId),
  )
  const request = DescribeQuorumRequest.create({ name: 'watched' })
  const { replicas, failures } = await a.raw.call(TopicsService.describeQuorum, request)
  expect(failures).toEqual([])
  expect(replicas.map(({ partition }) => partition)).toEqual([0, 0, 0, 1, 1, 1])
  const leaders = replicas.filter(({ state }) => state === 'leader')
  expect(leaders.map(({ endOffset }) => endOffset)).toEqual([0, 1])
  expect(leaders.map(({ followers }) => followers.length)).toEqual([2, 2])
  await waitFor('the followers have everything', async () => {
    const quorum = await a.raw.call(TopicsService.describeQuorum, request)
    return quorum.replicas.flatMap(({ followers }) => followers).every(({ lag }) => lag === 0)
  })
})

test('metrics count topics and partitions', async () => {
  const a = cluster.at('a')
  const scrape = async () => {
    const text = await (await fetch(`http://${cluster.members.endpoints[0]}/metrics`)).text()
    return (name: string) => Number(new RegExp(`^${name} (.*)$`, 'm').exec(text)?.[1])
  }
  const before = await scrape()
  await a.create('counted', 2, 3)
  const between = await scrape()
  await a.delete('counted')
  const after = await scrape()
  const changes = (name: string) => [between(name) - before(name), after(name) - between(name)]
  expect(changes('metastore_topics_created_total')).toEqual([1, 0])
  expect(changes('metastore_topics_deleted_total')).toEqual([0, 1])
  expect(changes('metastore_partitions_deleted_total')).toEqual([0, 2])
  expect(changes('metastore_partition_groups')).toEqual([2, -2])
  expect(changes('metastore_partition_groups_started_total')).toEqual([2, 0])
  expect(changes('metastore_partition_groups_stopped_total')).toEqual([0, 2])
  expect(changes('metastore_topic_leader_wait_seconds_count')).toEqual([1, 0])
})
