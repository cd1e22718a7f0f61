import { expect, test } from 'vitest'
import { pause } from '../../../src/base/time/clock.js'
import { readinessOf } from '../../../src/settings/rollout/readiness.js'
import { FakeClock } from '../../support/fake-clock.js'

/** Returns the first outcome with `--min-ready 1m`. Both functions take the second at which a probe starts. */
async function outcomeOf(fails, durationOf = (_) => 0): Promise<string> {
  const clock = new FakeClock()
  const trial = new AbortController()
  const probe = async (_, signal) => {
    const at = clock.nowMs() / 1000
    if (durationOf(at) > 0) await pause(clock, durationOf(at) * 1000, signal)
    if (fails(at)) throw new Error()
  }
  let outcome: string
  const note = (what) => {
    outcome ??= `${what} at ${clock.nowMs() / 1000}`
    trial.abort()
  }
  const readiness = readinessOf({ clock, probe, minReadyMs: 60_000, report() {} })
  void readiness(new Map(), trial.signal, () => note('overdue')).then(() => note('ready'))
  await clock.advance(200_000)
  return outcome
}

test.each([
  ['once after the timeout', (at) => at === 40, 'ready at 100.25'],
  ['once just before it', (at) => at === 29.75, 'ready at 90'],
  ['for 4 s', (at) => at >= 40 && at < 44, 'ready at 104'],
  ['for long before the timeout', (at) => at >= 5 && at < 25, 'ready at 85'],
  ['three times', (at) => [10, 40, 44.75].includes(at), 'ready at 105'],
  ['four times', (at) => [10, 40, 50, 51].includes(at), 'overdue at 51'],
  ['for good after the timeout', (at) => at >= 40, 'overdue at 45'],
  ['for good before the timeout', (at) => at >= 5, 'overdue at 30'],
  ['always', () => true, 'overdue at 30'],
])('a probe that fails %s', async (_, fails, expected) => {
  expect(await outcomeOf(fails)).toBe(expected)
})

test.each([
  ['is slow, and fails once', (at) => at === 40.25, () => 9.75, 'ready at 120'],
  ['hangs once', (at) => at === 5, (at) => (at === 5 ? 30 : 0), 'ready at 95.25'],
  ['hangs for good', (at) => at >= 5, (at) => (at >= 5 ? 30 : 0), 'overdue at 40'],
])('a probe that %s', async (_, fails, durationOf, expected) => {
  expect(await outcomeOf(fails, durationOf)).toBe(expected)
})

test('a trial that is canceled during a lapse leaves no timer', async () => {
  const clock = new FakeClock()
  const trial = new AbortController()
  const probe = () => (clock.nowMs() < 1000 ? Promise.resolve() : Promise.reject(new Error()))
  const ready = readinessOf({ clock, probe, minReadyMs: 60_000 })(new Map(), trial.signal)
  await clock.advance(2000)
  trial.abort()
  await ready
  expect(clock.timerCount).toBe(0)
})
