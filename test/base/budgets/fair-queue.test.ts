import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { CancelSource } from '../../../src/base/async/cancel-signal.js'
import { FairBudget, maxWaitingRequests } from '../../../src/base/budgets/fair-budget.js'
import { connectionOf, FairQueue } from '../../../src/base/budgets/fair-queue.js'

const drain = (queue) => Array.from({ length: queue.size }, () => queue.shift())

test('a small item passes the large ones of other clients, but not those of its own', () => {
  const queue = new FairQueue<string>()
  for (const name of ['a1', 'a2', 'b1']) queue.push(name[0], 1000, name)
  queue.push('a', 1, 'a3')
  queue.push('c', 1, 'c1')
  const order = drain(queue)
  expect(order[0]).toBe('c1')
  expect(order.slice(3)).toEqual(['a2', 'a3'])
})

test('waiting clients are served in order, and within one item each of equal shares', async () => {
  const costs = fc.array(fc.integer({ min: 1, max: 100 }), { minLength: 1, size: 'medium' })
  await fc.assert(
    fc.property(fc.tuple(costs, costs), (lanes) => {
      const queue = new FairQueue<[number, number]>()
      for (const [client, lane] of lanes.entries()) {
        for (const [index, cost] of lane.entries()) queue.push(`${client}`, cost, [client, index])
      }
      const served = [0, 0]
      const used = [0, 0]
      while (queue.has('0') && queue.has('1')) {
        const [client, index] = queue.shift()
        expect(index).toBe(served[client]++)
        used[client] += lanes[client][index]
        expect(Math.abs(used[0] - used[1])).toBeLessThanOrEqual(100)
      }
    }),
  )
})

test('a stream of new clients does not starve a large item', () => {
  const queue = new FairQueue<string>()
  queue.push('large', 100, 'large')
  const served = Array.from({ length: 101 }, (_, index) => {
    queue.push(`${index}`, 1, 'small')
    return queue.shift()
  })
  expect(served).toContain('large')
})

test('a withdrawn item costs nothing, and a late charge delays its client', () => {
  const queue = new FairQueue<string>()
  const withdrawn = queue.push('a', 1000, 'withdrawn')
  queue.push('a', 1, 'a')
  queue.push('b', 2, 'b')
  queue.push('c', 1, 'c')
  queue.charge('c', 5)
  expect([queue.remove(withdrawn), queue.remove(withdrawn)]).toEqual([true, false])
  expect(drain(queue)).toEqual(['a', 'b', 'c'])
})

test('a budget grants an oversized amount alone, and a canceled waiter unblocks the next', async () => {
  const budget = new FairBudget(10)
  expect(budget.acquire(6, {})).toBeUndefined()
  const signal = new CancelSource()
  const canceled = budget.acquire(5, { signal })
  const small = budget.acquire(4, {})
  const oversized = budget.acquire(50, {})
  expect(budget.used).toBe(6)
  signal.abort(undefined)
  await expect(canceled).rejects.toMatchObject({ code: 'context-canceled' })
  await small
  budget.release(6)
  expect(budget.used).toBe(4)
  budget.release(4)
  await oversized
  expect([budget.used, budget.waitingCount]).toEqual([50, 0])
})

test('a budget cannot get back more than was taken', () => {
  const budget = new FairBudget(10)
  void budget.acquire(4, {})
  expect(() => budget.release(5)).toThrow('invariant violated')
  expect(budget.used).toBe(4)
})

test('a budget rejects only when its queue is full', async () => {
  const budget = new FairBudget(1)
  for (let count = 0; count <= maxWaitingRequests; count++) void budget.acquire(1, {})
  expect(budget.waitingCount).toBe(maxWaitingRequests)
  await expect(budget.acquire(1, {})).rejects.toMatchObject({ code: 'too-many-requests' })
})

test('a budget runs work in turn, and is released when the work fails', async () => {
  const budget = new FairBudget(1)
  const failing = budget.run(1, {}, () => Promise.reject(new Error('failed')))
  const next = budget.run(1, {}, async () => budget.used)
  expect(budget.waitingCount).toBe(1)
  await expect(failing).rejects.toThrow('failed')
  expect([await next, budget.used]).toEqual([1, 0])
})

test("a user's connections take turns within one share", () => {
  const queue = new FairQueue<string>()
  for (const name of ['a1', 'a2', 'a3', 'b1']) {
    for (let count = 0; count < 100; count++) queue.push(connectionOf(name[0], name), 1, name)
  }
  const served = { a1: 0, a2: 0, a3: 0, b1: 0 }
  for (let count = 0; count < 120; count++) served[queue.shift()]++
  expect(served).toEqual({ a1: 20, a2: 20, a3: 20, b1: 60 })
})
