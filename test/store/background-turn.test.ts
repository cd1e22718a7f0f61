import { expect, test } from 'vitest'
import { backgroundTurnOf } from '../../src/store/background-turn.js'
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
