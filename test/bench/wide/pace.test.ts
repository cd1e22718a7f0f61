import { expect, test } from 'vitest'
import { Pace } from './pace.js'

test('a job that overdraws its share shortens the later ones', () => {
  let nowMs = 0
  const pace = new Pace(1000, 3, () => nowMs)
  const at = (timeMs: number, read: () => boolean) => {
    nowMs = timeMs
    return read()
  }
  const first = pace.share(1)
  expect([at(299, first), at(300, first), at(500, first)]).toEqual([true, false, false])
  const second = pace.share(1)
  expect([at(699, second), at(700, second)]).toEqual([true, false])
  expect([at(999, () => pace.isOver), at(1000, () => pace.isOver)]).toEqual([false, true])
})
