import { expect, test } from 'vitest'
import { maxWaitingRequests } from '../../../src/base/budgets/fair-budget.js'
import { callBytes, MemoryBudget } from '../../../src/base/budgets/memory-budget.js'
import { SharedLimit } from '../../../src/base/budgets/shared-limit.js'
import { FakeClock } from '../../support/fake-clock.js'

function fill(limit: SharedLimit, identity: string, amount = 1): number {
  let count = 0
  while (count < 1_000_000 && limit.tryTake(identity, amount)) count++
  return count
}

test('each identity that takes all it can leaves room for the next', () => {
  const limit = new SharedLimit(1000)
  expect(['a', 'b', 'c', 'a'].map((name) => fill(limit, name))).toEqual([800, 160, 32, 0])
  limit.release('a', 800)
  expect([fill(limit, 'b'), limit.heldBy('a')]).toEqual([614, 0])
})

test('a full limit still grants what it guarantees', () => {
  const limit = new SharedLimit(10, 2)
  expect([...'abcd'].map((name) => fill(limit, name))).toEqual([8, 2, 2, 2])
})

test('one user and an anonymous client cannot fill a queue, however large the member', () => {
  const { calls, anonymousCalls } = new MemoryBudget(new FakeClock(), 2 ** 40)
  const open = fill(calls, 'user', callBytes) + fill(anonymousCalls, 'connection', callBytes)
  expect(open).toBeLessThan(maxWaitingRequests)
})
