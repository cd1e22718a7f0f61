import { expect, test } from 'vitest'
import { ResponseMemory } from '../../../src/base/budgets/response-memory.js'
import { ReadBudget } from '../../../src/store/kv/read-budget.js'
import { FakeClock } from '../../support/fake-clock.js'

const mebibyte = 1024 * 1024

/** Event loop turns that the test ends manually. */
class Turns {
  #waiting: (() => void)[] = []

  readonly next = (): Promise<void> => new Promise((resolve) => this.#waiting.push(resolve))

  async end(): Promise<void> {
    for (const go of this.#waiting.splice(0)) go()
    await new Promise((resolve) => setImmediate(resolve))
  }
}

function setUp(capacity: number, nextTurn: () => Promise<void>) {
  const clock = new FakeClock()
  const memory = new ResponseMemory(clock, { capacity, maxResponseBytes: capacity })
  return { clock, memory, budget: new ReadBudget(memory, nextTurn) }
}

test('a response is charged until the end of the event loop turn that delivers it', async () => {
  const turns = new Turns()
  const { memory, budget } = setUp(10 * mebibyte, turns.next)
  budget.run((share) => share.take(6 * mebibyte))
  const second = budget.run((share) => share.take(6 * mebibyte))
  expect(memory.waitingCount).toBe(1)
  await turns.end()
  await second
  await turns.end()
  expect(memory.used).toBe(0)
})

test('a failed read releases its budget immediately', async () => {
  const { memory, budget } = setUp(10 * mebibyte, new Turns().next)
  const failing = budget.run((share) => {
    share.take(9 * mebibyte)
    throw new Error('gone')
  })
  expect(memory.used).toBe(0)
  await expect(failing).rejects.toThrow('gone')
})

test('after a large synchronous response, other work gets equal time before the next read', async () => {
  const { clock, budget } = setUp(100 * mebibyte, () => new Promise(setImmediate))
  await budget.run((share) => share.take(mebibyte / 2))
  expect(budget.turn({})).toBe(undefined)
  await budget.run((share) => share.take(4 * mebibyte))
  const begun: string[] = []
  const read = async (name: string, bytes: number) => {
    await budget.turn({})
    begun.push(name)
    await budget.run((share) => share.take(bytes))
  }
  const reads = [read('large', 4 * mebibyte), read('small', 10), read('next', 10)]
  await clock.advance(3)
  expect(begun).toEqual([])
  await clock.advance(1)
  expect(begun).toEqual(['large'])
  await clock.advance(4)
  await Promise.all(reads)
  expect(begun).toEqual(['large', 'small', 'next'])
  await new Promise(setImmediate)
  expect(budget.turn({})).toBe(undefined)
})
