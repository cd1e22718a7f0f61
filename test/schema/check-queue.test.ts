import { expect, test } from 'vitest'
import { connectionOf } from '../../src/base/budgets/fair-queue.js'
import { CheckQueue, type QueuedCheck, type ThreadRole } from '../../src/schema/check-queue.js'
import { FakeClock } from '../support/fake-clock.js'

function start() {
  const clock = new FakeClock()
  const queue = new CheckQueue<QueuedCheck>(clock)
  const add = (prefix: string, user: string, needsMain = false, home?: ThreadRole) => {
    const check = { prefix, client: connectionOf(user, prefix), needsMain, home }
    queue.waiting.add(check)
    return check
  }
  const run = (prefix: string, user: string, cpuMs: number) => {
    const check = add(prefix, user)
    queue.start(check)
    queue.finish(check, cpuMs)
  }
  const next = () => [queue.next('main')?.prefix, queue.next('spare')?.prefix]
  return { clock, add, run, next }
}

test("one user's slow prefixes wait for another user, whatever their connections", () => {
  const { add, run, next } = start()
  run('a/', 'ann', 2000)
  for (const prefix of ['b/', 'c/', 'd/']) add(prefix, 'ann')
  add('e/', 'bob')
  expect(next()).toEqual(['e/', 'e/'])
})

test('the spare thread prefers a prefix that was quick to new ones of the same user', () => {
  const { add, run, next } = start()
  run('quick/', 'ann', 5)
  add('new/', 'ann')
  add('quick/', 'ann')
  expect(next()).toEqual(['new/', 'quick/'])
})

test('slow and large checks stay off the spare thread, until the prefix is quick again', () => {
  const { add, run, next } = start()
  run('slow/', 'ann', 400)
  add('slow/', 'ann')
  add('large/', 'bob', true)
  expect(next()).toEqual(['large/', undefined])
  run('slow/', 'ann', 399)
  expect(next()).toEqual(['large/', 'slow/'])
})

test('a check waits for the thread that has its settings, unless it is too slow for that one', () => {
  const { add, run, next } = start()
  add('a/', 'ann', false, 'spare')
  expect(next()).toEqual([undefined, 'a/'])
  run('a/', 'ann', 400)
  expect(next()).toEqual(['a/', undefined])
  add('b/', 'bob', false, 'main')
  expect(next()).toEqual(['b/', undefined])
})

test('a slow prefix does not starve behind a busy one', async () => {
  const { clock, add, run, next } = start()
  run('slow/', 'ann', 2000)
  add('slow/', 'ann')
  add('busy/', 'bob')
  expect(next()[0]).toBe('busy/')
  await clock.advance(2000)
  run('busy/', 'bob', 1900)
  expect(next()[0]).toBe('slow/')
})
