import { expect, test } from 'vitest'
import { KeySet } from '../../../src/store/mvcc/key-set.js'
import { Cohort, Cohorts } from '../../../src/store/watch/cohort.js'
import type { Watcher } from '../../../src/store/watch/watcher.js'

const watcherOf = (key: string) => ({ interval: { start: key, end: undefined } }) as Watcher

test('whether a cohort is within a key set follows its members', () => {
  const keys = new KeySet([{ start: 'a', end: 'c' }])
  const cohorts = new Cohorts()
  const cohort = new Cohort()
  for (const key of ['a', 'b']) cohorts.add(watcherOf(key), cohort)
  expect(cohort.isWithin(keys)).toBe(true)
  const outsider = watcherOf('c')
  cohorts.add(outsider, cohort)
  expect(cohort.isWithin(keys)).toBe(false)
  cohorts.move(outsider, new Cohort())
  expect(cohort.isWithin(keys)).toBe(true)
  cohorts.move(outsider, cohort)
  expect(cohort.isWithin(keys)).toBe(false)
  expect(cohort.isWithin(new KeySet([{ start: 'a', end: 'd' }]))).toBe(true)
})
