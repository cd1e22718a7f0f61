import { expect, test } from 'vitest'
import { backgroundTurnOf, spreadTurnOf } from '../../src/store/background-turn.js'
import { SimulatedClock } from '../sim/simulated-clock.js'

test.each([
  ['continues immediately when there are no writes', false, 0],
  ['yields to writes but is not starved by them', true, 1],
])('background work %s', async (_name, hasWrites, pauseMs) => {
  const clock = new SimulatedClock()
  const startMs = clock.nowMs()
  const turn = backgroundTurnOf({ clock, nextTurn: async () => {}, hasWrites: () => hasWrites })
  await clock.complete(turn())
  expect(clock.nowMs() - startMs).toBe(pauseMs)
})

test('long work is spread only while entries are applied, nothing awaits it and it is young', async () => {
  const clock = new SimulatedClock()
  let index = 7
  let isAwaited = false
  const turn = spreadTurnOf({
    clock,
    backgroundTurn: async () => {},
    appliedIndex: () => index,
    isAwaited: () => isAwaited,
  })
  const pauseMs = async () => {
    const startMs = clock.nowMs()
    await clock.complete(turn())
    return clock.nowMs() - startMs
  }
  expect([await pauseMs(), await pauseMs()]).toEqual([0, 0])
  index++
  expect([await pauseMs(), await pauseMs()]).toEqual([8, 8])
  isAwaited = true
  expect(await pauseMs()).toBe(0)
  isAwaited = false
  await clock.advance(250)
  expect(await pauseMs()).toBe(0)
  await clock.advance(30_000)
  index++
  expect(await pauseMs()).toBe(0)
})
