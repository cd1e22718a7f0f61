import { expect, test } from 'vitest'
import { BodyBudget } from '../../../src/net/rpc/body-budget.js'

function setUp() {
  const evicted: string[] = []
  const holder = (name: string, isAuthenticated: boolean) => ({
    isAuthenticated,
    evict: () => void evicted.push(name),
  })
  return { budget: new BodyBudget(100), evicted, holder }
}

test('a new request evicts the oldest holder, even one that keeps sending', () => {
  const { budget, evicted, holder } = setUp()
  const slow = holder('slow', true)
  budget.hold(slow, 40)
  budget.hold(holder('second', true), 40)
  budget.hold(slow, 41)
  budget.hold(holder('new', true), 40)
  expect(evicted).toEqual(['slow'])
  expect(budget.usedBytes).toBe(80)
})

test('unauthenticated holders are evicted first and never evict an authenticated one', () => {
  const { budget, evicted, holder } = setUp()
  budget.hold(holder('user', true), 60)
  budget.hold(holder('stranger', false), 30)
  budget.hold(holder('second user', true), 30)
  budget.hold(holder('second stranger', false), 30)
  expect(evicted).toEqual(['stranger', 'second stranger'])
})

test('release frees the bytes only once', () => {
  const { budget, holder } = setUp()
  const done = holder('done', true)
  budget.hold(done, 100)
  budget.release(done)
  budget.release(done)
  expect(budget.usedBytes).toBe(0)
})
