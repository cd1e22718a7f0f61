import { describe, expect, test } from 'vitest'
import type { Clock } from '../../../../src/base/time/clock.js'
import { ServingClock } from '../../../../src/consensus/driver/leader/leader-health.js'
import { FakeClock } from '../../../support/fake-clock.js'

const intervalMs = 100

/** Returns how far the serving clock advances when `served` is called after each gap. */
async function chargedFor(gapsMs: readonly number[], heartbeatMs = intervalMs): Promise<number> {
  const real = new FakeClock()
  const clock = new ServingClock(real, heartbeatMs)
  const startMs = clock.nowMs()
  for (const gapMs of gapsMs) {
    await real.advance(gapMs)
    clock.served()
  }
  return clock.nowMs() - startMs
}

describe('the serving clock', () => {
  test('follows real time while requests are served', async () => {
    expect(await chargedFor([100, 130, 200, 100])).toBe(530)
    expect(await chargedFor([1000, 1900], 1000)).toBe(2900)
  })

  test('charges 200 ms for an isolated stall', async () => {
    expect(await chargedFor([60_000, 100, 60_000])).toBe(500)
  })

  test('keeps running under sustained overload', async () => {
    expect(await chargedFor([1000, 1000, 1000, 400])).toBe(1600)
  })

  test('holds a timer during a stall, without spinning', async () => {
    const real = new FakeClock()
    let timers = 0
    const counting: Clock = {
      nowMs: () => real.nowMs(),
      schedule: (delayMs, callback) => {
        timers++
        return real.schedule(delayMs, callback)
      },
    }
    const clock = new ServingClock(counting, intervalMs)
    const fired: string[] = []
    clock.schedule(201, () => fired.push('kept'))
    const canceled = clock.schedule(201, () => fired.push('canceled'))
    await real.advance(1000)
    expect(fired).toEqual([])
    expect(timers).toBeLessThanOrEqual(20)
    canceled.cancel()
    clock.served()
    await real.advance(intervalMs)
    expect(fired).toEqual(['kept'])
  })
})
