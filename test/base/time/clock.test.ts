import { expect, test, vi } from 'vitest'
import { pause, scheduleInSteps, systemClock } from '../../../src/base/time/clock.js'
import { FakeClock } from '../../support/fake-clock.js'

const dayMs = 86_400_000
const never = Number.POSITIVE_INFINITY

test.each([2 ** 31, never])('a delay of %d ms does not fire before a short one', async (ms) => {
  const callback = vi.fn()
  const timer = systemClock.schedule(ms, callback)
  // Node replaces a delay that is too long with 1 ms, and fires equal delays in order.
  await pause(systemClock, 1, undefined)
  timer.cancel()
  expect(callback).not.toHaveBeenCalled()
})

test.each([2 ** 31, 2 ** 32 - 2, 365 * dayMs])('the steps add up to %d ms', async (delayMs) => {
  const clock = new FakeClock()
  const firedAtMs: number[] = []
  scheduleInSteps(clock, delayMs, () => firedAtMs.push(clock.nowMs()))
  await clock.advance(3 * delayMs)
  expect(firedAtMs).toEqual([delayMs])
  expect(clock.longestDelayMs).toBeLessThan(2 ** 31)
})

test.each([0, 30, 365])('an infinite delay can be canceled after %d days', async (days) => {
  const clock = new FakeClock()
  const timer = scheduleInSteps(clock, never, () => {})
  await clock.advance(days * dayMs)
  expect(clock.timerCount).toBe(1)
  timer.cancel()
  expect(clock.timerCount).toBe(0)
})
