import { expect, test } from 'vitest'
import type { TopicMetadata } from '../../../../src/topics/controller/index.js'
import {
  planDrain,
  planGrowth,
  planReplicaCount,
} from '../../../../src/topics/controller/placement/resize-plan.js'

function topicOn(...partitions: bigint[][]): TopicMetadata {
  const unset = { moves: new Map(), leaving: new Map(), config: new Map() }
  return { ...unset, name: 't', id: 1, modRevision: 1, replicationFactor: 3, partitions }
}

function remaining(members: bigint[], room = 10) {
  return { members, room: new Map(members.map((id) => [id, room])) }
}

test('drained replicas are spread across the remaining brokers', () => {
  const { targets } = planDrain(topicOn([1n], [1n], [2n]), 1n, remaining([2n, 3n]), () => true)
  expect([...targets.values()]).toEqual([[2n], [3n]])
})

test('a replica is not dropped because the other brokers are full', () => {
  const plan = planDrain(topicOn([1n, 2n]), 1n, remaining([2n, 3n], 0), () => true)
  expect(plan.obstacle).toContain('has no broker to move to')
})

test('a vacancy is left only beside a working majority', () => {
  const plan = (damaged?: bigint) =>
    planDrain(topicOn([1n, 2n, 3n]), 1n, remaining([2n, 3n]), (_, id) => id !== damaged)
  expect(plan()).toEqual({ targets: new Map(), pending: 0 })
  expect(plan(2n).obstacle).toContain('too few working replicas')
})

test('a move to the leaving member is redirected', () => {
  const topic = { ...topicOn([2n]), moves: new Map([[0, [1n]]]) }
  expect(planDrain(topic, 1n, remaining([2n]), () => true).targets.get(0)).toEqual([2n])
})

test('partitions grow up to the replication factor, unless they have a lost broker', () => {
  const targets = planGrowth(topicOn([1n], [9n], [1n, 2n, 3n]), remaining([1n, 2n, 3n, 4n]))
  expect([...targets]).toEqual([[0, [1n, 2n, 3n]]])
})

test('no replica is dropped while only half of them work', () => {
  const topic = { ...topicOn([1n, 2n]), replicationFactor: 1 }
  const plan = (damaged?: bigint) =>
    planReplicaCount(topic, remaining([1n, 2n]).room, (_, id) => id !== damaged)
  expect(plan().get(0)).toEqual([1n])
  expect(() => plan(2n)).toThrow('too few working replicas')
})
