import { expect, test } from 'vitest'
import { backgroundTurnOf } from '../../src/store/background-turn.js'
import { SimulatedClock } from '../sim/simulated-clock.js'

test.each([
  ['goes on at once without writes', false, 0],
  ['gives way to writes, but goes on even if they never end', true, 1],
])('background work %s', async (_name, hasWrites, pauseMs) => {
  const clock = new SimulatedClock()
  const startMs = clock.nowMs()
  const turn = backgroundTurnOf({ clock, nextTurn: async () => {}, hasWrites: () => hasWrites })
  await clock.complete(turn())
  expect(clock.nowMs() - startMs).toBe(pauseMs)
})
