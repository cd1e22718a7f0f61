import { expect, test } from 'vitest'
import { SlowSyncs } from '../../../src/base/disk/slow-syncs.js'

const times = (count: number, ...durationsMs: number[]) => Array(count).fill(durationsMs).flat()

test.each([
  ['a slow disk', times(20, 600), 0, 600],
  ['a slow disk with some fast syncs', times(20, 600, 1), 0, 600],
  ['a slow disk with few writes', times(5, 600), 60_000, 600],
  ['a brief stall', times(10, 600), 0, undefined],
  ['one long stall', [60_000, ...times(5, 300)], 0, undefined],
  ['two stalls of an idle disk', times(2, 600), 60_000, undefined],
  ['occasional stalls', times(20, 1, 1, 1, 2000), 0, undefined],
  ['a recovered disk', [...times(20, 600), 1, 1, 1], 0, undefined],
  ['outdated syncs', times(20, 600), 301_000, undefined],
])('judges %s', (_what, durationsMs, pauseMs, expected) => {
  const syncs = new SlowSyncs()
  let nowMs = 0
  for (const durationMs of durationsMs) {
    syncs.add(durationMs, nowMs + durationMs)
    nowMs += durationMs + pauseMs
  }
  expect(syncs.persistentLatencyMs(nowMs)).toBe(expected)
})
