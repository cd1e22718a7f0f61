import { expect, test } from 'vitest'
import { placePartitions } from '../../../../src/topics/controller/placement/placement.js'
import { replicaCapacity } from '../../../../src/topics/controller/placement/replica-capacity.js'
import { seededRandom } from '../../../support/seeded-random.js'

test('placement stays within every limit, and fails only if nothing fits', () => {
  const random = seededRandom(1)
  for (let round = 0; round < 500; round++) {
    const brokers = Array.from({ length: 1 + random.below(5) }, (_, index) => {
      return { id: BigInt(index + 1), preferred: random.below(3), room: random.below(12) }
    })
    const partitions = 1 + random.below(10)
    const replicationFactor = 1 + random.below(brokers.length)
    const usable = brokers.reduce((sum, { room }) => sum + Math.min(room, partitions), 0)
    const placed = placePartitions({ partitions, replicationFactor }, brokers)
    expect(placed?.map((ids) => new Set(ids).size)).toEqual(
      usable < partitions * replicationFactor
        ? undefined
        : Array(partitions).fill(replicationFactor),
    )
    const assigned = placed?.flat() ?? []
    const isOver = ({ id, room }: (typeof brokers)[number]) =>
      assigned.filter((each) => each === id).length > room
    expect(brokers.filter(isOver)).toEqual([])
  }
})

test('a configured limit replaces the default, and never stops replicas that fit', () => {
  const heapBytes = 200 * 1024 * 1024
  const capacities = [0, 10, 50_000].map((limit) => replicaCapacity(heapBytes, limit))
  expect(capacities.map(({ limit }) => limit)).toEqual([5120, 10, 50_000])
  expect(capacities.map((each) => each.runnable(10_000))).toEqual([10_320, 10_320, 50_000])
  expect(capacities.map((each) => each.runnable(40_000))).toEqual([5120, 320, 50_000])
})
