import { AssertionError } from 'node:assert'
import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import type { LeaderListener } from '../../../src/topics/partitions/index.js'
import { cases } from '../../support/effort.js'
import type { AlterGroups } from './simulated-brokers.js'
import { TopicsRun } from './topics-run.js'

test('after random crashes, replicas match assignments and acknowledged records appear exactly once', async () => {
  const play = fc.property(fc.nat(), (seed) => new TopicsRun(seed).play())
  await fc.assert(play, { numRuns: cases(5) })
})

test('a delayed append does not reach a topic that was re-created', () => new TopicsRun(10).play())

const plantedBugs: Record<string, AlterGroups> = {
  'an append that is repeated is done twice': (groups) => ({
    ...groups,
    append: (id, records, { origin: _, ...options } = {}) => groups.append(id, records, options),
  }),
  'deleted topics go on running': (groups) => ({ ...groups, remove: async () => {} }),
  'somebody is recorded as the leader who does not lead': (groups, memberId) => ({
    ...groups,
    onLeaderChange: (listener) =>
      groups.onLeaderChange((id, leader, term) => {
        listener(id, leader === memberId ? 0n : memberId, term)
      }),
  }),
}

test.each(Object.entries(plantedBugs))('detects when %s', async (_bug, alter) => {
  const play = async () => {
    // The first seed finds each of them. The others allow for changes in timing.
    for (let seed = 1; seed <= 20; seed++) await new TopicsRun(seed, alter).play()
  }
  await expect(play()).rejects.toThrow(AssertionError)
})

/** Simulates deriving group IDs from the name of the only topic. Everything else works normally. */
const reusingIds: AlterGroups = (groups) => {
  const reused = (id: bigint): bigint => BigInt.asUintN(16, id) + 0x10000n
  const running = new Set<bigint>()
  let listener: LeaderListener = () => {}
  return {
    ...groups,
    start: async (group) => {
      await groups.start({ ...group, id: reused(group.id) })
      running.add(group.id)
      const { leaderId = 0n, term = 0 } = groups.status(reused(group.id)) ?? {}
      listener(group.id, leaderId, term)
    },
    onLeaderChange: (given) => {
      listener = given
      return groups.onLeaderChange((changed, ...leader) => {
        for (const id of running) if (reused(id) === changed) listener(id, ...leader)
      })
    },
    remove: async (id) => void running.delete(id),
    list: () => [...running],
    has: (id) => running.has(id),
    status: (id) => (running.has(id) ? groups.status(reused(id)) : undefined),
    append: (id, ...rest) => groups.append(reused(id), ...rest),
    read: (id, ...rest) => groups.read(reused(id), ...rest),
    confirmLeadership: (id, ...rest) => groups.confirmLeadership(reused(id), ...rest),
    transferLeadership: (id, ...rest) => groups.transferLeadership(reused(id), ...rest),
    changeReplicas: (id, ...rest) => groups.changeReplicas(reused(id), ...rest),
  }
}

test("detects a topic that reuses an earlier topic's groups", async () => {
  const play = async () => {
    // The first seed finds it. The others allow for changes in timing.
    for (let seed = 8; seed <= 100; seed++)
      await new TopicsRun(seed, reusingIds, { names: ['a'], replicas: [3] }).play()
  }
  const { actual, expected } = await play().catch((error) => error)
  expect(actual.records).toBeGreaterThan(expected.records)
})
